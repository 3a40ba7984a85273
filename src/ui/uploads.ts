import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { CopyInInput } from '../generated/covey/v1/CopyInInput.ts';
import type { CopyInOutput__Output as CopyInOutput } from '../generated/covey/v1/CopyInOutput.ts';
import { formatSize } from '../lib/bytes.ts';
import { CoveyError } from '../lib/errors.ts';
import { MAX_BROWSER_UPLOAD_BYTES } from '../lib/input-rules.ts';
import type { PeerConnection } from '../rpc/connection.ts';
import { clusterMethods } from '../rpc/proto.ts';

/** A browser does not reveal the permissions of a file. */
const FILE_MODE = 0o644;

const fileSchema = z.object({
  app: z.string(),
  service: z.string(),
  /** The destination directory in the container. */
  path: z.string().startsWith('/'),
  name: z.string(),
  size: z.int().min(0),
  /** The permissions of the file that the upload replaces. */
  mode: z.int().min(0).max(0o777).default(FILE_MODE),
});
const chunkSchema = z.object({ id: z.string(), offset: z.coerce.number() });

/** The messages to the browser: first the upload's ID, then the output of `CopyIn`. */
export type UiUploadMessage = { id?: string } & CopyInOutput;

/**
 * Copies files from browsers into apps. A browser cannot read a response while it sends a body, so
 * one request reports the outcome while others deliver the chunks. Closing the first one cancels
 * the upload, and the master then discards the incomplete file.
 */
export interface UiUploads {
  /** @param owner the key of the browser, which must also send the chunks */
  open(
    owner: string,
    connection: PeerConnection,
    request: object,
    signal: AbortSignal,
  ): AsyncGenerator<UiUploadMessage, void, undefined>;
  /**
   * Forwards a chunk, no faster than the peer reads it.
   * @throws CoveyError `not-found` if the upload is closed, `invalid` if the chunk is not the next
   */
  write(owner: string, request: object, chunk: AsyncIterable<Buffer>): Promise<void>;
}

interface OpenUpload {
  owner: string;
  receivedBytes: number;
  writer: WritableStreamDefaultWriter<Buffer>;
}

const closedError = () =>
  new CoveyError('not-found', 'This upload is closed.', { hint: 'Upload the file again.' });

export function createUiUploads(): UiUploads {
  const uploads = new Map<string, OpenUpload>();
  return {
    open: async function* (owner, connection, request, signal) {
      const file = fileSchema.parse(request);
      if (file.size > MAX_BROWSER_UPLOAD_BYTES) {
        const message = `The web UI uploads files of at most ${formatSize(MAX_BROWSER_UPLOAD_BYTES)}.`;
        throw new CoveyError('invalid', message, {
          hint: 'Use `covey cp FILE APP:SERVICE:PATH` for larger files.',
        });
      }
      const id = randomUUID();
      using cleanup = new DisposableStack();
      const { readable, writable } = new TransformStream<Buffer, Buffer>({
        // The error releases a pending read or write.
        start: (controller) => cleanup.defer(() => controller.error(closedError())),
      });
      uploads.set(id, { owner, receivedBytes: 0, writer: writable.getWriter() });
      cleanup.defer(() => uploads.delete(id));
      yield { id };
      yield* connection.exchange(clusterMethods.CopyIn, () => copyInputsOf(file, readable.getReader()), {
        signal,
      });
    },
    write: async (owner, request, chunk) => {
      const { id, offset } = chunkSchema.parse(request);
      const upload = uploads.get(id);
      if (upload?.owner !== owner) throw closedError();
      // A browser or a proxy may repeat a request after a network error.
      if (offset !== upload.receivedBytes)
        throw new CoveyError('invalid', 'A chunk of the upload is missing or was sent twice.', {
          hint: 'Upload the file again.',
        });
      for await (const data of chunk) {
        upload.receivedBytes += data.length;
        await upload.writer.write(data);
      }
    },
  };
}

async function* copyInputsOf(
  { app, service, path, name, size, mode }: z.output<typeof fileSchema>,
  reader: ReadableStreamDefaultReader<Buffer>,
): AsyncGenerator<CopyInInput, void> {
  // Without the trailing slash, a missing directory would become the name of the file.
  yield { start: { app, service, path: `${path}/`, sourceName: name, totalBytes: size } };
  yield { entry: { kind: 'FILE', mode, size, modifiedAt: Date.now() } };
  let remaining = size;
  while (remaining > 0) {
    const { value: data } = await reader.read();
    if (!data || data.length > remaining)
      throw new CoveyError('invalid', 'The upload differs from its declared size.');
    remaining -= data.length;
    yield { data };
  }
  yield { end: true };
}
