import { createHash, randomUUID } from 'node:crypto';
import { PassThrough, Readable, type Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip, createZstdDecompress } from 'node:zlib';
import { type ExtractEvents, extract, type Header } from 'tar-stream';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import { describeImages, type LayerFile } from './image-archive.ts';
import { UNCOMPRESSED_LAYER_TYPE } from './stored-images.ts';
import { createTarWriter, type TarFile, type TarWriter } from './tar-writer.ts';

interface ForeignArchiveOptions {
  /** The only tag that the image gets. */
  name: string;
  /** Passes an archive to Docker, and resolves when Docker has loaded it. */
  load(archive: Readable, signal: AbortSignal): Promise<void>;
  /** Receives the uncompressed size of the layers so far, and throws if that is too much. */
  assertSize(bytes: number): void;
  signal: AbortSignal;
}

/** The contents of an archive from which covey writes its own description of the image. */
interface ArchiveContents {
  /** Path -> contents of each JSON file. */
  documents: Map<string, Buffer>;
  /** The layers by the digest of their uncompressed contents, with their path in the new archive. */
  layers: Map<string, LayerFile & { path: string }>;
}

const MAX_DOCUMENT_BYTES = 4 * 1024 * 1024;
const MAX_TOTAL_DOCUMENT_BYTES = 32 * 1024 * 1024;
const MAX_ENTRIES = 5_000;

const COMPRESSIONS = [
  { magic: '1f8b', suffix: '+gzip', createDecoder: createGunzip },
  { magic: '28b52ffd', suffix: '+zstd', createDecoder: createZstdDecompress },
];
const MAGIC_BYTES = 4;

const manifestSchema = z.tuple([z.object({ Config: z.string() })]);
const configSchema = z.object({ rootfs: z.object({ diff_ids: z.array(z.string()).nullable() }) });

const invalidArchive = (reason: string, cause?: unknown) =>
  new CoveyError('invalid', `The image archive is not valid: ${reason}.`, {
    cause,
    hint: 'Send the complete output of `docker save` for one image.',
  });

/**
 * Loads the output of `docker save` from an untrusted source, without storing it first.
 *
 * Docker receives only the layers and a description that covey writes, so the archive's tags, paths
 * and links have no effect. Docker would take a layer that it already has from its own store. Every
 * layer must therefore be in the archive, or a digest would give access to another app's files.
 * Errors: `invalid`, and those of `chunks`, `load` and `assertSize`.
 */
export async function loadForeignArchive(
  chunks: AsyncIterable<Uint8Array>,
  options: ForeignArchiveOptions,
): Promise<void> {
  const failure = new AbortController();
  const signal = AbortSignal.any([options.signal, failure.signal]);
  const output = createTarWriter();

  async function rewrite(): Promise<void> {
    const contents = await forwardLayers(chunks, output, { ...options, signal });
    const image = { name: options.name, ...findImage(contents) };
    const paths = new Map([...contents.layers.values()].map(({ digest, path }) => [digest, path]));
    for (const { name, content } of describeImages([image], (digest) => paths.get(digest) ?? ''))
      output.addFile(name, content);
    output.finish();
  }

  const tasks = [options.load(output.stream, signal), rewrite()];
  await Promise.all(tasks.map((task) => task.catch((thrown) => failure.abort(asCoveyError(thrown)))));
  failure.signal.throwIfAborted();
}

function findImage({ documents, layers }: ArchiveContents): { config: Buffer; layers: LayerFile[] } {
  const [entry] = readJson(`${documents.get('manifest.json')}`, manifestSchema) ?? [];
  if (!entry) throw invalidArchive('its manifest.json does not list exactly one image');
  const config = documents.get(entry.Config);
  const parsed = readJson(`${config}`, configSchema);
  if (!config || !parsed) throw invalidArchive("the image's configuration is missing or malformed");
  // Docker matches keys in any case, and so might read other layers than those that are checked here.
  const keys = `${config}`.match(/"(?:[^"\\]|\\.)*"\s*:?/gs)?.filter((token) => token.endsWith(':')) ?? [];
  const names = keys.map((key) => `${JSON.parse(key.slice(0, -1))}`.toUpperCase());
  if (['ROOTFS', 'DIFF_IDS'].some((name) => names.filter((each) => each === name).length !== 1))
    throw invalidArchive("the image's configuration does not list its layers exactly once");
  const files = (parsed.rootfs.diff_ids ?? []).map((diffId) => {
    const layer = layers.get(diffId);
    if (!layer) throw invalidArchive(`layer ${diffId.slice(0, 71)} is missing or damaged`);
    return layer;
  });
  return { config, layers: files };
}

/** Writes each file that may be a layer to `output` under a new name, and keeps the JSON files. */
async function forwardLayers(
  chunks: AsyncIterable<Uint8Array>,
  output: TarWriter,
  { assertSize, signal }: ForeignArchiveOptions,
): Promise<ArchiveContents> {
  const contents: ArchiveContents = { documents: new Map(), layers: new Map() };
  // containerd waits for an earlier file of the same name, which may belong to an interrupted load.
  const directory = randomUUID();
  const totals = { entries: 0, documentBytes: 0, layerBytes: 0 };
  const countLayerBytes = (bytes: number) => {
    totals.layerBytes += bytes;
    assertSize(totals.layerBytes);
  };

  async function readEntry({ name, type, size }: Header, stream: ExtractEvents['entry'][1]): Promise<void> {
    if (++totals.entries > MAX_ENTRIES) throw invalidArchive(`it has more than ${MAX_ENTRIES} files`);
    if (type !== 'file' || size === 0) return void stream.resume();
    const { head, all } = await peek(stream as AsyncIterable<Buffer>);
    if (size <= MAX_DOCUMENT_BYTES && /^(\{\s*["}]|\[\s*\{)/.test(head.toString('latin1', 0, 64))) {
      totals.documentBytes += size;
      if (totals.documentBytes > MAX_TOTAL_DOCUMENT_BYTES) throw invalidArchive('its metadata is too large');
      contents.documents.set(name, Buffer.concat(await Array.fromAsync(all)));
      return;
    }
    const path = `${directory}/${totals.entries}`;
    const target = output.openFile(path, size);
    const {
      diffId,
      digest,
      type: layerType,
    } = await forwardLayer(head, all, target, countLayerBytes, signal);
    contents.layers.set(diffId, { digest, type: layerType, bytes: size, path });
  }

  const input = extract();
  input.on('entry', (header, stream, next) => {
    readEntry(header, stream).then(
      () => next(),
      (error: Error) => input.destroy(error),
    );
  });
  await pipeline(Readable.from(chunks), input, { signal }).catch((thrown: Error) => {
    signal.throwIfAborted();
    throw thrown instanceof CoveyError ? thrown : invalidArchive(thrown.message.replace(/\.$/, ''), thrown);
  });
  return contents;
}

/** Returns the first bytes of a stream, and all of its chunks. */
async function peek(stream: AsyncIterable<Buffer>): Promise<{ head: Buffer; all: AsyncIterable<Buffer> }> {
  const iterator = stream[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < MAGIC_BYTES) {
    const { done, value } = await iterator.next();
    if (done) break;
    head = Buffer.concat([head, value]);
  }
  async function* all(): AsyncGenerator<Buffer> {
    yield head;
    // Closing the iterator would destroy the whole archive, and hide the reader's own error.
    yield* { [Symbol.asyncIterator]: () => ({ next: () => iterator.next() }) };
  }
  return { head, all: all() };
}

/** Copies a layer to a new entry, and returns the digests of its stored and uncompressed bytes. */
async function forwardLayer(
  head: Buffer,
  chunks: AsyncIterable<Buffer>,
  target: TarFile,
  countBytes: (bytes: number) => void,
  signal: AbortSignal,
): Promise<{ diffId: string; digest: string; type: string }> {
  const compression = COMPRESSIONS.find(({ magic }) =>
    head.toString('hex', 0, MAGIC_BYTES).startsWith(magic),
  );
  const [stored, uncompressed] = [createHash('sha256'), createHash('sha256')];

  async function* forward(): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      if (compression) stored.update(chunk);
      await target.write(chunk);
      yield chunk;
    }
    await target.end();
  }

  async function measure(source: AsyncIterable<Buffer>): Promise<void> {
    for await (const chunk of source) {
      uncompressed.update(chunk);
      countBytes(chunk.length);
    }
  }

  const decoder: Transform = compression?.createDecoder() ?? new PassThrough();
  await pipeline(forward, decoder, measure, { signal });
  const diffId = `sha256:${uncompressed.digest('hex')}`;
  return {
    diffId,
    digest: compression ? `sha256:${stored.digest('hex')}` : diffId,
    type: `${UNCOMPRESSED_LAYER_TYPE}${compression?.suffix ?? ''}`,
  };
}
