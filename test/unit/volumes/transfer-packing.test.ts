import { randomBytes } from 'node:crypto';
import { duplexPair, PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { createLink } from '../../../src/volumes/transfer/link.ts';
import { createJudge, type Judge, PIECE, unpack } from '../../../src/volumes/transfer/packing.ts';
import { createRateLimiter, type RateLimiter } from '../../../src/volumes/transfer/rate-limiter.ts';

const MB = 1024 * 1024;

/**
 * Sends for some seconds in steps of 10 ms, with so many bytes of the source going each way; the
 * share of the time in which it was packed.
 * @param shrinks what a piece has left when it is packed
 */
function share(
  judge: Judge,
  seconds: number,
  rates: { plain: number; packed: number },
  shrinks = 0.3,
): number {
  let packed = 0;
  for (let at = 0; at < seconds * 100; at += 1) {
    const isPacked = judge.isWorth();
    if (isPacked) {
      packed += 1;
      judge.packed(PIECE, PIECE * shrinks);
    }
    judge.crossed((isPacked ? rates.packed : rates.plain) / 100, start + at * 10);
  }
  start += seconds * 1_000;
  return packed / (seconds * 100);
}
let start = 0;

describe('what goes is packed', () => {
  it('where more of the source goes so, from the second second on', () => {
    const judge = createJudge();
    expect(share(judge, 0.4, { plain: 10 * MB, packed: 30 * MB })).toBe(0);
    expect(share(judge, 60, { plain: 10 * MB, packed: 30 * MB })).toBeGreaterThan(0.95);
  });

  it('not where it is slower, or hardly faster, but for a short trial now and then', () => {
    for (const packed of [50, 105]) {
      const used = share(createJudge(), 120, { plain: 100 * MB, packed: packed * MB });
      expect(used).toBeGreaterThan(0);
      expect(used).toBeLessThan(0.05);
    }
  });

  it('hardly ever where nothing shrinks, whatever came of it before', () => {
    const judge = createJudge();
    share(judge, 10, { plain: 10 * MB, packed: 30 * MB });
    expect(share(judge, 60, { plain: 10 * MB, packed: 10 * MB }, 1)).toBeLessThan(0.02);
  });

  it('or not, as the line changes', () => {
    const judge = createJudge();
    for (const [plain, expected] of [
      [10, 1],
      [200, 0],
      [10, 1],
    ] as const)
      expect(share(judge, 120, { plain: plain * MB, packed: 30 * MB })).toBeCloseTo(expected, 0);
  });
});

/** Sends content to a link that unpacks, or does not; how much crossed, and how long it took. */
async function crossed(
  content: Buffer,
  pace: RateLimiter,
  unpacks: boolean,
): Promise<{ bytes: number; ms: number }> {
  const [left, right] = duplexPair();
  let bytes = 0;
  right.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
  });
  const sender = createLink(left, { other: 'node2', pace });
  const receiver = createLink(right, { other: 'node1' });
  const sink = new PassThrough();
  const arrived = buffer(sink);
  const ended = receiver.receive('end', sink);
  const began = performance.now();
  const pieces = Array.from({ length: content.length / 65_536 }, (_, index) =>
    content.subarray(index * 65_536, (index + 1) * 65_536),
  );
  await sender.sendAll(Readable.from(pieces), () => undefined, unpacks);
  const ms = performance.now() - began;
  sender.send({ kind: 'end', bytes: content.length });
  await ended;
  sink.end();
  expect((await arrived).equals(content)).toBe(true);
  expect(receiver.received()).toBe(content.length);
  await Promise.all([sender.close(), receiver.close()]);
  return { bytes, ms };
}

describe('a stream on a slow line', () => {
  const text = Buffer.alloc(4 * MB, 'a line of a log, and one more\n');

  it('is packed where the other side unpacks', async () => {
    const long = Buffer.concat(Array(4).fill(text));
    const { bytes } = await crossed(long, createRateLimiter(8 * MB), true);
    expect(bytes).toBeLessThan(long.length / 2);
  });

  it('goes as it is where the other side does not, and where it does not shrink', async () => {
    expect((await crossed(text, createRateLimiter(64 * MB), false)).bytes).toBeGreaterThan(text.length);
    const noise = randomBytes(4 * MB);
    expect((await crossed(noise, createRateLimiter(64 * MB), true)).bytes).toBeGreaterThan(noise.length);
  });

  it('is no faster than all together may be', async () => {
    const pace = createRateLimiter(16 * MB);
    const both = await Promise.all([1, 2].map(() => crossed(text.subarray(0, 2 * MB), pace, false)));
    // 4 MiB at 16 a second, but for the last bytes, after which nobody waits.
    expect(Math.max(...both.map(({ ms }) => ms))).toBeGreaterThan(200);
  });
});

it('what nobody packed is refused', () => {
  expect(() => unpack(Buffer.from('nonsense'))).toThrow('Cannot decompress a part of the transferred data.');
});
