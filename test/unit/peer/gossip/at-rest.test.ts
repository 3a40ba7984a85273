import { setTimeout as pause } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import type { ConsulMembers } from '../../../../src/consul/members.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { createNodeGossip } from '../../../../src/peer/gossip/gossip.ts';
import type { PeerChannels } from '../../../../src/rpc/channels.ts';

it('a node without changes sends no gossip until the next exchange', async () => {
  const watch: ConsulMembers['watch'] = async function* (signal) {
    yield ['node1', 'node2'].map((name) => ({ name, state: 'alive', address: '10.0.0.1', server: true }));
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
  };
  const call = async () => ({ want: [], deltas: [], timeMs: Date.now() });
  const channels = { to: () => ({ call }), retainOnly: () => undefined } as unknown as PeerChannels;
  let rounds = 0;
  const gossip = createNodeGossip({
    node: 'node1',
    members: { watch },
    channels,
    port: 1,
    round: 600_000,
    changed: createWatched<void>(undefined),
    counter: { countRequest: () => undefined, conversations: () => void rounds++ },
    logger: createLogger({ level: 'silent' }),
  });
  const stopping = new AbortController();
  const running = gossip.run(stopping.signal);
  onTestFinished(async () => {
    stopping.abort();
    await running;
  });
  gossip.publish('load', new Map());
  await expect.poll(() => gossip.contacts().get('node2')?.reached).toBe(true);
  await pause(400); // Lets the initial broadcasts finish.
  const before = rounds;
  await pause(400); // Leaves time for unwanted rounds.
  expect(rounds).toBe(before);
});
