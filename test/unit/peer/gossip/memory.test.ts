import { describe, expect, it } from 'vitest';
import type { NodeContact } from '../../../../src/cluster/node-gossip.ts';
import { type ClusterView, readApp } from '../../../../src/cluster/view.ts';
import type { Member } from '../../../../src/consul/members.ts';
import type { NodeState } from '../../../../src/gossip/node-state.ts';
import { createLeaseObserver } from '../../../../src/lease/observer.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import type { Fact, FactKind } from '../../../../src/observed/facts.ts';
import { createClusterMemory } from '../../../../src/peer/gossip/memory.ts';

type Facts = { [K in FactKind]?: Fact<K> };

const state = (node: string, facts: Facts): [string, NodeState] => [
  node,
  {
    stamp: { node, incarnation: 1, version: 9, floor: 0, goneAt: 0 },
    entries: Object.entries(facts).map(([kind, fact], index) => ({
      key: ['peer', 'serving', 'load', 'fault'].includes(kind) ? kind : `${kind}/x`,
      version: index + 1,
      value: JSON.stringify(fact),
    })),
  },
];

const member = (name: string, memberState: Member['state'] = 'alive'): Member => ({
  name,
  address: '10.0.0.1',
  state: memberState,
  server: true,
});
const serving = { serving: { generation: 7 } };
const reached: NodeContact = { reached: true, since: 1, failures: 0 };
const lost: NodeContact = { reached: false, since: 1, failures: 2, error: new Error('refused') };

const make = (options: {
  states?: [string, NodeState][];
  members?: Member[] | undefined;
  contacts?: Record<string, NodeContact>;
  answers?: boolean;
  view?: ClusterView;
  /** The offset of each node's clock, in milliseconds. */
  ahead?: Record<string, number>;
}) =>
  createClusterMemory({
    node: 'n1',
    gossip: {
      states: () => new Map(options.states),
      members: () => options.members,
      isConsulReachable: () => options.answers ?? true,
      consulHasLeader: () => true,
      contacts: () => new Map(Object.entries(options.contacts ?? {})),
      toLocalTime: (name, _, at) => at - (options.ahead?.[name] ?? 0),
    },
    view: () => options.view,
    changed: createWatched<void>(undefined),
    signs: createLeaseObserver(() => 0),
    operationOf: () => undefined,
  });

describe('a node', () => {
  const statusOfN2 = (options: Parameters<typeof make>[0]) =>
    make(options)
      .nodes()
      .find(({ name }) => name === 'n2');

  it.each([
    [[], ''],
    [
      ['blog', 'shop'],
      '. It could not send the last writes of blog, shop before the failover, and still has them',
    ],
  ])('reports its fault, and the apps %j whose last state it has not sent', (unsent, suffix) => {
    const fault = { part: 'store', cause: 'the volume store is read-only', unsent };
    const states = [state('n2', { ...serving, fault })];
    expect(statusOfN2({ states, members: [member('n2')], contacts: { n2: reached } })).toMatchObject({
      reachable: false,
      fault: 'store',
      error: `n2 cannot run apps: the volume store is read-only${suffix}`,
    });
  });

  it('is reachable if it responds and has published its state', () => {
    const options = {
      states: [state('n2', serving)],
      members: [member('n1'), member('n2')],
      contacts: { n2: reached },
    };
    expect(statusOfN2(options)).toMatchObject({ reachable: true, error: '', generation: 7 });
  });

  it('that does not respond to this node is reachable if another node reaches it', () => {
    const options = {
      states: [state('n2', serving)],
      members: [member('n2'), member('n3')],
      contacts: { n2: lost, n3: reached },
    };
    expect(statusOfN2(options)).toMatchObject({
      reachable: false,
      error: 'The peer of n2 is unreachable: refused',
      generation: 7,
    });
    const seen = state('n3', { reach: { node: 'n2', reached: true, since: 1 } });
    expect(statusOfN2({ ...options, states: [...options.states, seen] })).toMatchObject({ reachable: true });
    // A report from a node that is itself unreachable is outdated.
    const gone = { ...options, contacts: { n2: lost, n3: lost }, states: [...options.states, seen] };
    expect(statusOfN2(gone)).toMatchObject({ reachable: false });
  });

  it('that Consul lists as failed is unreachable while Consul is available', () => {
    const options = {
      states: [state('n2', serving)],
      members: [member('n2', 'failed')],
      contacts: { n2: reached },
    };
    expect(statusOfN2(options)).toMatchObject({
      reachable: false,
      error: 'n2 is not alive: Consul reports it as "failed"',
    });
    expect(statusOfN2({ ...options, answers: false })).toMatchObject({ reachable: true });
  });

  it('that has published only its address is reported as not having reported its apps', () => {
    const options = {
      states: [state('n2', { peer: { version: '1', address: '' } })],
      members: [member('n2')],
      contacts: { n2: reached },
    };
    expect(statusOfN2(options)).toMatchObject({
      reachable: false,
      version: '1',
      error: 'The peer of n2 has not reported its apps yet',
    });
  });

  it.each([
    [true, false],
    [false, true],
  ])('has an exited container marked as completed: %s if down is %s', (completed, down) => {
    const container = {
      app: 'shop',
      service: 'migrate',
      name: 'c',
      state: 'exited',
      health: '',
      restarts: 0,
      down,
      oneOff: false,
    };
    const options = { states: [state('n2', { ...serving, container })], members: [member('n2')] };
    expect(statusOfN2(options)?.containers).toMatchObject([{ completed }]);
  });

  it('that has left is not listed', () => {
    expect(
      make({ members: [member('n1'), member('n2', 'left')] })
        .nodes()
        .map(({ name }) => name),
    ).toEqual(['n1']);
  });
});

it('throws until Consul has listed the members and the records', () => {
  const memory = make({ members: undefined });
  expect(() => memory.nodes()).toThrow('n1 has not read the list of nodes from Consul yet.');
  expect(() => memory.view()).toThrow('n1 has not read the records from Consul yet.');
});

it('uses the stored members if Consul has listed none since the boot', () => {
  const members = ['n1', 'n2'].map((name) => ({ name, address: '10.0.0.1' }));
  const view = { apps: [], maintenance: new Set<string>(), members };
  const memory = make({ members: undefined, answers: false, view, states: [state('n1', serving)] });
  expect(memory.nodes()).toMatchObject([
    { name: 'n1', reachable: true },
    { name: 'n2', reachable: false, error: 'n2 has not been reached since the peer of n1 started' },
  ]);
});

it("converts volume timestamps to the local clock, using the master's clock for snapshots", () => {
  const volume: Fact<'volume'> = {
    volume: 'db',
    app: 'shop',
    live: true,
    snapshots: 1,
    newest: 'db@x',
    newestAt: 100_000,
    diverged: [],

    replicatedTo: '',
    replicatedAt: 200_000,
    intervalMs: 0,
    replicationError: '',
    clockDoubt: '',
    kept: [],
    subvolumes: [],
    trouble: '',
  };
  const record = JSON.stringify({ repo_url: 'r', branch: 'b', master: 'n2', slave: 'n3', volumes: ['db'] });
  const memory = make({
    states: [state('n2', { ...serving, volume }), state('n3', { ...serving, volume })],
    members: [member('n2'), member('n3')],
    view: { apps: [readApp('shop', record, 1)], maintenance: new Set(), members: [] },
    ahead: { n2: 3_000, n3: 50_000 },
  });
  expect(memory.nodes().map(({ volumes }) => volumes)).toMatchObject([
    [{ newestAt: 97_000, replicatedAt: 197_000 }],
    [{ newestAt: 97_000, replicatedAt: 150_000 }],
  ]);
});
