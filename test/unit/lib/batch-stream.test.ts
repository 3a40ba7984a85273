import { randomBytes } from 'node:crypto';
import { PassThrough, Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { BATCH_BYTES, BATCH_DELAY_MS, readInBatches } from '../../../src/lib/batch-stream.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

it('chunks are joined in order, including an incomplete last batch', async () => {
  const chunks = Array.from({ length: 41 }, () => randomBytes(BATCH_BYTES / 4));
  const batches = await Array.fromAsync(readInBatches(Readable.from(chunks)));
  expect(batches.map(({ length }) => length)).toEqual([...Array(10).fill(BATCH_BYTES), BATCH_BYTES / 4]);
  expect(Buffer.concat(batches).equals(Buffer.concat(chunks))).toBe(true);
});

it('an empty stream has no batches', async () => {
  expect(await Array.fromAsync(readInBatches(Readable.from([])))).toEqual([]);
});

it('an incomplete batch is delivered after the delay while the stream stays open', async () => {
  const source = new PassThrough();
  const batches = readInBatches(source)[Symbol.asyncIterator]();
  for (const text of ['first', 'second']) {
    source.write(text);
    source.write('!');
    await nextTurn();
    vi.advanceTimersByTime(BATCH_DELAY_MS);
    expect(String((await batches.next()).value)).toBe(`${text}!`);
  }
});

it.each([
  ['full', BATCH_BYTES],
  ['incomplete', 10],
])('unread %s batches pause the stream, and nothing is lost', async (_, size) => {
  const source = new PassThrough();
  const batches = readInBatches(source);
  const chunks = Array.from({ length: 20 }, () => randomBytes(size));
  for (const chunk of chunks) {
    source.write(chunk);
    await nextTurn();
    vi.advanceTimersByTime(BATCH_DELAY_MS);
  }
  expect(source.readableLength + source.writableLength).toBeGreaterThanOrEqual(17 * size);
  source.end();
  expect(Buffer.concat(await Array.fromAsync(batches)).equals(Buffer.concat(chunks))).toBe(true);
});

it('the owner can drain the stream after the reader has stopped', async () => {
  const source = new PassThrough();
  source.write(Buffer.alloc(BATCH_BYTES));
  for await (const _ of readInBatches(source)) break;
  await nextTurn();
  expect(source.isPaused()).toBe(true);
  for (let index = 0; index < 5; index++) source.write(Buffer.alloc(BATCH_BYTES));
  await new Promise((resolve) => source.end().resume().once('close', resolve));
  expect(source.readableEnded).toBe(true);
});
