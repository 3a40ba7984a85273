import { createHash, randomUUID } from 'node:crypto';
import type { Readable } from 'node:stream';
import { CoveyError } from '../../lib/errors.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';
import { createTarWriter, type TarFile } from './tar-writer.ts';

export interface LayerFile {
  digest: string;
  type: string;
  /**
   * The size, or 0 for a layer that the graph driver's store already has. That store ignores it.
   */
  bytes: number;
}

export interface LoadedImage {
  name: string;
  config: Buffer;
  /** Ordered from the base layer up. */
  layers: readonly LayerFile[];
}

/** A `docker load` in progress, which receives its layers in chunks. */
export interface ImageLoad {
  /** Returns the number of layer bytes that are still expected. */
  missing(): number;
  /** Writes at most `missing()` bytes, and resolves when more can be written. */
  write(bytes: Buffer): Promise<void>;
  /** Resolves when Docker has loaded the images. Errors: those of `load`. */
  finish(): Promise<void>;
  /** Aborts the load. Docker retains nothing from it. */
  abort(): void;
}

/**
 * Starts loading images. `files` are the only layers that Docker does not have yet.
 * @param load passes the archive to Docker, and resolves when Docker has loaded all of it
 */
export function startImageLoad(
  images: readonly LoadedImage[],
  files: readonly LayerFile[],
  load: (archive: Readable, signal: AbortSignal) => Promise<void>,
): ImageLoad {
  const archive = createTarWriter();
  // Use unique file names: containerd waits for an earlier file of the same name, which may belong
  // to an interrupted transfer.
  const dir = randomUUID();
  const layerPath = (digest: string) => `${dir}/${digest.replace('sha256:', '')}`;
  const stop = new AbortController();
  for (const { name, content } of describeImages(images, layerPath)) archive.addFile(name, content);

  let missing = files.reduce((sum, { bytes }) => sum + bytes, 0);
  const remainingFiles = [...files];
  let entry: { file: TarFile; remainingBytes: number } | undefined;
  // Nothing reads the archive once Docker has responded, so a pending write must fail then.
  const responded = new AbortController();
  const done = load(archive.stream, stop.signal);
  const prematureEnd = new CoveyError(
    'failed',
    'Docker stopped loading an image before it had received all layers.',
  );
  done.then(
    () => responded.abort(prematureEnd),
    (error: unknown) => responded.abort(error),
  );

  return {
    missing: () => missing,

    async write(bytes) {
      let rest = bytes;
      while (rest.length > 0) {
        if (entry === undefined) {
          const { digest, bytes: size } = remainingFiles.shift() as LayerFile;
          entry = { file: archive.openFile(layerPath(digest), size), remainingBytes: size };
        }
        const part = rest.subarray(0, entry.remainingBytes);
        rest = rest.subarray(part.length);
        entry.remainingBytes -= part.length;
        missing -= part.length;
        responded.signal.throwIfAborted();
        await unlessAborted(entry.file.write(part), responded.signal);
        if (entry.remainingBytes > 0) return;
        await unlessAborted(entry.file.end(), responded.signal);
        entry = undefined;
      }
    },

    async finish() {
      archive.finish();
      await done;
    },

    abort: () => stop.abort(new CoveyError('cancelled', 'The image transfer was cancelled.')),
  };
}

const digestOf = (bytes: Buffer) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
const blobPath = (digest: string) => `blobs/${digest.replace(':', '/')}`;

/**
 * Returns an archive's metadata files: `manifest.json` for the graph driver's store, and the OCI
 * layout for containerd's.
 */
export function describeImages(
  images: readonly LoadedImage[],
  layerPath: (digest: string) => string,
): { name: string; content: Buffer }[] {
  const files: { name: string; content: Buffer }[] = [];
  const json = (value: unknown) => Buffer.from(JSON.stringify(value));
  const addBlob = (content: Buffer) => {
    const digest = digestOf(content);
    files.push({ name: blobPath(digest), content });
    return { digest, size: content.length };
  };
  const manifests: object[] = [];
  const items: object[] = [];
  for (const { name, config, layers } of images) {
    const configDescriptor = addBlob(config);
    const mediaType = 'application/vnd.oci.image.manifest.v1+json';
    const manifest = {
      schemaVersion: 2,
      mediaType,
      config: { mediaType: 'application/vnd.oci.image.config.v1+json', ...configDescriptor },
      layers: layers.map(({ type, digest, bytes }) => ({ mediaType: type, digest, size: bytes })),
    };
    manifests.push({
      mediaType,
      ...addBlob(json(manifest)),
      annotations: { 'io.containerd.image.name': `docker.io/${name}` },
    });
    items.push({
      Config: blobPath(configDescriptor.digest),
      RepoTags: [name],
      Layers: layers.map(({ digest }) => layerPath(digest)),
    });
  }
  return [
    ...files,
    { name: 'oci-layout', content: json({ imageLayoutVersion: '1.0.0' }) },
    { name: 'index.json', content: json({ schemaVersion: 2, manifests }) },
    { name: 'manifest.json', content: json(items) },
  ];
}
