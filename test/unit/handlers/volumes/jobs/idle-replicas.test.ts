import { expect, it } from 'vitest';
import { newestSnapshotOn } from '../../../../../src/handlers/volumes/jobs/idle-replicas.ts';

const fact = {
  volume: 'db',
  app: 'shop',
  live: false,
  snapshots: 1,
  newest: 'db@1',
  newestAt: 1,
  kept: [],
  diverged: [],
  replicatedTo: '',
  replicatedAt: 0,
  intervalMs: 0,
  replicationError: '',
  clockDoubt: '',
  subvolumes: [],
  trouble: '',
};

it.each([
  ['uses the report of a reachable replica', 'alive', 0, 'db@1'],
  ['ignores the report after one failed gossip exchange', 'alive', 1, undefined],
  ['ignores the report if Consul lists the replica as failed', 'failed', 0, undefined],
])('the idle check %s', (_, state, failures, expected) => {
  const gossip = {
    states: () => new Map([['node2', { entries: [{ key: 'volume/db', value: JSON.stringify(fact) }] }]]),
    members: () => [{ name: 'node2', state }],
    contacts: () => new Map([['node2', { reached: true, since: 0, failures }]]),
  } as unknown as Parameters<typeof newestSnapshotOn>[0];
  expect(newestSnapshotOn(gossip, 'node2', 'db')).toBe(expected);
});
