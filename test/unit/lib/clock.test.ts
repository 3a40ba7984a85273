import { expect, it } from 'vitest';
import { startDeadline } from '../../../src/lib/clock.ts';
import { createVirtualTime } from '../../support/virtual-time.ts';

const { signal } = new AbortController();

it('a deadline aborts its signal when the clock reaches it', async () => {
  const clock = createVirtualTime();
  const deadline = startDeadline(clock, 2_000, signal);
  await clock.runTo(1_999);
  expect(deadline.signal.aborted).toBe(false);
  await clock.runTo(2_000);
  expect(deadline.signal.reason).toMatchObject({ message: 'No response within 2 s.' });
});

it('a deadline never aborts after done', async () => {
  const clock = createVirtualTime();
  const deadline = startDeadline(clock, 2_000, signal);
  deadline.done();
  await clock.runTo(5_000);
  expect(deadline.signal.aborted).toBe(false);
});

it("a deadline passes on the reason of the caller's signal", () => {
  const caller = new AbortController();
  const deadline = startDeadline(createVirtualTime(), 2_000, caller.signal);
  caller.abort('stop');
  expect(deadline.signal.reason).toBe('stop');
});
