import { getEventListeners, once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { withTimeout } from '../../../src/lib/timeout.ts';
import { pauseProcess } from '../../support/pause-process.ts';

async function abortReason(limit: AbortSignal): Promise<unknown> {
  if (!limit.aborted) await once(limit, 'abort');
  return limit.reason;
}

it("aborts the work after the timeout, and leaves no listener on the caller's signal", async () => {
  const { signal } = new AbortController();
  expect(await withTimeout(1, signal, abortReason)).toMatchObject({ name: 'TimeoutError' });
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it("forwards the caller's abort, whether it comes during or before the work", async () => {
  const caller = new AbortController();
  const running = withTimeout(60_000, caller.signal, abortReason);
  caller.abort('stop');
  expect([await running, await withTimeout(60_000, caller.signal, abortReason)]).toEqual(['stop', 'stop']);
});

it('does not time out because this process was paused for longer than the timeout', async () => {
  const wasAborted = await withTimeout(400, undefined, async (limit) => {
    pauseProcess(500);
    await delay(20); // The delay is intended: it stands for reading the response.
    return limit.aborted;
  });
  expect(wasAborted).toBe(false);
});
