import { createHash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { type LoadedImage, startLoading } from '../../docker/images/image-archive.ts';
import type { Images } from '../../docker/images/images.ts';
import {
  chainIds,
  isVisible,
  type KnownLayers,
  readStoredImage,
  type StoredLayer,
} from '../../docker/images/stored-images.ts';
import { CoveyError } from '../../lib/errors.ts';

export interface Offered {
  name: string;
  config: Buffer;
  layers: readonly Omit<StoredLayer, 'open'>[];
}

/** What another node says of images, checked. Errors: `invalid`. */
export function readOffer(
  images: readonly (Omit<Offered, 'config'> & { config: string })[],
  names: readonly string[],
): Offered[] {
  const offered = images.map((image) => ({ ...image, config: Buffer.from(image.config) }));
  const isWhole = ({ config, layers }: Offered) =>
    isDeepStrictEqual(
      diffIdsOf(config),
      layers.map(({ diffId }) => diffId),
    );
  const said = offered.map(({ name }) => name);
  if (isDeepStrictEqual(said, names) && offered.every(isWhole)) return offered;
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

export async function isHere(
  engine: Pick<Images, 'image' | 'storage'>,
  { name, config }: Pick<Offered, 'name' | 'config'>,
  signal: AbortSignal,
): Promise<boolean> {
  const here = await engine.image(name, { signal });
  if (here === undefined || !isDeepStrictEqual(here.layers, diffIdsOf(config))) return false;
  const storage = await engine.storage({ signal });
  if (!storage.isContainerd) return here.id === `sha256:${createHash('sha256').update(config).digest('hex')}`;
  // There an id says nothing of the content.
  const stored = await readStoredImage(storage, here).catch(() => undefined); // where none is to be seen the layers have to do
  return stored?.config.equals(config) ?? !(await isVisible(storage));
}

/** A layer by its image's place among those offered and its own place in the image. */
export interface Place {
  image: number;
  layer: number;
}

export function missingLayers(wanted: readonly Offered[], { keysOf, files }: KnownLayers): Place[] {
  const seen = new Set(files.keys());
  const missing: Place[] = [];
  for (const [image, { config }] of wanted.entries()) {
    for (const [layer, key] of keysOf(diffIdsOf(config)).entries()) {
      if (!seen.has(key)) missing.push({ image, layer });
      seen.add(key);
    }
  }
  return missing;
}

/** The images as Docker will have them, once it has the missing layers of these lengths. */
export function withFiles(
  wanted: readonly Offered[],
  { keysOf, files }: KnownLayers,
  missing: readonly Place[],
  sizes: readonly number[],
): LoadedImage[] {
  const all = new Map(files);
  const keys = wanted.map(({ config }) => keysOf(diffIdsOf(config)));
  for (const [index, { image, layer }] of missing.entries()) {
    const offered = wanted[image]?.layers[layer];
    const key = keys[image]?.[layer];
    const bytes = sizes[index];
    if (!offered || !key || !bytes)
      throw new CoveyError('invalid', 'The sending node did not report the size of every layer.');
    all.set(key, { digest: offered.digest, type: offered.type, bytes });
  }
  return wanted.map(({ name, config }, image) => ({
    name,
    config,
    layers: (keys[image] ?? []).map((key) => all.get(key) as LoadedImage['layers'][number]),
  }));
}

/** Makes images of layers that are all here. Errors: `failed`, where one is not as offered. */
export async function complete(
  engine: Pick<Images, 'image' | 'imageNames' | 'loadImages' | 'storage' | 'untagImage'>,
  images: readonly LoadedImage[],
  signal: AbortSignal,
): Promise<void> {
  if (images.length === 0) return;
  const left: LoadedImage[] = [];
  for (const image of images) if (!(await isHere(engine, image, signal))) left.push(image);
  const load: Parameters<typeof startLoading>[2] = (archive, stop) =>
    engine.loadImages(archive, { signal: AbortSignal.any([signal, stop]) });
  if (left.length > 0) await startLoading(left, [], load).finish();
  for (const image of left) {
    if (await isHere(engine, image, signal)) continue;
    await engine.untagImage(image.name, { signal });
    throw new CoveyError(
      'failed',
      `Image ${image.name}, as loaded by Docker, does not match the image that the sending node offered.`,
    );
  }
  const chains = new Set(images.flatMap(({ config }) => chainIds(diffIdsOf(config))));
  for (const name of await engine.imageNames(INCOMING, { signal })) {
    if (isOver(name, chains)) await engine.untagImage(name, { signal });
  }
}

/** Images of lower layers, until the others are whole: Docker keeps none without an image. */
const INCOMING = 'covey-incoming/layers';

const DAY = 24 * 60 * 60_000;
const dayOf = (time: number) => new Date(time).toISOString().slice(0, 10);

/** An image of the layers up to `top`, which the day on which it came is a part of the name of. */
export function lowerImage({ config, layers }: LoadedImage, top: number): LoadedImage {
  const { architecture, os, variant, rootfs } = JSON.parse(config.toString('utf8'));
  const below: string[] = rootfs.diff_ids.slice(0, top + 1);
  const lower = { architecture, os, variant, config: {}, rootfs: { type: 'layers', diff_ids: below } };
  return {
    name: `${INCOMING}:${dayOf(Date.now())}-${chainIds(below).at(-1)?.replace('sha256:', '')}`,
    config: Buffer.from(JSON.stringify(lower)),
    layers: layers.slice(0, top + 1),
  };
}

/** Whether it is needed no more: its layers are in others now, or nobody went on with it. */
function isOver(name: string, chains: ReadonlySet<string>): boolean {
  const [, day = '', chain] = /:(\d+-\d+-\d+)-([0-9a-f]+)$/.exec(name) ?? [];
  return chains.has(`sha256:${chain}`) || day < dayOf(Date.now() - DAY);
}
