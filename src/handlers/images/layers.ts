import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type LoadedImage, startImageLoad } from '../../docker/images/image-archive.ts';
import type { ImageApi } from '../../docker/images/images.ts';
import {
  canReadImageStore,
  chainIds,
  type LocalLayers,
  readStoredImage,
  type StoredLayer,
} from '../../docker/images/stored-images.ts';
import { DAY_MS } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';

export interface OfferedImage {
  name: string;
  config: Buffer;
  layers: readonly Omit<StoredLayer, 'open'>[];
}

/** Validates the images that another node offers against the requested names. Errors: `invalid`. */
export function parseImageOffer(
  images: readonly (Omit<OfferedImage, 'config'> & { config: string })[],
  names: readonly string[],
): OfferedImage[] {
  const offered = images.map((image) => ({ ...image, config: Buffer.from(image.config) }));
  const hasAllLayers = ({ config, layers }: OfferedImage) =>
    isDeepStrictEqual(
      diffIdsOf(config),
      layers.map(({ diffId }) => diffId),
    );
  const offeredNames = offered.map(({ name }) => name);
  if (isDeepStrictEqual(offeredNames, names) && offered.every(hasAllLayers)) return offered;
  throw new CoveyError(
    'invalid',
    `The sending node offered images that do not match the request for ${names.join(', ')}.`,
  );
}

function diffIdsOf(config: Buffer): string[] {
  try {
    return JSON.parse(config.toString('utf8')).rootfs?.diff_ids;
  } catch (cause) {
    throw new CoveyError(
      'invalid',
      'The sending node offered an image whose configuration is not valid JSON.',
      { cause },
    );
  }
}

export async function isImagePresent(
  engine: Pick<ImageApi, 'image' | 'storage'>,
  { name, config }: Pick<OfferedImage, 'name' | 'config'>,
  signal: AbortSignal,
): Promise<boolean> {
  const local = await engine.image(name, { signal });
  if (local === undefined || !isDeepStrictEqual(local.layers, diffIdsOf(config))) return false;
  const storage = await engine.storage({ signal });
  if (!storage.isContainerd)
    return local.id === `sha256:${createHash('sha256').update(config).digest('hex')}`;
  // In the containerd image store, the ID is not the digest of the configuration.
  // If the image store is not readable, matching layers have to suffice.
  const stored = await readStoredImage(storage, local).catch(() => undefined);
  return stored?.config.equals(config) ?? !(await canReadImageStore(storage));
}

/** Identifies a layer by the index of its image in the list and by its index in that image. */
export interface LayerPosition {
  image: number;
  layer: number;
}

export function findMissingLayers(
  needed: readonly OfferedImage[],
  { keysOf, files }: LocalLayers,
): LayerPosition[] {
  const seen = new Set(files.keys());
  const missing: LayerPosition[] = [];
  for (const [image, { config }] of needed.entries()) {
    for (const [layer, key] of keysOf(diffIdsOf(config)).entries()) {
      if (!seen.has(key)) missing.push({ image, layer });
      seen.add(key);
    }
  }
  return missing;
}

/**
 * Returns the images with the files of all their layers.
 * @param sizes the size of each missing layer, in bytes
 */
export function withLayerFiles(
  needed: readonly OfferedImage[],
  { keysOf, files }: LocalLayers,
  missing: readonly LayerPosition[],
  sizes: readonly number[],
): LoadedImage[] {
  const all = new Map(files);
  const keys = needed.map(({ config }) => keysOf(diffIdsOf(config)));
  for (const [index, { image, layer }] of missing.entries()) {
    const offered = needed[image]?.layers[layer];
    const key = keys[image]?.[layer];
    const bytes = sizes[index];
    if (!offered || !key || !bytes)
      throw new CoveyError('invalid', 'The sending node did not report the size of every layer.');
    all.set(key, { digest: offered.digest, type: offered.type, bytes });
  }
  return needed.map(({ name, config }, image) => ({
    name,
    config,
    layers: (keys[image] ?? []).map((key) => all.get(key) as LoadedImage['layers'][number]),
  }));
}

/**
 * Creates the images from layers that are all present, and removes obsolete partial images. Errors:
 * `failed` if a loaded image does not match the offer.
 */
export async function completeImages(
  engine: Pick<ImageApi, 'image' | 'imageNames' | 'loadImages' | 'storage' | 'untagImage'>,
  images: readonly LoadedImage[],
  signal: AbortSignal,
): Promise<void> {
  if (images.length === 0) return;
  const remaining: LoadedImage[] = [];
  for (const image of images) if (!(await isImagePresent(engine, image, signal))) remaining.push(image);
  const load: Parameters<typeof startImageLoad>[2] = (archive, stop) =>
    engine.loadImages(archive, { signal: AbortSignal.any([signal, stop]) });
  if (remaining.length > 0) await startImageLoad(remaining, [], load).finish();
  for (const image of remaining) {
    if (await isImagePresent(engine, image, signal)) continue;
    await engine.untagImage(image.name, { signal });
    throw new CoveyError(
      'failed',
      `Image ${image.name}, as loaded by Docker, does not match the image that the sending node offered.`,
    );
  }
  const chains = new Set(images.flatMap(({ config }) => chainIds(diffIdsOf(config))));
  for (const name of await engine.imageNames(PARTIAL_IMAGE_REPOSITORY, { signal })) {
    if (isObsolete(name, chains)) await engine.untagImage(name, { signal });
  }
}

/**
 * The repository of the partial images that contain the lower layers until a transfer is complete.
 * Docker does not retain a layer that belongs to no image.
 */
const PARTIAL_IMAGE_REPOSITORY = 'covey-incoming/layers';

/** Identifies a partial image whose tag a power cut has lost. */
const PARTIAL_IMAGE_LABEL = 'covey.incoming';

export async function removePartialImages(
  engine: Pick<ImageApi, 'imageNames' | 'listImages' | 'untagImage'>,
): Promise<void> {
  for (const name of await engine.imageNames(PARTIAL_IMAGE_REPOSITORY)) await engine.untagImage(name);
  for (const { id, tags, labels } of await engine.listImages())
    if (tags.length === 0 && PARTIAL_IMAGE_LABEL in labels) await engine.untagImage(id);
}

const dayOf = (time: number) => new Date(time).toISOString().slice(0, 10);

/** Returns a partial image with the layers up to `top`. Its tag contains the current date. */
export function partialImageOf(
  { config, layers }: LoadedImage,
  top: number,
  isContainerd: boolean,
): LoadedImage {
  const { architecture, os, variant, rootfs } = JSON.parse(config.toString('utf8'));
  const below: string[] = rootfs.diff_ids.slice(0, top + 1);
  const lower = {
    architecture,
    os,
    variant,
    config: { Labels: { [PARTIAL_IMAGE_LABEL]: '' } },
    rootfs: { type: 'layers', diff_ids: below },
  };
  return {
    name: `${PARTIAL_IMAGE_REPOSITORY}:${dayOf(Date.now())}-${chainIds(below).at(-1)?.replace('sha256:', '')}`,
    // containerd retains unpacked layers only for the configuration with which they were loaded.
    // It stores an image together with its tag, so the label is not needed there.
    config: isContainerd && top === layers.length - 1 ? config : Buffer.from(JSON.stringify(lower)),
    layers: layers.slice(0, top + 1),
  };
}

/**
 * Returns whether a partial image is obsolete: its layers are now part of a complete image, or its
 * transfer was abandoned before yesterday.
 */
function isObsolete(name: string, chains: ReadonlySet<string>): boolean {
  const [, day = '', chain] = /:(\d+-\d+-\d+)-([0-9a-f]+)$/.exec(name) ?? [];
  return chains.has(`sha256:${chain}`) || day < dayOf(Date.now() - DAY_MS);
}
