import { afterEach, expect, it, vi } from 'vitest';
import { acquireOperationLocks } from '../../../../src/engine/operations/locks.ts';
import { fakeContext } from '../../../support/context.ts';

afterEach(() => vi.useRealTimers());

it("repeats the warning about a locked app before the client's idle timeout expires", async () => {
  vi.useFakeTimers();
  const free = Promise.withResolvers<void>();
  const deps = fakeContext({
    node: 'node1',
    performerFor: () => ({}),
    acquire: async (_key: string, _value: unknown, { onWaiting }: { onWaiting(holder: object): void }) => {
      onWaiting({ node: 'node2', operation: 'deploy', requestId: 'r', since: '', by: 'ops' });
      await free.promise;
      return { fence: 1, signal: new AbortController().signal, release: async () => undefined };
    },
  });
  const warnings: (string | undefined)[] = [];
  const { signal } = new AbortController();
  const request = { app: 'shop', kind: 'deploy', requestId: 'q', by: 'ops', wait: true, signal } as const;
  const acquiring = acquireOperationLocks(deps, {
    ...request,
    emit: ({ warning }) => void warnings.push(warning),
  });
  await vi.advanceTimersByTimeAsync(14 * 60_000);
  expect(warnings).toHaveLength(3);
  expect(new Set(warnings)).toEqual(new Set([expect.stringMatching(/^Waiting for shop, which is /)]));
  free.resolve();
  await acquiring;
  expect(vi.getTimerCount()).toBe(0);
});
