import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Member } from '../../../../src/consul/members.ts';
import { runDepartedNodeCleanup } from '../../../../src/handlers/volumes/departed-nodes.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';

const MINUTE = 60_000;

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['Date'] });
});
afterEach(() => {
  vi.useRealTimers();
});

/**
 * Starts a peer that retains snapshots for these nodes. `after` advances the clock, waits for a
 * cleanup pass, and returns what was unpinned.
 */
const peer = (...nodes: string[]) => peerWithClock(() => Date.now(), nodes);

function peerWithClock(now: (() => number) | undefined, nodes: string[]) {
  const pins = new Set(nodes);
  const replicas = new Set(nodes);
  const states: Record<string, Member['state'] | 'unknown'> = {};
  const forgotten: string[] = [];
  let onQuery = () => {};
  let isConsulUp = true;
  const deps = {
    members: async () => {
      onQuery();
      if (!isConsulUp) throw new CoveyError('unavailable', 'no Consul');
      return Object.entries(states).map(
        ([name, state]) => ({ name, address: '', server: true, state }) as Member,
      );
    },
    pins: {
      peers: () => [...pins],
      forget: async ({ peer: node }: { peer: string }) =>
        void (pins.delete(node) && forgotten.push(`pins ${node}`)),
    },
    replicas: {
      peers: () => [...replicas],
      forget: async (node: string) => void (replicas.delete(node) && forgotten.push(`replicas ${node}`)),
    },
    logger: createLogger({ level: 'silent' }),
    every: 1,
    ...(now && { now }),
  };
  const stop = new AbortController();
  const running = runDepartedNodeCleanup(deps, stop.signal);
  /** Waits for two passes, because the first may have started before the change. */
  const waitForPass = async () => {
    for (let i = 0; i < 2; i++) await new Promise<void>((resolve) => (onQuery = resolve));
  };
  return {
    set: (next: typeof states) => void Object.assign(states, next),
    answer: (isUp: boolean) => {
      isConsulUp = isUp;
    },
    after: async (ms: number) => {
      vi.setSystemTime(Date.now() + ms);
      await waitForPass();
      return forgotten.splice(0);
    },
    end: async () => {
      stop.abort();
      await running;
    },
  };
}

it('unpins the snapshots shared with a node only after it has left or been absent for an hour', async () => {
  const cleanup = peer('node2', 'node3', 'node4', 'node5');
  cleanup.set({ node1: 'alive', node2: 'alive', node3: 'failed', node4: 'left' });
  expect(await cleanup.after(0)).toEqual([]);
  expect(await cleanup.after(59 * MINUTE)).toEqual([]);
  expect(await cleanup.after(MINUTE)).toEqual([
    'pins node4',
    'replicas node4',
    'pins node5',
    'replicas node5',
  ]);
  expect(await cleanup.after(1_000 * MINUTE)).toEqual([]);
  await cleanup.end();
});

it('restarts the one-hour grace period if a node joins again', async () => {
  const cleanup = peer('node2', 'node4');
  cleanup.set({ node2: 'alive', node4: 'left' });
  await cleanup.after(30 * MINUTE);
  cleanup.set({ node4: 'alive' });
  await cleanup.after(0);
  cleanup.set({ node2: 'alive', node4: 'left' });
  await cleanup.after(0);
  expect(await cleanup.after(59 * MINUTE)).toEqual([]);
  expect(await cleanup.after(MINUTE)).toEqual(['pins node4', 'replicas node4']);
  await cleanup.end();
});

it('retains the snapshots if the wall clock jumps by a year', async () => {
  const cleanup = peerWithClock(undefined, ['node2', 'node4']);
  cleanup.set({ node2: 'alive', node4: 'left' });
  await cleanup.after(0);
  expect(await cleanup.after(525_600 * MINUTE)).toEqual([]);
  await cleanup.end();
});

it('retains the snapshots while Consul is unreachable', async () => {
  const cleanup = peer('node2', 'node4');
  cleanup.set({ node2: 'alive', node4: 'left' });
  await cleanup.after(0);
  cleanup.answer(false);
  expect(await cleanup.after(100 * MINUTE)).toEqual([]);
  await cleanup.end();
});
