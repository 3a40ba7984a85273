import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createReconcileLoop } from '../../../../src/peer/reconcile/loop.ts';
import { app, container, loopDeps, view } from './loop-fixture.ts';

it('runs a pass one minute after the last one, when work with a one-minute delay is due', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const stopping = new AbortController();
  const changes = createWatched<void>(undefined);
  const containers = [container('a-web', 'a', { workingDir: '/deploy/a-old', state: 'exited' })];
  let hasLeftovers = false;
  let cleanups = 0;
  /** The number of passes after which the loop has resumed waiting for a change. */
  let passes = 0;
  const loop = createReconcileLoop(
    loopDeps({
      view: () => view(app('a', 'n2', { commit: 'c' })),
      engine: { containers: async () => (hasLeftovers ? containers : []) },
      leave: async () => void cleanups++,
      changes: {
        set: changes.set,
        async *changes(signal: AbortSignal) {
          for await (const _ of changes.changes(signal)) {
            yield;
            passes += 1;
          }
        },
      },
    }),
  );
  const running = loop.run(stopping.signal);
  /** Replaces `expect.poll`, which would advance the fake clock. */
  const until = async (condition: () => boolean) => {
    while (!condition()) await pause(10);
  };
  await until(() => passes === 1);
  vi.advanceTimersByTime(30_000);
  hasLeftovers = true;
  changes.set();
  // Completed work triggers one more pass.
  await until(() => passes === 3);
  expect(cleanups).toBe(1);
  vi.advanceTimersByTime(59_000);
  // A pass that started now would find the cleanup still in its one-minute delay.
  for (let turns = 0; turns < 10; turns++) await new Promise((resolve) => setImmediate(resolve));
  vi.advanceTimersByTime(1_000);
  await until(() => passes === 4);
  expect(cleanups).toBe(2);
  stopping.abort();
  await running;
});
