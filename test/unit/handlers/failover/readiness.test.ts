import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { failoverSituationOf } from '../../../../src/handlers/failover/readiness.ts';
import { createLeaseObserver, type ObservedLease } from '../../../../src/lease/observer.ts';
import { formatLease, leaseKey } from '../../../../src/lease/value.ts';
import { fakeMemory, type MemoryState } from '../../../support/memory.ts';
import { statusFrom } from '../../../support/status.ts';

const takeover = { after: '10s', max_age: '1h' };
const record = (overrides: object = {}) =>
  JSON.stringify({
    repo_url: 'https://h/a',
    branch: 'm',
    master: 'node1',
    slave: 'node2',
    volumes: ['a_db'],
    takeover,
    ...overrides,
  });
const now = Date.now();
const volume = (at: number, overrides: object = {}) => ({
  volume: 'a_db',
  newest: 'a_db@1',
  newestAt: at,
  ...overrides,
});
const container = { app: 'a', service: 'web', name: 'a-web-1', state: 'running', health: '' };
const observedLease: ObservedLease = {
  silentFor: 1_000,
  hasChanged: true,
  seenAfter: 0,
  lease: { incarnation: 'x', counter: 1, apps: ['a'], guarded: true },
};
const node = (name: string, overrides: object = {}) => ({ name, reachable: true, ...overrides });
const ready: MemoryState = {
  nodes: [
    node('node1', { containers: [container] }),
    node('node2', { volumes: [volume(now - 60_000)] }),
    node('node3'),
  ],
  records: { a: record() },
  leases: { node1: observedLease },
};
const notices = async (overrides: MemoryState = {}) =>
  (await statusFrom(fakeMemory({ ...ready, ...overrides }), 'node3')).notices;

it('the status reports a slave without the release only while the slave is reachable', async () => {
  const lacking = [{ app: 'a', error: "Docker's disk is full" }];
  const nodes = (ready.nodes ?? []).map((each) => (each.name === 'node2' ? { ...each, lacking } : each));
  expect(await notices({ nodes })).toEqual([
    "The replica node2 does not have the release of a, so a failover would need git or a registry: Docker's disk is full.",
  ]);
  const slaveUnreachable = nodes.map((each) => ({ ...each, reachable: each.name !== 'node2' }));
  expect(await notices({ nodes: slaveUnreachable })).not.toContainEqual(expect.stringContaining('registry'));
});

describe('the status of a lease that this node has not seen renewed', () => {
  /** Returns the failover problems after the watch has seen the lease with each counter, or no lease for null. */
  async function problemsAfter(counters: (number | null)[]) {
    const observer = createLeaseObserver(() => now);
    for (const counter of counters)
      observer.updateLeases(
        counter === null
          ? []
          : [{ key: leaseKey('node1'), value: formatLease({ ...observedLease.lease, counter }) }],
      );
    const leases = { node1: observer.leaseOf('node1') as ObservedLease };
    const { problems = [] } = await statusFrom(fakeMemory({ ...ready, leases }), 'node3');
    return problems.filter((problem) => problem.includes('fail over'));
  }

  it.each([
    ['is new', [null, 1]],
    ['was deleted with the last app, and is written again', [7, 8, null, 9]],
    ['was restored from a Consul backup', [7, 8, 2]],
  ])('promises no failover if the lease %s, until the next renewal', async (_, counters) => {
    expect(await problemsAfter(counters)).toEqual([
      expect.stringContaining('from node1 to node2: the lease of node1 is new and has not been renewed yet'),
    ]);
    expect(await problemsAfter([...counters, 10])).toEqual([]);
  });

  it('has no problem if only this peer is new', async () => {
    expect(await problemsAfter([7])).toEqual([]);
  });
});

describe('the status', () => {
  it('has no notice if automatic failover is ready or is not enabled', async () => {
    expect(await notices()).toEqual([]);
    expect(await notices({ records: { a: record({ takeover: null }) }, leases: {} })).toEqual([]);
  });

  it.each<[string, MemoryState, string]>([
    [
      'the age of the replica is unknown',
      {
        nodes: [
          node('node1', { containers: [container] }),
          node('node2', { volumes: [volume(now + 3_600_000)] }),
          node('node3'),
        ],
      },
      'a would not fail over automatically from node1 to node2: ' +
        'the age of the replica of volume a_db is unknown: ' +
        'a clock was wrong, or the volume has not been replicated yet',
    ],
    [
      'the app has no replica',
      { records: { a: record({ slave: null }) } },
      'a has automatic failover enabled, but no replica. Deploy the app with `--replica NODE`.',
    ],
    [
      'the replica is too old',
      {
        nodes: [
          node('node1', { containers: [container] }),
          node('node2', { volumes: [volume(now - observedLease.silentFor - 7_200_000)] }),
          node('node3'),
        ],
      },
      'a would not fail over automatically from node1 to node2: the replica of volume a_db is 2 h old, and the limit is 1 h',
    ],
    [
      'an unfinished operation has started the app on a lost node',
      { operations: { a: { unfinished: { startedOn: ['node4'], isRollbackUnsent: false } } } },
      'a would not fail over automatically from node1 to node2: an unfinished operation may have left the app running on node4',
    ],
    [
      'the replica of a stopped app is from before its stop',
      {
        records: {
          a: record({ settings: { whole_mounts: true }, stopped: { by: 'alice', at: now - 30_000 } }),
        },
      },
      'a would not fail over automatically from node1 to node2: the app is stopped, and its replica is from before the stop',
    ],
    [
      'the master has no lease',
      { leases: {} },
      'a would not fail over automatically from node1 to node2: node1 has no lease, so it might not stop the app when it is cut off',
    ],
    [
      'there are only two Consul servers',
      { nodes: ready.nodes?.slice(0, 2) ?? [] },
      'Automatic failover is not possible with 2 Consul servers: losing one leaves no majority. Add a witness. See ' +
        'docs/guides/witness.md.',
    ],
    [
      'the master has failed but its peer was stopped deliberately',
      {
        members: ['node1', 'node2', 'node3'].map((name) => ({
          name,
          address: '',
          server: true,
          state: name === 'node1' ? ('failed' as const) : ('alive' as const),
        })),
        leases: { node1: { ...observedLease, lease: { ...observedLease.lease, guarded: false } } },
      },
      'a will not fail over automatically from node1 to node2: the peer of node1 was stopped deliberately, so the app may still be running there',
    ],
  ])('reports the obstacle to a failover if %s', async (_label, overrides, text) => {
    const reply = await statusFrom(fakeMemory({ ...ready, ...overrides }), 'node3');
    const isBlocked = text.includes('not fail over automatically');
    expect(reply.notices).toEqual(isBlocked ? [] : [expect.stringContaining(text)]);
    if (isBlocked) expect(reply.problems).toContainEqual(expect.stringContaining(text));
  });
});

describe('the age of a replica', () => {
  const ageWith = (nodes: MemoryState['nodes'], silentFor = 0) =>
    failoverSituationOf(
      fakeMemory({ ...ready, nodes: nodes ?? [], leases: { node1: { ...observedLease, silentFor } } }),
      { name: 'a', record: parseRecord('a', record()) },
      now,
    )?.volumes[0]?.age;

  it("is measured at the master's last renewal, however long the failover is delayed", () => {
    const delayMs = 20 * 60_000;
    expect(ageWith([node('node2', { volumes: [volume(now - delayMs - 5_000)] })], delayMs)).toBe(5_000);
    expect(ageWith([node('node2', { volumes: [volume(now - delayMs + 500)] })], delayMs)).toBe(0);
  });

  it('is the time since the master last reported that it was in sync', () => {
    const slave = node('node2', { volumes: [volume(now - 7_200_000)] });
    const sent = (replicatedTo: string) =>
      node('node1', {
        reachable: false,
        volumes: [{ volume: 'a_db', replicatedTo, replicatedAt: now - 5_000 }],
      });
    expect(ageWith([sent('node2'), slave])).toBe(5_000);
    expect(ageWith([sent('node3'), slave])).toBe(7_200_000);
    expect(ageWith([sent('node2'), node('node2')])).toBeNull();
  });

  it.each([
    [1_000, 0],
    [60_000, 'unknown'],
    [3_600_000, 'unknown'],
  ])('dated %i ms in the future is zero within the clock tolerance, and otherwise unknown', (ahead, age) => {
    expect(ageWith([node('node2', { volumes: [volume(now + ahead)] })])).toBe(age);
  });

  it("uses the master's report, not a snapshot name that continues from a wrong clock", () => {
    const sent = { volume: 'a_db', replicatedTo: 'node2', replicatedAt: now - 7_200_000 };
    const slave = node('node2', { volumes: [volume(now - 1_000)] });
    expect(ageWith([node('node1', { volumes: [sent] }), slave])).toBe(7_200_000);
    expect(ageWith([node('node1', { volumes: [{ ...sent, replicatedAt: 0 }] }), slave])).toBe('unknown');
  });
});

it('only other reachable nodes count as reaching the master', () => {
  const reach = [{ node: 'node1', reached: true }];
  const memory = (nodes: MemoryState['nodes']) => fakeMemory({ ...ready, nodes: nodes ?? [] });
  const app = { name: 'a', record: parseRecord('a', record()) };
  const reachedBy = (nodes: MemoryState['nodes']) => failoverSituationOf(memory(nodes), app, now)?.reachedBy;
  expect(reachedBy([node('node1', { reach }), node('node2', { reach }), node('node3')])).toEqual(['node2']);
  expect(reachedBy([node('node3', { reach, reachable: false })])).toEqual([]);
  expect(reachedBy([node('node3', { reach: [{ node: 'node1', reached: false }] })])).toEqual([]);
});
