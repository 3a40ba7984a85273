import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createLoop } from '../../../../src/peer/reconcile/loop.ts';
import { app, container, loopDeps, view } from './boot-node.ts';

it('the loop looks a minute after its last look, when what was let be for a minute is due', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const stopping = new AbortController();
  const changes = createWatched<void>(undefined);
  const containers = [container('a-web', 'a', { workingDir: '/deploy/a-old', state: 'exited' })];
  let isThere = false;
  let left = 0;
  /** How often it has looked, and waits for a change again. */
  let looks = 0;
  const loop = createLoop(
    loopDeps({
      view: () => view(app('a', 'n2', { commit: 'c' })),
      engine: { containers: async () => (isThere ? containers : []) },
      leave: async () => void left++,
      changes: {
        set: changes.set,
        async *changes(signal: AbortSignal) {
          for await (const _ of changes.changes(signal)) {
            yield;
            looks += 1;
          }
        },
      },
    }),
  );
  const running = loop.run(stopping.signal);
  /** `expect.poll` would set the clock. */
  const until = async (isSo: () => boolean) => {
    while (!isSo()) await pause(10);
  };
  await until(() => looks === 1);
  vi.advanceTimersByTime(30_000);
  isThere = true;
  changes.set();
  // Once more, since something was done.
  await until(() => looks === 3);
  expect(left).toBe(1);
  vi.advanceTimersByTime(59_000);
  // A look that began now would find it at rest.
  for (let turns = 0; turns < 10; turns++) await new Promise((resolve) => setImmediate(resolve));
  vi.advanceTimersByTime(1_000);
  await until(() => looks === 4);
  expect(left).toBe(2);
  stopping.abort();
  await running;
});
