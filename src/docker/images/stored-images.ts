import { createHash } from 'node:crypto';
import { constants, createReadStream } from 'node:fs';
import { open, readFile, realpath, stat } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { pipeline } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { createGunzip } from 'node:zlib';
import { z } from 'zod';
import { runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { isAccessible } from '../../lib/files.ts';
import type { LayerFile } from './image-archive.ts';
import type { DockerStorage, ImageApi, ImageLayers } from './images.ts';

const CONTAINERD_BLOBS = 'io.containerd.content.v1.content/blobs';

/**
 * Returns the directories that may contain images. containerd's directory is inside Docker's if
 * Docker started containerd.
 */
const imageDirsOf = ({ root, isContainerd }: DockerStorage) =>
  isContainerd
    ? [join(root, 'containerd/daemon', CONTAINERD_BLOBS), join('/var/lib/containerd', CONTAINERD_BLOBS)]
    : [join(root, 'image/overlay2')];

export const canReadImageStore = async (storage: DockerStorage): Promise<boolean> =>
  // A host may deny the peer's container access to Docker's directories, as SELinux does.
  (await Promise.all(imageDirsOf(storage).map(isAccessible))).includes(true);

/**
 * Writes the files of all images to the disk. Docker records a layer without doing so, and after a
 * power cut it would use the layer with empty files.
 * @param otherPaths paths whose file systems are synced too
 */
export async function syncStoredImages(
  engine: Pick<ImageApi, 'storage'>,
  signal: AbortSignal,
  otherPaths: readonly string[] = [],
): Promise<void> {
  const visible: string[] = [];
  for (const dir of imageDirsOf(await engine.storage({ signal })))
    if (await isAccessible(dir)) visible.push(dir);
  // Without arguments, the command syncs all file systems.
  const args = visible.length > 0 ? ['--file-system', ...visible, ...otherPaths] : [];
  await runCommand('sync', args, { signal, timeoutMs: 0 });
}

/**
 * Reads an image directly from Docker's storage.
 * Errors: `not-found` if this process cannot read all of it.
 */
export async function readStoredImage(storage: DockerStorage, target: ImageLayers): Promise<StoredImage> {
  const { id } = target;
  const { root, driver, isContainerd } = storage;
  let isIncomplete = false;
  for (const dir of imageDirsOf(storage)) {
    if (!(await isAccessible(isContainerd ? join(dir, id.replace(':', '/')) : dir))) continue;
    const image = await (isContainerd ? readContainerdImage(dir, target) : readOverlayImage(root, id));
    if (image) return image;
    isIncomplete = true;
  }
  if (isIncomplete) {
    throw new CoveyError(
      'not-found',
      `Cannot read image ${id}: some of its layers are missing from containerd's store. ` +
        'Docker before 29.9 does not download a layer that it has already unpacked for another image.',
      { hint: 'Upgrade Docker on that node to 29.9 or later. Then pull or build the image again.' },
    );
  }
  const hint =
    "Check that the peer's container mounts Docker's data directories, as in covey's docker-compose.yml.";
  const where = `Docker's data directory ${root} (storage driver ${driver})`;
  throw new CoveyError('not-found', `Cannot read image ${id} from ${where}.`, { hint });
}

export interface LocalLayers {
  /**
   * Returns the keys by which the store identifies layers: chain IDs, which include all lower
   * layers, for the graph driver, and diff IDs for containerd.
   */
  keysOf(diffIds: readonly string[]): readonly string[];
  files: Map<string, LayerFile>;
}

/** Returns the layers that Docker already has. Finds none if containerd's store is unreadable. */
export async function listLocalLayers(
  engine: Pick<ImageApi, 'images' | 'storage'>,
  options: { signal: AbortSignal },
): Promise<LocalLayers> {
  const storage = await engine.storage(options);
  const files = new Map<string, LayerFile>();
  for (const entry of await engine.images(options)) {
    if (!storage.isContainerd) {
      for (const [index, chain] of chainIds(entry.layers).entries()) {
        files.set(chain, { digest: entry.layers[index] as string, type: UNCOMPRESSED_LAYER_TYPE, bytes: 0 });
      }
      continue;
    }
    // Skip an image that is incomplete or unreadable.
    const image = await readStoredImage(storage, entry).catch(() => undefined);
    for (const { diffId, digest, type, open } of image?.layers ?? []) {
      files.set(diffId, { digest, type, bytes: (await open()).bytes });
    }
  }
  return { keysOf: storage.isContainerd ? (diffIds) => diffIds : chainIds, files };
}

const digest = z.string().regex(/^sha256:[0-9a-f]{64}$/);
const descriptor = z.object({ mediaType: z.string(), digest, size: z.int().positive() });
type Descriptor = z.infer<typeof descriptor>;
/** Either the manifest of one platform, or an index of manifests and related artifacts. */
const manifest = z.union([
  z.object({ config: descriptor, layers: z.array(descriptor) }),
  z.object({ manifests: z.array(descriptor) }),
]);
const configuration = z.object({
  architecture: z.string().optional(),
  rootfs: z.object({ diff_ids: z.array(digest) }),
});

/**
 * Reads an image from containerd's store, or returns undefined if a part is missing. For a
 * multi-platform image, it selects the variant that Docker runs: `layers` distinguish it from
 * attestations, which have the same format as an image.
 * @param blobs the store's content directory, in which files are named by digest
 */
export async function readContainerdImage(
  blobs: string,
  { id, layers, architecture }: ImageLayers,
): Promise<StoredImage | undefined> {
  const matches: PlatformImage[] = [];
  for await (const each of platformImagesOf(blobs, id)) {
    if (isDeepStrictEqual(each.diffIds, layers)) matches.push(each);
  }
  return (matches.find((each) => each.architecture === architecture) ?? matches[0])?.image;
}

interface PlatformImage {
  diffIds: string[];
  architecture: string | undefined;
  image: StoredImage;
}

/** Yields the platform variants of an image that are completely stored. */
async function* platformImagesOf(blobs: string, id: string): AsyncGenerator<PlatformImage> {
  const fileOf = (blobDigest: string) => join(blobs, blobDigest.replace(':', '/'));
  const sizeOf = async (blobDigest: string) => (await stat(fileOf(blobDigest)).catch(() => undefined))?.size; // A missing file has no size.
  const isStored = async (blob: Descriptor) => (await sizeOf(blob.digest)) === blob.size;
  /** Docker may have skipped the download of a layer that it had loaded uncompressed, as in an import. */
  const storedFormOf = async (layer: Descriptor, diffId: string): Promise<Descriptor | undefined> => {
    if (await isStored(layer)) return layer;
    const size = diffId === layer.digest ? undefined : await sizeOf(diffId);
    return size ? { mediaType: UNCOMPRESSED_LAYER_TYPE, digest: diffId, size } : undefined;
  };
  const { data } = manifest.safeParse(JSON.parse(await readFile(fileOf(id), 'utf8')));
  if (data === undefined) return;
  if ('manifests' in data) {
    for (const each of data.manifests) if (await isStored(each)) yield* platformImagesOf(blobs, each.digest);
    return;
  }
  if (!(await isStored(data.config))) return;
  const config = await readFile(fileOf(data.config.digest));
  const parsedConfig = configuration.safeParse(JSON.parse(config.toString('utf8'))).data;
  const diffIds = parsedConfig?.rootfs.diff_ids;
  // Signatures and similar artifacts have the format of an image, but no file system layers.
  if (diffIds?.length !== data.layers.length) return;
  const stored = await Promise.all(
    data.layers.map((each, index) => storedFormOf(each, diffIds[index] as string)),
  );
  if (!stored.every((each) => each !== undefined)) return;
  const layers = stored.map(({ mediaType, digest: blobDigest, size }, index) => ({
    diffId: diffIds[index] as string,
    digest: blobDigest,
    type: mediaType,
    open: async () => ({
      bytes: size,
      read: (start: number, signal: AbortSignal) => read(fileOf(blobDigest), start, signal),
    }),
  }));
  yield { diffIds, architecture: parsedConfig?.architecture, image: { config, layers } };
}

async function* read(file: string, start: number, signal: AbortSignal): AsyncGenerator<Buffer> {
  yield* createReadStream(file, { start, signal, highWaterMark: 256 * 1024 });
}

export interface LayerArchive {
  bytes: number;
  /** Reads from a byte offset. Errors: `failed` if files have changed, and the signal's reason. */
  read(from: number, signal: AbortSignal): AsyncGenerator<Buffer>;
}

const MAX_READ_BYTES = 512 * 1024;
/** Most files are small and take longer to open than to read, so several reads run at once. */
const READ_AHEAD_COUNT = 16;
/** Smaller pieces are concatenated before they are yielded. */
const MIN_CHUNK_BYTES = 128 * 1024;

export interface StoredImage {
  /** The raw bytes of the image's JSON configuration. */
  config: Buffer;
  /** Ordered from the base layer up. */
  layers: StoredLayer[];
}

export interface StoredLayer {
  /** The digest of the uncompressed layer. */
  diffId: string;
  /** The digest of the stored archive, which may be compressed, and the archive's media type. */
  digest: string;
  type: string;
  open(): Promise<LayerArchive>;
}

export const UNCOMPRESSED_LAYER_TYPE = 'application/vnd.oci.image.layer.v1.tar';

/**
 * Reads an image from the graph driver's store.
 * @param root Docker's data directory
 */
export async function readOverlayImage(root: string, id: string): Promise<StoredImage> {
  const config = await readFile(
    join(root, 'image/overlay2/imagedb/content/sha256', id.replace('sha256:', '')),
  );
  const diffIds: string[] = JSON.parse(config.toString('utf8')).rootfs.diff_ids;
  const chains = chainIds(diffIds);
  const layers = diffIds.map((diffId, index) => ({
    diffId,
    digest: diffId,
    type: UNCOMPRESSED_LAYER_TYPE,
    open: () => openOverlayLayer(root, chains[index] as string),
  }));
  return { config, layers };
}

/**
 * Returns the IDs by which the graph driver's store identifies each layer with all lower layers.
 */
export function chainIds(diffIds: readonly string[]): string[] {
  const chains: string[] = [];
  for (const diffId of diffIds) {
    const parentId = chains.at(-1);
    const hash = createHash('sha256').update(`${parentId} ${diffId}`).digest('hex');
    chains.push(parentId === undefined ? diffId : `sha256:${hash}`);
  }
  return chains;
}

/**
 * Rebuilds the archive of a layer in the graph driver's store. The result equals that of `docker
 * save`, which would first write all layers to disk. Docker stores the files unpacked, and the rest
 * of the archive in `tar-split.json.gz`. That file has one line per part, with either bytes or a
 * file name.
 * @param root Docker's data directory
 */
async function openOverlayLayer(root: string, chain: string): Promise<LayerArchive> {
  const metadataDir = join(root, 'image/overlay2/layerdb/sha256', chain.replace('sha256:', ''));
  const cache = (await readFile(join(metadataDir, 'cache-id'), 'utf8')).trim();
  const dir = await realpath(join(root, 'overlay2', cache, 'diff'));
  const index = join(metadataDir, 'tar-split.json.gz');
  let bytes = 0;
  for await (const part of readParts(index)) bytes += part.size;
  return { bytes, read: (from, signal) => coalesce(readAhead(index, dir, from, signal)) };
}

/** Either bytes in base64, or a file path. The path is latin1, because it may contain any bytes. */
type Part = { size: number; payload: string } | { size: number; path: string };

async function* readParts(index: string): AsyncGenerator<Part> {
  const text = pipeline(createReadStream(index), createGunzip(), () => undefined).setEncoding('utf8');
  let rest = '';
  for await (const chunk of text) {
    const lines = `${rest}${chunk}`.split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const { type, payload, name, name_raw: raw, size = 0 } = JSON.parse(line);
      if (type === 2) yield { size: Buffer.byteLength(payload, 'base64'), payload };
      else if (size > 0) {
        yield { size, path: Buffer.from(raw ?? name, raw ? 'base64' : 'utf8').toString('latin1') };
      }
    }
  }
}

async function* readAhead(
  index: string,
  dir: string,
  from: number,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const pendingReads: Promise<Buffer>[] = [];
  const read = createFileReader(dir);
  let position = 0;
  for await (const part of readParts(index)) {
    signal.throwIfAborted();
    const skipped = Math.min(part.size, Math.max(0, from - position));
    position += part.size;
    if ('payload' in part) {
      pendingReads.push(Promise.resolve(Buffer.from(part.payload, 'base64').subarray(skipped)));
      continue;
    }
    for (let offset = skipped; offset < part.size; offset += MAX_READ_BYTES) {
      const piece = read(part.path, offset, Math.min(MAX_READ_BYTES, part.size - offset));
      piece.catch(() => undefined); // The error is thrown below, unless the consumer stops reading first.
      pendingReads.push(piece);
      while (pendingReads.length > READ_AHEAD_COUNT) yield (await pendingReads.shift()) as Buffer;
    }
  }
  for (const piece of pendingReads) yield await piece;
}

/**
 * Returns a function that reads a range of a layer's file. It never follows a link out of the
 * layer.
 */
function createFileReader(dir: string): (name: string, offset: number, length: number) => Promise<Buffer> {
  const root = Buffer.from(dir).toString('latin1');
  let last = { parent: '', inside: Promise.resolve() };

  async function checkInside(parent: string): Promise<void> {
    const real = (await realpath(Buffer.from(parent, 'latin1'), 'buffer')).toString('latin1');
    if (`${real}/`.startsWith(`${root}/`)) return;
    throw new CoveyError(
      'failed',
      `The image layer in ${dir} has files behind a symbolic link that points outside the layer.`,
    );
  }

  return async (name, offset, length) => {
    // Normalizing against "/" keeps ".." from leaving the layer.
    const path = `${root}${posix.normalize(`/${name}`)}`;
    const parent = posix.dirname(path);
    // The files of a directory are consecutive in an archive, so caching one check is enough.
    if (parent !== last.parent) last = { parent, inside: checkInside(parent) };
    await last.inside;
    await using file = await open(Buffer.from(path, 'latin1'), constants.O_RDONLY | constants.O_NOFOLLOW);
    const { bytesRead, buffer } = await file.read(Buffer.allocUnsafe(length), 0, length, offset);
    if (bytesRead === length) return buffer;
    throw new CoveyError('failed', `The file ${path} is shorter than the size that its image layer records.`);
  };
}

async function* coalesce(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let buffered: Buffer[] = [];
  let bytes = 0;
  for await (const piece of pieces) {
    buffered.push(piece);
    bytes += piece.length;
    if (bytes < MIN_CHUNK_BYTES) continue;
    yield buffered.length === 1 ? piece : Buffer.concat(buffered);
    buffered = [];
    bytes = 0;
  }
  if (bytes > 0) yield Buffer.concat(buffered);
}
