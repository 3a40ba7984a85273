import { createHash, randomUUID } from 'node:crypto';
import type { Readable } from 'node:stream';
import { pack } from 'tar-stream';
import { CoveyError } from '../../lib/errors.ts';

export interface LayerFile {
  digest: string;
  type: string;
  /** 0 where the graph driver's store has it, which does not ask. */
  bytes: number;
}

export interface LoadedImage {
  name: string;
  config: Buffer;
  /** From the lowest on. */
  layers: readonly LayerFile[];
}

/** A `docker load` under way, which gets its layers piece by piece. */
export interface Loading {
  /** Bytes of layers that it still wants. */
  missing(): number;
  /** Gives it at most `missing()` bytes, and resolves when there is room for more. */
  write(bytes: Buffer): Promise<void>;
  /** Resolves when Docker has the images. Errors: those of `load`. */
  finish(): Promise<void>;
  /** Ends it; Docker keeps nothing of it. */
  abort(): void;
}

/** Loads images of which Docker lacks `files` alone. @param load resolves when Docker has all */
export function startLoading(
  images: readonly LoadedImage[],
  files: readonly LayerFile[],
  load: (archive: Readable, signal: AbortSignal) => Promise<void>,
): Loading {
  const archive = pack();
  // Of two equal names containerd waits for the first, which may be a broken transfer's.
  const folder = randomUUID();
  const layerOf = (digest: string) => `${folder}/${digest.replace('sha256:', '')}`;
  const stop = new AbortController();
  for (const { name, content } of describeImages(images, layerOf)) archive.entry({ name }, content);

  let missing = files.reduce((sum, { bytes }) => sum + bytes, 0);
  const left = [...files];
  let entry: { stream: NodeJS.WritableStream; wants: number; ended: Promise<void> } | undefined;
  // Nothing takes what is written once Docker has answered: then whoever waits for room is told.
  const answered = new AbortController();
  const done = load(archive, stop.signal);
  const early = new CoveyError(
    'failed',
    'Docker stopped loading an image before it had received all layers.',
  );
  done.then(
    () => answered.abort(early),
    (error: unknown) => answered.abort(error),
  );

  async function taken(begin: (callback: (error?: Error | null) => void) => void): Promise<void> {
    answered.signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const onAnswer = () => reject(answered.signal.reason);
    answered.signal.addEventListener('abort', onAnswer, { once: true });
    begin((error) => (error ? reject(error) : resolve()));
    try {
      await promise;
    } finally {
      answered.signal.removeEventListener('abort', onAnswer);
    }
  }

  return {
    missing: () => missing,

    async write(bytes) {
      let rest = bytes;
      while (rest.length > 0) {
        if (entry === undefined) {
          const { digest, bytes: size } = left.shift() as LayerFile;
          const ended = Promise.withResolvers<void>();
          const stream = archive.entry({ name: layerOf(digest), size }, () => ended.resolve());
          entry = { stream, wants: size, ended: ended.promise };
        }
        const { stream, ended } = entry;
        const part = rest.subarray(0, entry.wants);
        rest = rest.subarray(part.length);
        entry.wants -= part.length;
        missing -= part.length;
        await taken((callback) => stream.write(part, callback));
        if (entry.wants > 0) return;
        stream.end();
        await ended;
        entry = undefined;
      }
    },

    async finish() {
      archive.finalize();
      await done;
    },

    abort: () => stop.abort(new CoveyError('cancelled', 'The image transfer was cancelled.')),
  };
}

const digestOf = (bytes: Buffer) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
const fileOf = (digest: string) => `blobs/${digest.replace(':', '/')}`;

/** An archive's metadata: `manifest.json` for the graph driver's store, else containerd's. */
function describeImages(
  images: readonly LoadedImage[],
  layerOf: (digest: string) => string,
): { name: string; content: Buffer }[] {
  const files: { name: string; content: Buffer }[] = [];
  const json = (value: unknown) => Buffer.from(JSON.stringify(value));
  const put = (content: Buffer) => {
    const digest = digestOf(content);
    files.push({ name: fileOf(digest), content });
    return { digest, size: content.length };
  };
  const manifests: object[] = [];
  const items: object[] = [];
  for (const { name, config, layers } of images) {
    const about = put(config);
    const mediaType = 'application/vnd.oci.image.manifest.v1+json';
    const manifest = {
      schemaVersion: 2,
      mediaType,
      config: { mediaType: 'application/vnd.oci.image.config.v1+json', ...about },
      layers: layers.map(({ type, digest, bytes }) => ({ mediaType: type, digest, size: bytes })),
    };
    manifests.push({
      mediaType,
      ...put(json(manifest)),
      annotations: { 'io.containerd.image.name': `docker.io/${name}` },
    });
    items.push({
      Config: fileOf(about.digest),
      RepoTags: [name],
      Layers: layers.map(({ digest }) => layerOf(digest)),
    });
  }
  return [
    ...files,
    { name: 'oci-layout', content: json({ imageLayoutVersion: '1.0.0' }) },
    { name: 'index.json', content: json({ schemaVersion: 2, manifests }) },
    { name: 'manifest.json', content: json(items) },
  ];
}
