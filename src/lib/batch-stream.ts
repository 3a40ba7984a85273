import { PassThrough, type Readable } from 'node:stream';

/** A gRPC call queues up to 16 messages at each end, so this also determines its memory. */
export const BATCH_BYTES = 256 * 1024;

/** The writer may be waiting for a response, so an incomplete batch is delayed only briefly. */
export const BATCH_DELAY_MS = 5;

/**
 * Joins the chunks of a stream into batches of about `BATCH_BYTES`, with backpressure. A pipe delivers
 * about 32 KiB at a time, and sending each chunk as a message costs more than its bytes do.
 * The batches end when the stream closes. The stream's owner must handle its errors.
 */
export function readInBatches(source: Readable): AsyncIterable<Buffer> {
  const batches = new PassThrough({ objectMode: true, highWaterMark: 1 });
  const chunks: Buffer[] = [];
  let bytes = 0;
  let timer: NodeJS.Timeout | undefined;

  function flush(): void {
    clearTimeout(timer);
    timer = undefined;
    bytes = 0;
    if (chunks.length > 0 && !batches.write(Buffer.concat(chunks.splice(0)))) source.pause();
  }

  function add(chunk: Buffer): void {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes >= BATCH_BYTES) flush();
    else timer ??= setTimeout(flush, BATCH_DELAY_MS);
  }

  source.on('data', add).once('close', () => {
    flush();
    batches.end();
  });
  batches.on('drain', () => source.resume());
  batches.once('close', () => {
    chunks.length = 0;
    source.off('data', add).pause();
  });
  return batches;
}
