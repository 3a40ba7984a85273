import { randomBytes } from 'node:crypto';
import { duplexPair, PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import {
  COMPRESSION_CHUNK_BYTES,
  type CompressionTuner,
  createCompressionTuner,
  decompressChunk,
} from '../../../src/volumes/transfer/compression.ts';
import { createTransferLink } from '../../../src/volumes/transfer/link.ts';
import { createRateLimiter, type RateLimiter } from '../../../src/volumes/transfer/rate-limiter.ts';

const MB = 1024 * 1024;

/**
 * Simulates a transfer in steps of 10 ms, with the given source bytes per second in each mode.
 * Returns the share of the time in which it was compressed.
 * @param ratio the size of a compressed chunk relative to the original
 */
function compressedShare(
  tuner: CompressionTuner,
  seconds: number,
  rates: { plain: number; packed: number },
  ratio = 0.3,
): number {
  let packed = 0;
  for (let at = 0; at < seconds * 100; at += 1) {
    const isCompressed = tuner.shouldCompress();
    if (isCompressed) {
      packed += 1;
      tuner.recordCompressed(COMPRESSION_CHUNK_BYTES, COMPRESSION_CHUNK_BYTES * ratio);
    }
    tuner.recordSent((isCompressed ? rates.packed : rates.plain) / 100, start + at * 10);
  }
  start += seconds * 1_000;
  return packed / (seconds * 100);
}
let start = 0;

describe('compression tuner', () => {
  it('compresses after the first sample if that is faster', () => {
    const tuner = createCompressionTuner();
    expect(compressedShare(tuner, 0.4, { plain: 10 * MB, packed: 30 * MB })).toBe(0);
    expect(compressedShare(tuner, 60, { plain: 10 * MB, packed: 30 * MB })).toBeGreaterThan(0.95);
  });

  it('compresses only in short occasional trials if that is slower or barely faster', () => {
    for (const packed of [50, 105]) {
      const used = compressedShare(createCompressionTuner(), 120, { plain: 100 * MB, packed: packed * MB });
      expect(used).toBeGreaterThan(0);
      expect(used).toBeLessThan(0.05);
    }
  });

  it('almost never compresses data that does not shrink, even if compression helped before', () => {
    const tuner = createCompressionTuner();
    compressedShare(tuner, 10, { plain: 10 * MB, packed: 30 * MB });
    expect(compressedShare(tuner, 60, { plain: 10 * MB, packed: 10 * MB }, 1)).toBeLessThan(0.02);
  });

  it('compresses at the rate limit, even if the node pauses during the trial', () => {
    const tuner = createCompressionTuner();
    tuner.recordLimited();
    compressedShare(tuner, 0.6, { plain: 2 * MB, packed: 2 * MB });
    compressedShare(tuner, 1, { plain: 2 * MB, packed: 1.5 * MB });
    expect(compressedShare(tuner, 3, { plain: 2 * MB, packed: 30 * MB })).toBe(1);
  });

  it('switches modes when the network speed changes', () => {
    const tuner = createCompressionTuner();
    for (const [plain, expected] of [
      [10, 1],
      [200, 0],
      [10, 1],
    ] as const)
      expect(compressedShare(tuner, 120, { plain: plain * MB, packed: 30 * MB })).toBeCloseTo(expected, 0);
  });
});

/** Sends `content` over a link. Returns the number of bytes on the wire and the duration. */
async function measureTransfer(
  content: Buffer,
  pace: RateLimiter,
  canCompress: boolean,
): Promise<{ bytes: number; ms: number }> {
  const [left, right] = duplexPair();
  let bytes = 0;
  right.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
  });
  const sender = createTransferLink(left, { other: 'node2', pace });
  const receiver = createTransferLink(right, { other: 'node1' });
  const sink = new PassThrough();
  const arrived = buffer(sink);
  const ended = receiver.receive('end', sink);
  const startedAt = performance.now();
  const chunks = Array.from({ length: content.length / 65_536 }, (_, index) =>
    content.subarray(index * 65_536, (index + 1) * 65_536),
  );
  await sender.sendAll(Readable.from(chunks), () => undefined, canCompress);
  const ms = performance.now() - startedAt;
  sender.send({ kind: 'end', bytes: content.length });
  await ended;
  sink.end();
  expect((await arrived).equals(content)).toBe(true);
  expect(receiver.received()).toBe(content.length);
  await Promise.all([sender.close(), receiver.close()]);
  return { bytes, ms };
}

describe('a rate-limited stream', () => {
  const text = Buffer.alloc(4 * MB, 'a line of a log, and one more\n');

  it('is compressed if the other side supports it', async () => {
    const long = Buffer.concat(Array(4).fill(text));
    const { bytes } = await measureTransfer(long, createRateLimiter(2 * MB), true);
    expect(bytes).toBeLessThan(long.length / 2);
  });

  it('is not compressed if the other side does not support it, or if it does not shrink', async () => {
    expect((await measureTransfer(text, createRateLimiter(64 * MB), false)).bytes).toBeGreaterThan(
      text.length,
    );
    const noise = randomBytes(4 * MB);
    expect((await measureTransfer(noise, createRateLimiter(64 * MB), true)).bytes).toBeGreaterThan(
      noise.length,
    );
  });

  it('shares the rate limit with other streams', async () => {
    const pace = createRateLimiter(16 * MB);
    const both = await Promise.all([1, 2].map(() => measureTransfer(text.subarray(0, 2 * MB), pace, false)));
    // 4 MiB at 16 MiB/s take 250 ms, minus the last chunk, after which there is no wait.
    expect(Math.max(...both.map(({ ms }) => ms))).toBeGreaterThan(200);
  });
});

it('rejects input that is not compressed data', () => {
  expect(() => decompressChunk(Buffer.from('nonsense'))).toThrow(
    'Cannot decompress a part of the transferred data.',
  );
});
