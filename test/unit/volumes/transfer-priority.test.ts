import { expect, it } from 'vitest';
import { createTransferPriority } from '../../../src/volumes/transfer/priority.ts';

const { signal } = new AbortController();

it('holds back a background frame until the foreground transfer has finished', async () => {
  const events: string[] = [];
  const priority = createTransferPriority(async () => void events.push('frame'));
  const transfer = Promise.withResolvers<void>();
  const foreground = priority.foreground(() => transfer.promise);
  const frame = priority.backgroundPace(1, signal);
  await new Promise(setImmediate);
  events.push('finished');
  transfer.resolve();
  await Promise.all([foreground, frame]);
  expect(events).toEqual(['finished', 'frame']);
});

it('sends a background frame even if a foreground transfer never finishes', async () => {
  let bytes = 0;
  const priority = createTransferPriority(async (count) => {
    bytes += count;
  });
  void priority.foreground(() => new Promise(() => undefined));
  await priority.backgroundPace(7, signal);
  expect(bytes).toBe(7);
});
