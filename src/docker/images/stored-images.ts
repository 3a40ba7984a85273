import { createHash } from 'node:crypto';
import { constants, createReadStream } from 'node:fs';
import { access, open, readFile, realpath, stat } from 'node:fs/promises';
import { join, posix } from 'node:path';
import { pipeline } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { createGunzip } from 'node:zlib';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import type { LayerFile } from './image-archive.ts';
import type { ImageLayers, Images, Storage } from './images.ts';

const CONTENT = 'io.containerd.content.v1.content/blobs';

/** Where images may be; containerd's are below Docker's folder where Docker has started it. */
const foldersOf = ({ root, isContainerd }: Storage) =>
  isContainerd
    ? [join(root, 'containerd/daemon', CONTENT), join('/var/lib/containerd', CONTENT)]
    : [join(root, 'image/overlay2')];

/** A host may keep the peer's container out of Docker's folders, as SELinux does. */
const isSeen = (path: string): Promise<boolean> =>
  access(path).then(
    () => true,
    () => false, // whatever the reason, nothing there can be read
  );

export const isVisible = async (storage: Storage): Promise<boolean> =>
  (await Promise.all(foldersOf(storage).map(isSeen))).includes(true);

/** An image on Docker's disk. Errors: `not-found` where this process can't read all of it. */
export async function readStoredImage(storage: Storage, wanted: ImageLayers): Promise<StoredImage> {
  const { id } = wanted;
  const { root, driver, isContainerd } = storage;
  for (const folder of foldersOf(storage)) {
    if (!(await isSeen(isContainerd ? join(folder, id.replace(':', '/')) : folder))) continue;
    const image = await (isContainerd ? readContainerdImage(folder, wanted) : readOverlayImage(root, id));
    if (image) return image;
  }
  const hint =
    "Check that the peer's container mounts Docker's data directories, as in covey's docker-compose.yml.";
  const where = `Docker's data directory ${root} (storage driver ${driver})`;
  throw new CoveyError('not-found', `Cannot read image ${id} from ${where}.`, { hint });
}

export interface KnownLayers {
  /** How a store knows layers: the graph driver's by all below too, containerd's by themselves. */
  keysOf(diffIds: readonly string[]): readonly string[];
  files: Map<string, LayerFile>;
}

/** Where containerd's store can't be read here, none is known of it. */
export async function knownLayers(
  engine: Pick<Images, 'images' | 'storage'>,
  options: { signal: AbortSignal },
): Promise<KnownLayers> {
  const storage = await engine.storage(options);
  const files = new Map<string, LayerFile>();
  for (const one of await engine.images(options)) {
    if (!storage.isContainerd) {
      for (const [index, chain] of chainIds(one.layers).entries()) {
        files.set(chain, { digest: one.layers[index] as string, type: PLAIN_LAYER, bytes: 0 });
      }
      continue;
    }
    const image = await readStoredImage(storage, one).catch(() => undefined); // not all of it is there
    for (const { diffId, digest, type, open } of image?.layers ?? []) {
      files.set(diffId, { digest, type, bytes: (await open()).bytes });
    }
  }
  return { keysOf: storage.isContainerd ? (diffIds) => diffIds : chainIds, files };
}

const digest = z.string().regex(/^sha256:[0-9a-f]{64}$/);
const descriptor = z.object({ mediaType: z.string(), digest, size: z.int().positive() });
type Descriptor = z.infer<typeof descriptor>;
/** An image for one platform, or a list of such images and of what else belongs to them. */
const manifest = z.union([
  z.object({ config: descriptor, layers: z.array(descriptor) }),
  z.object({ manifests: z.array(descriptor) }),
]);
const configuration = z.object({
  architecture: z.string().optional(),
  rootfs: z.object({ diff_ids: z.array(digest) }),
});

/**
 * An image of containerd's store; undefined where a part lacks. Of several platforms it is the one
 * that Docker runs: `layers` tell it from attestations, which look like an image.
 * @param blobs the folder of the store's content, by digests
 */
export async function readContainerdImage(
  blobs: string,
  { id, layers, architecture }: ImageLayers,
): Promise<StoredImage | undefined> {
  const found: Found[] = [];
  for await (const each of imagesOf(blobs, id)) {
    if (isDeepStrictEqual(each.diffIds, layers)) found.push(each);
  }
  return (found.find((each) => each.architecture === architecture) ?? found[0])?.image;
}

interface Found {
  diffIds: string[];
  architecture: string | undefined;
  image: StoredImage;
}

/** What is whole of an image's platforms. */
async function* imagesOf(blobs: string, id: string): AsyncGenerator<Found> {
  const fileOf = (named: string) => join(blobs, named.replace(':', '/'));
  const isHere = async ({ digest: named, size }: Descriptor) =>
    (await stat(fileOf(named)).catch(() => undefined))?.size === size; // what is not there has no size
  const { data } = manifest.safeParse(JSON.parse(await readFile(fileOf(id), 'utf8')));
  if (data === undefined) return;
  if ('manifests' in data) {
    for (const each of data.manifests) if (await isHere(each)) yield* imagesOf(blobs, each.digest);
    return;
  }
  for (const each of [data.config, ...data.layers]) if (!(await isHere(each))) return;
  const config = await readFile(fileOf(data.config.digest));
  const about = configuration.safeParse(JSON.parse(config.toString('utf8'))).data;
  const diffIds = about?.rootfs.diff_ids;
  // Signatures and the like look like images, but their layers are none.
  if (diffIds?.length !== data.layers.length) return;
  const layers = data.layers.map(({ mediaType, digest: named, size }, index) => ({
    diffId: diffIds[index] as string,
    digest: named,
    type: mediaType,
    open: async () => ({
      bytes: size,
      read: (start: number, signal: AbortSignal) => read(fileOf(named), start, signal),
    }),
  }));
  yield { diffIds, architecture: about?.architecture, image: { config, layers } };
}

async function* read(file: string, start: number, signal: AbortSignal): AsyncGenerator<Buffer> {
  yield* createReadStream(file, { start, signal, highWaterMark: 256 * 1024 });
}

export interface LayerArchive {
  bytes: number;
  /** Reads from a place on. Errors: `failed` where files have changed, and the signal's reason. */
  read(from: number, signal: AbortSignal): AsyncGenerator<Buffer>;
}

/** Read at once, at most, in bytes. */
const PIECE = 512 * 1024;
/** Pieces that are read ahead: most files are small, and take longer to open than to read. */
const AHEAD = 16;
/** What is smaller is put together before it is given on, in bytes. */
const CHUNK = 128 * 1024;

export interface StoredImage {
  /** The bytes of its configuration, which is JSON. */
  config: Buffer;
  /** From the lowest on. */
  layers: StoredLayer[];
}

export interface StoredLayer {
  /** Digest of the layer unpacked. */
  diffId: string;
  /** Digest of its archive as it is kept, which may be compressed, and the archive's media type. */
  digest: string;
  type: string;
  open(): Promise<LayerArchive>;
}

export const PLAIN_LAYER = 'application/vnd.oci.image.layer.v1.tar';

/** An image of the graph driver's store. @param root Docker's folder */
export async function readOverlayImage(root: string, id: string): Promise<StoredImage> {
  const config = await readFile(
    join(root, 'image/overlay2/imagedb/content/sha256', id.replace('sha256:', '')),
  );
  const diffIds: string[] = JSON.parse(config.toString('utf8')).rootfs.diff_ids;
  const chains = chainIds(diffIds);
  const layers = diffIds.map((diffId, index) => ({
    diffId,
    digest: diffId,
    type: PLAIN_LAYER,
    open: () => openOverlayLayer(root, chains[index] as string),
  }));
  return { config, layers };
}

/** What the graph driver's store calls each layer with all below it. */
export function chainIds(diffIds: readonly string[]): string[] {
  const chains: string[] = [];
  for (const diffId of diffIds) {
    const below = chains.at(-1);
    const both = createHash('sha256').update(`${below} ${diffId}`).digest('hex');
    chains.push(below === undefined ? diffId : `sha256:${both}`);
  }
  return chains;
}

/**
 * Reads a layer of the graph driver's store as `docker save` gives it, which would first write all
 * layers to its disk. Docker keeps the files unpacked, and the rest of the archive in
 * `tar-split.json.gz`: a line for each part, with bytes or the name of a file.
 * @param root Docker's folder
 */
async function openOverlayLayer(root: string, chain: string): Promise<LayerArchive> {
  const about = join(root, 'image/overlay2/layerdb/sha256', chain.replace('sha256:', ''));
  const cache = (await readFile(join(about, 'cache-id'), 'utf8')).trim();
  const folder = await realpath(join(root, 'overlay2', cache, 'diff'));
  const index = join(about, 'tar-split.json.gz');
  let bytes = 0;
  for await (const part of parts(index)) bytes += part.size;
  return { bytes, read: (from, signal) => gathered(readAhead(index, folder, from, signal)) };
}

/** Bytes in base64, or the path of a file as latin1, since a name may be any bytes. */
type Part = { size: number; payload: string } | { size: number; path: string };

async function* parts(index: string): AsyncGenerator<Part> {
  const text = pipeline(createReadStream(index), createGunzip(), () => undefined).setEncoding('utf8');
  let rest = '';
  for await (const more of text) {
    const lines = `${rest}${more}`.split('\n');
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
  folder: string,
  from: number,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  const reading: Promise<Buffer>[] = [];
  const read = filesOf(folder);
  let place = 0;
  for await (const part of parts(index)) {
    signal.throwIfAborted();
    const skipped = Math.min(part.size, Math.max(0, from - place));
    place += part.size;
    if ('payload' in part) {
      reading.push(Promise.resolve(Buffer.from(part.payload, 'base64').subarray(skipped)));
      continue;
    }
    for (let at = skipped; at < part.size; at += PIECE) {
      const piece = read(part.path, at, Math.min(PIECE, part.size - at));
      piece.catch(() => undefined); // thrown below, unless nobody wants it any more
      reading.push(piece);
      while (reading.length > AHEAD) yield (await reading.shift()) as Buffer;
    }
  }
  for (const piece of reading) yield await piece;
}

/** Reads parts of a layer's files. A link in the layer leads nowhere else. */
function filesOf(folder: string): (name: string, at: number, length: number) => Promise<Buffer> {
  const root = Buffer.from(folder).toString('latin1');
  let last = { parent: '', inside: Promise.resolve() };

  async function checkInside(parent: string): Promise<void> {
    const real = (await realpath(Buffer.from(parent, 'latin1'), 'buffer')).toString('latin1');
    if (`${real}/`.startsWith(`${root}/`)) return;
    throw new CoveyError(
      'failed',
      `The image layer in ${folder} has files behind a symbolic link that points outside the layer.`,
    );
  }

  return async (name, at, length) => {
    // Nothing leads above the slash.
    const path = `${root}${posix.normalize(`/${name}`)}`;
    const parent = posix.dirname(path);
    // An archive has the files of a folder one after the other.
    if (parent !== last.parent) last = { parent, inside: checkInside(parent) };
    await last.inside;
    const file = await open(Buffer.from(path, 'latin1'), constants.O_RDONLY | constants.O_NOFOLLOW);
    try {
      const { bytesRead, buffer } = await file.read(Buffer.allocUnsafe(length), 0, length, at);
      if (bytesRead === length) return buffer;
      throw new CoveyError(
        'failed',
        `The file ${path} is shorter than the size that its image layer records.`,
      );
    } finally {
      await file.close();
    }
  };
}

async function* gathered(pieces: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let waiting: Buffer[] = [];
  let bytes = 0;
  for await (const piece of pieces) {
    waiting.push(piece);
    bytes += piece.length;
    if (bytes < CHUNK) continue;
    yield waiting.length === 1 ? piece : Buffer.concat(waiting);
    waiting = [];
    bytes = 0;
  }
  if (bytes > 0) yield Buffer.concat(waiting);
}
