import { expect, it, onTestFinished } from 'vitest';
import type { ConsulMembers } from '../../../src/consul/members.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { createNodeGossip } from '../../../src/peer/gossip/gossip.ts';
import type { PeerChannels } from '../../../src/rpc/channels.ts';
import { findClockProblem } from '../../../src/volumes/purge.ts';

/** Starts the gossip of node1 with a node2 that reports this time. */
function startWith(reportedTime: () => number) {
  const watch: ConsulMembers['watch'] = async function* (signal) {
    yield ['node1', 'node2'].map((name) => ({ name, state: 'alive', address: '10.0.0.1', server: true }));
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
  };
  const call = async () => ({ want: [], deltas: [], timeMs: reportedTime() });
  const channels = { to: () => ({ call }), retainOnly: () => undefined } as unknown as PeerChannels;
  const gossip = createNodeGossip({
    node: 'node1',
    members: { watch },
    channels,
    port: 1,
    changed: createWatched<void>(undefined),
    round: 10,
    logger: createLogger({ level: 'silent' }),
  });
  const stopping = new AbortController();
  const running = gossip.run(stopping.signal);
  onTestFinished(async () => {
    stopping.abort();
    await running;
  });
  const now = Date.now();
  return () => findClockProblem({ standing: gossip.clock(), snapshots: [], dueAt: now, now });
}

it('purges are allowed once another node has reported its time, but not if the clocks differ', async () => {
  let aheadMs = 0;
  const clockProblem = startWith(() => Date.now() - aheadMs);
  expect(clockProblem()).toBe('no other node has reported its time yet');
  await expect.poll(clockProblem).toBeNull();
  aheadMs = 3_600_000;
  await expect.poll(clockProblem).toBe('its clock is 1 h ahead of node2');
});
