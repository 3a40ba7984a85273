import { expect, it } from 'vitest';
import {
  createTransferPriority,
  isScheduledReplication,
  transferEnvironment,
  withOwnPriority,
  yieldToApps,
} from '../../../src/volumes/transfer/priority.ts';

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

it('marks only the commands of the transfer that yields as background work', async () => {
  const isBackground = async (yields: boolean) => {
    // The receiver decides in a callback, after it has read the first message.
    await Promise.resolve().then(() => yields && yieldToApps());
    await new Promise(setImmediate);
    return 'IN_COVEY_BACKGROUND' in transferEnvironment();
  };
  const transfers = [true, false].map((yields) => withOwnPriority(() => isBackground(yields)));
  expect(await Promise.all(transfers)).toEqual([true, false]);
});

it.each([
  [null, 'replicate-1', true],
  [null, 'last-state-1', false],
  [7, 'replicate-1', false],
])(
  'a transfer with the fence %s and the ID %s is a scheduled replication: %s',
  (fence, operation, expected) => {
    expect(isScheduledReplication({ fence, operation })).toBe(expected);
  },
);
