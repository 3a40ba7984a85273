import { once } from 'node:events';
import { addAbortSignal, type Duplex, type Readable } from 'node:stream';
import { asCoveyError } from '../../lib/errors.ts';
import { frameHeader, frameType } from './frames.ts';
import { createJudge, PIECE, pack } from './packing.ts';
import type { RateLimiter } from './rate-limiter.ts';

export interface OutletOptions {
  signal: AbortSignal;
  pace: RateLimiter;
  /** Whether the other side unpacks. */
  packs: boolean;
  /** Hears how many bytes of the source went. */
  onBytes: (bytes: number) => void;
}

/** Pieces that are packed at once, each in a thread. */
const AT_ONCE = 2;

/**
 * Sends all of `source` in frames, as fast as the line and the pace allow, packed where that is
 * faster. Errors: the signal's reason, and those of the source, but for one that ends too early,
 * which its owner explains.
 */
export async function sendFrames(socket: Duplex, source: Readable, options: OutletOptions): Promise<void> {
  const { signal, pace, packs, onBytes } = options;
  const judge = createJudge();
  const packing: { length: number; content: Promise<[type: number, bytes: Buffer]> }[] = [];
  let held: Buffer[] = [];
  let size = 0;

  async function put(type: number, content: Buffer, length: number): Promise<void> {
    await pace(content.length, signal);
    signal.throwIfAborted();
    // Both in one write: a header alone is a packet of its own, which wakes the other side for 27
    // bytes.
    socket.cork();
    socket.write(frameHeader(type, content.length));
    socket.write(content);
    socket.uncork();
    onBytes(length);
    if (socket.writableNeedDrain) await once(socket, 'drain', { signal });
    judge.crossed(length, performance.now());
  }

  async function putPacked(most: number): Promise<void> {
    while (packing.length > most) {
      const [piece] = packing.splice(0, 1);
      const content = await piece?.content;
      if (piece && content) await put(...content, piece.length);
    }
  }

  /** A piece as it is to go: packed, unless that was in vain. */
  async function tryToPack(piece: Buffer): Promise<[type: number, bytes: Buffer]> {
    const content = await pack(piece);
    return judge.packed(piece.length, content.length) ? [frameType.packed, content] : [frameType.data, piece];
  }

  async function packHeld(): Promise<void> {
    const content = tryToPack(Buffer.concat(held));
    content.catch(() => undefined); // thrown to who sends it
    packing.push({ length: size, content });
    held = [];
    size = 0;
    await putPacked(AT_ONCE - 1);
  }

  async function sendAll(): Promise<void> {
    /** Of the piece that has begun. */
    let missing = 0;
    let isPacked = false;
    for await (const chunk of source as AsyncIterable<Buffer>) {
      if (missing <= 0) {
        missing = PIECE;
        isPacked = packs && judge.isWorth();
      }
      missing -= chunk.length;
      if (isPacked) {
        held.push(chunk);
        size += chunk.length;
        if (missing <= 0) await packHeld();
      } else {
        await putPacked(0);
        await put(frameType.data, chunk, chunk.length);
      }
    }
    if (size > 0) await packHeld();
    await putPacked(0);
  }

  addAbortSignal(signal, source);
  try {
    await sendAll();
  } catch (thrown) {
    if (signal.aborted) throw asCoveyError(signal.reason);
    if ((thrown as NodeJS.ErrnoException).code !== 'ERR_STREAM_PREMATURE_CLOSE') throw thrown;
  }
}
