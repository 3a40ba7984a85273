import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { leasedAppsOf } from '../../../../src/cluster/node-lease.ts';
import { readApp } from '../../../../src/cluster/view.ts';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import {
  type FailoverDeps,
  runAutomaticFailovers,
  watchLeases,
} from '../../../../src/handlers/failover/automatic-failover.ts';
import { createLeaseObserver } from '../../../../src/lease/observer.ts';
import { formatLease } from '../../../../src/lease/value.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { MemoryState } from '../../../support/memory.ts';
import { mutableMemory, watchableKeys } from '../../../support/mutable-memory.ts';
import { createVirtualTime, type VirtualTime } from '../../../support/virtual-time.ts';

const takeover = { after: '10s', max_age: '1h' };
const record = (more: object = {}) =>
  JSON.stringify({
    repo_url: 'https://h/a',
    branch: 'm',
    master: 'node1',
    slave: 'node2',
    volumes: ['a_db'],
    takeover,
    ...more,
  });
const lease = { incarnation: 'x', counter: 1, apps: ['a'], guarded: true };
const member = (name: string, state: 'alive' | 'failed' = 'alive') => ({
  name,
  address: '10.0.0.1',
  server: true,
  state,
});
const nodes = (): NodeStatus[] => [
  { name: 'node1', reachable: false },
  { name: 'node2', reachable: true, volumes: [{ volume: 'a_db', newest: 'a_db@1', newestAt: Date.now() }] },
];
const cluster = (state: 'alive' | 'failed', more: MemoryState = {}): MemoryState => ({
  nodes: nodes(),
  members: [member('node1', state), member('node2')],
  records: { a: record() },
  ...more,
});

let time: VirtualTime;
let stopping: AbortController;
beforeEach(() => {
  time = createVirtualTime();
  stopping = new AbortController();
});
afterEach(() => {
  stopping.abort();
});

/** Starts the slave node2. Its master has renewed the lease twice, and `renew` renews it again. */
async function slave(
  first: MemoryState,
  options: {
    failing?: CoveyError[];
    journal?: string;
    isMachineReachable?: boolean;
    newer?: boolean;
    promise?: string;
    /** No failover finishes. */
    isStuck?: boolean;
    leasedApps?: string[];
  } = {},
) {
  const leased = { ...lease, apps: options.leasedApps ?? lease.apps };
  const keys = watchableKeys();
  const memory = mutableMemory(first);
  const signs = createLeaseObserver(time.now);
  const failovers: string[] = [];
  const logged: string[] = [];
  const deps: FailoverDeps = {
    node: 'node2',
    kv: {
      watch: keys.watch,
      get: async (key) => {
        const leaseValue = formatLease({ ...leased, counter: options.newer ? 3 : 2 });
        const value = {
          'covey/lease/node1': leaseValue,
          'covey/durable/a': options.promise,
          'covey/journal/a': options.journal,
        }[key];
        return value === undefined ? undefined : { key, value, modifyIndex: 1, createIndex: 1 };
      },
    },
    memory: { ...memory, nodes: () => memory.nodes(), lease: signs.leaseOf },
    signs,
    time,
    isMachineReachable: async () => options.isMachineReachable ?? false,
    takeOver: async ({ app, fence }) => {
      failovers.push(
        `${app} from ${fence.holder}, ${fence.incarnation} ${fence.counter} at ${fence.notBefore}`,
      );
      if (options.isStuck) await new Promise(() => undefined);
      const error = options.failing?.shift();
      if (error) throw error;
      memory.becomes(cluster('failed', { records: { a: record({ master: 'node2', slave: null }) } }));
    },
    logger: {
      warn: (_fields: object, text: string) => logged.push(text),
      error: (_fields: object, text: string) => logged.push(text),
    } as never,
  };
  const renew = (counter: number) =>
    keys.put('covey/lease/', { 'covey/lease/node1': formatLease({ ...leased, counter }) });
  const { signal } = stopping;
  void watchLeases(deps, signal);
  void runAutomaticFailovers(deps, signal);
  for (const counter of [1, 2]) {
    renew(counter);
    await time.runTo(time.now() + 1_000);
  }
  return { memory, failovers, logged, renew };
}

describe('a slave', () => {
  it('fails over 16 apps at a time', async () => {
    const apps = Array.from({ length: 18 }, (_, index) => `app${index}`);
    const records = Object.fromEntries(apps.map((app) => [app, record()]));
    const { failovers } = await slave(cluster('failed', { records }), { leasedApps: apps, isStuck: true });
    await time.runTo(time.now() + 30_000);
    expect(failovers).toHaveLength(16);
  });

  it('computes the node reports once per check, for any number of apps', async () => {
    const { memory } = await slave(cluster('alive', { records: { a: record(), b: record(), c: record() } }));
    let calls = 0;
    memory.nodes = () => {
      calls += 1;
      return nodes();
    };
    await time.runTo(time.now() + 1_000);
    expect(calls).toBe(2);
  });

  it('fails over once, after the master has been lost for long enough', async () => {
    const { memory, failovers, logged } = await slave(cluster('alive'));
    memory.becomes(cluster('failed'));
    await time.runTo(time.now() + 4_000);
    expect(failovers).toEqual([]);
    await time.runTo(time.now() + 30_000);
    expect(failovers).toEqual(['a from node1, x 2 at 11000']);
    expect(logged).toEqual(['Failing over the app because its master node1 is lost']);
  });

  it.each([
    ['{"master":"node1","slave":"node2"}', 1],
    ['{"master":"node1","slave":"node3"}', 0],
    ['', 0],
  ])('of an app with durable writes and the promise `%s` fails over %i times', async (promise, count) => {
    const goal = { replica: true, failover: true, durable: { strict: false, paths: [], except: [] } };
    const records = { a: record({ protection_goal: goal }) };
    const { memory, failovers, logged } = await slave(
      cluster('alive', { records }),
      promise ? { promise } : {},
    );
    memory.becomes(cluster('failed', { records }));
    await time.runTo(time.now() + 60_000);
    expect(failovers).toHaveLength(count);
    expect(logged).toEqual([
      expect.stringContaining(count ? 'is lost' : 'may lack some that were confirmed'),
    ]);
  });

  it('does not fail over while the master renews its lease, or after it was alive without renewing', async () => {
    const { memory, failovers, renew } = await slave(cluster('failed'));
    for (let counter = 3; counter < 40; counter++) {
      renew(counter);
      await time.runTo(time.now() + 1_000);
    }
    memory.becomes(cluster('alive'));
    await time.runTo(time.now() + 60_000);
    // A master that stayed alive without renewing its lease may not have stopped the app.
    memory.becomes(cluster('failed'));
    await time.runTo(time.now() + 60_000);
    expect(failovers).toEqual([]);
  });

  it("does not fail over if the master's machine still responds", async () => {
    const { memory, failovers, logged } = await slave(cluster('alive'), { isMachineReachable: true });
    memory.becomes(cluster('failed'));
    await time.runTo(time.now() + 60_000);
    expect(failovers).toEqual([]);
    expect(logged).toEqual([expect.stringContaining('only its peer may have failed')]);
  });

  it("does not fail over if Consul's leader has a newer renewal than this node has seen", async () => {
    const { memory, failovers, logged } = await slave(cluster('alive'), { newer: true });
    memory.becomes(cluster('failed'));
    await time.runTo(time.now() + 30_000);
    expect(failovers).toEqual([]);
    expect(logged).toEqual([]);
  });

  it('logs once why an operator has to decide', async () => {
    const { memory, failovers, logged } = await slave(cluster('alive'));
    memory.becomes(cluster('failed', { nodes: [{ name: 'node2', reachable: true }] }));
    await time.runTo(time.now() + 60_000);
    expect(failovers).toEqual([]);
    expect(logged).toEqual(['Cannot fail over the app: volume a_db has no replica']);
  });

  it('retries while the app is locked, and logs that once', async () => {
    const failing = [
      new CoveyError('locked', 'a is being deployed'),
      new CoveyError('locked', 'a is being deployed'),
    ];
    const { memory, failovers, logged } = await slave(cluster('alive'), { failing });
    memory.becomes(cluster('failed'));
    await time.runTo(time.now() + 40_000);
    expect(failovers).toHaveLength(3);
    expect(logged.filter((text) => text.includes('is being deployed'))).toHaveLength(1);
  });

  it('retries less often after a failure, because each attempt adds to the history', async () => {
    const failing = [new CoveyError('failed', 'no disk'), new CoveyError('failed', 'no disk')];
    const { memory, failovers } = await slave(cluster('alive'), { failing });
    memory.becomes(cluster('failed'));
    await time.runTo(time.now() + 20_000);
    expect(failovers).toHaveLength(1);
    await time.runTo(time.now() + 40_000);
    expect(failovers).toHaveLength(3);
  });

  it('retries three times without a long delay if Consul is unavailable', async () => {
    const failing = Array.from({ length: 9 }, () => new CoveyError('unavailable', 'no leader'));
    const { memory, failovers } = await slave(cluster('alive'), { failing });
    memory.becomes(cluster('failed'));
    await time.runTo(time.now() + 15_000);
    expect(failovers).toHaveLength(4);
  });

  it('fails over if the master was lost while it committed a change of the slave', async () => {
    const step = {
      id: 'commit@node1',
      node: 'node1',
      title: 'commit',
      afterCommit: false,
      action: { kind: 'commit' },
    } as const;
    const entry = newJournalEntry({
      requestId: 'r',
      coordinator: 'node1',
      plan: { operation: 'deploy', steps: [step] },
    });
    const { memory, failovers } = await slave(cluster('alive'), {
      journal: JSON.stringify({ ...entry, begun: [step.id] }),
    });
    memory.becomes(cluster('failed'));
    await time.runTo(time.now() + 10_000);
    expect(failovers).toHaveLength(1);
  });

  const startAction = { kind: 'start', folder: '/f', project: 'a', newVolumes: [] };
  const checkAction = { kind: 'check', name: 'a', record: '' };
  const promoteAction = { kind: 'promote', snapshots: [] };
  it.each([
    ['a deploy that was still preparing', 1, 'deploy', 'node1', checkAction, {}],
    ['a deploy that had started its release on the master', 1, 'deploy', 'node1', startAction, {}],
    ['a move that was preparing on a lost node', 1, 'deploy', 'node3', checkAction, {}],
    [
      'a deploy of services on a lost additional node',
      1,
      'deploy',
      'node3',
      { ...startAction, services: ['web'] },
      {},
    ],
    ['a rename that had started the app under its new name', 0, 'rename', 'node1', startAction, {}],
    [
      'a rollback whose data the replica does not have',
      0,
      'rollback',
      'node1',
      promoteAction,
      { committed: true },
    ],
  ])(
    'after %s, starts %i failovers',
    async (_, count, operation, node, action, more: { committed?: boolean }) => {
      const { committed = false } = more;
      const steps = [{ id: 'step', node, title: 'step', afterCommit: committed, action }];
      const plan = { operation, steps } as unknown as Plan;
      const entry = newJournalEntry({
        requestId: 'r',
        coordinator: 'node1',
        plan,
        draft: { operation, by: 'alice', begun: Date.now() + 60_000 },
      });
      const journal = JSON.stringify({ ...entry, begun: ['step'], committed });
      const { memory, failovers } = await slave(cluster('alive'), { journal });
      memory.becomes(cluster('failed'));
      await time.runTo(time.now() + 30_000);
      expect(failovers).toHaveLength(count);
    },
  );

  it('does not fail over while a lost node may have started the app', async () => {
    const step = {
      id: 'start@node3',
      node: 'node3',
      title: 'start',
      afterCommit: false,
      action: { kind: 'start', folder: '/f', project: 'a', newVolumes: [] },
    };
    const plan = { app: 'a', operation: 'deploy', steps: [step], warnings: [] } as unknown as Plan;
    const entry = newJournalEntry({ requestId: 'r', coordinator: 'node3', plan });
    const journal = JSON.stringify({ ...entry, begun: [step.id] });
    const { memory, failovers, logged } = await slave(cluster('alive'), { journal });
    memory.becomes(cluster('failed'));
    await time.runTo(time.now() + 30_000);
    expect(failovers).toEqual([]);
    expect(logged[0]).toContain('may have left the app running on node3');
    memory.becomes(
      cluster('failed', { members: [member('node1', 'failed'), member('node2'), member('node3')] }),
    );
    await time.runTo(time.now() + 5_000);
    expect(failovers).toHaveLength(1);
  });
});

it("a node's lease covers only its own apps with automatic failover and a slave", () => {
  const apps = [
    readApp('a', record(), 1),
    readApp('of-another', record({ master: 'node2', slave: 'node1' }), 1),
    readApp('without-slave', record({ slave: null }), 1),
    readApp('without-takeover', record({ takeover: null }), 1),
    readApp('unreadable', '{', 1),
  ];
  expect(leasedAppsOf('node1', { apps, maintenance: new Set(), members: [] })).toEqual(['a']);
  expect(leasedAppsOf('node1', undefined)).toBeUndefined();
});
