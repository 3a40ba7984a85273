import { once } from 'node:events';
import { addAbortSignal, type Duplex, type Readable } from 'node:stream';
import { asCoveyError } from '../../lib/errors.ts';
import { countTransferredBytes } from '../../lib/transfer-gc.ts';
import { COMPRESSION_CHUNK_BYTES, compressChunk, createCompressionTuner } from './compression.ts';
import { frameHeader, frameType } from './frames.ts';
import type { RateLimiter } from './rate-limiter.ts';

export interface SendFramesOptions {
  signal: AbortSignal;
  pace: RateLimiter;
  /** Whether chunks may be compressed. */
  canCompress: boolean;
  /** Called with the number of source bytes in each frame that is sent. */
  onBytes: (bytes: number) => void;
}

/** The number of chunks that are compressed concurrently, each in its own thread. */
const CONCURRENT_COMPRESSIONS = 2;

/**
 * Sends all of `source` in frames, as fast as the network and the rate limit allow. Chunks are
 * compressed whenever that is faster.
 * Errors: the signal's reason, and those of the source. A premature close of the source is ignored,
 * because its owner reports the cause.
 */
export async function sendFrames(
  socket: Duplex,
  source: Readable,
  options: SendFramesOptions,
): Promise<void> {
  const { signal, pace, canCompress, onBytes } = options;
  const tuner = createCompressionTuner();
  const compressing: { length: number; content: Promise<[type: number, bytes: Buffer]> }[] = [];
  let buffered: Buffer[] = [];
  let size = 0;

  async function writeFrame(type: number, content: Buffer, length: number): Promise<void> {
    if (await pace(content.length, signal)) tuner.recordLimited();
    signal.throwIfAborted();
    // Both go into one write. A separate header would be a 27-byte packet that wakes the other
    // side.
    socket.cork();
    socket.write(frameHeader(type, content.length));
    socket.write(content);
    socket.uncork();
    onBytes(length);
    countTransferredBytes(length);
    if (socket.writableNeedDrain) await once(socket, 'drain', { signal });
    tuner.recordSent(length, performance.now());
  }

  async function flushCompressed(maxPending: number): Promise<void> {
    while (compressing.length > maxPending) {
      const [next] = compressing.splice(0, 1);
      const content = await next?.content;
      if (next && content) await writeFrame(...content, next.length);
    }
  }

  /**
   * Returns the frame type and the payload for a chunk: compressed, unless it did not shrink
   * enough.
   */
  async function tryCompress(chunk: Buffer): Promise<[type: number, bytes: Buffer]> {
    const content = await compressChunk(chunk);
    return tuner.recordCompressed(chunk.length, content.length)
      ? [frameType.packed, content]
      : [frameType.data, chunk];
  }

  async function compressBuffered(): Promise<void> {
    const content = tryCompress(Buffer.concat(buffered));
    content.catch(() => undefined); // `flushCompressed` throws the error when it awaits the chunk
    compressing.push({ length: size, content });
    buffered = [];
    size = 0;
    await flushCompressed(CONCURRENT_COMPRESSIONS - 1);
  }

  async function sendAll(): Promise<void> {
    /** The number of bytes that the current chunk still needs. */
    let missing = 0;
    let isCompressed = false;
    for await (const chunk of source as AsyncIterable<Buffer>) {
      if (missing <= 0) {
        missing = COMPRESSION_CHUNK_BYTES;
        isCompressed = canCompress && tuner.shouldCompress();
      }
      missing -= chunk.length;
      if (isCompressed) {
        buffered.push(chunk);
        size += chunk.length;
        if (missing <= 0) await compressBuffered();
      } else {
        await flushCompressed(0);
        await writeFrame(frameType.data, chunk, chunk.length);
      }
    }
    if (size > 0) await compressBuffered();
    await flushCompressed(0);
  }

  addAbortSignal(signal, source);
  try {
    await sendAll();
  } catch (thrown) {
    if (signal.aborted) throw asCoveyError(signal.reason);
    if ((thrown as NodeJS.ErrnoException).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw thrown;
  }
}
