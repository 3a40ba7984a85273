import { expect, it } from 'vitest';
import type { GossipEntry, NodeState } from '../../../src/gossip/node-state.ts';
import { createFactPublisher, publishedFactsOf } from '../../../src/observed/node-facts.ts';

const stateOf = (entries: Record<string, string | undefined>): NodeState => ({
  stamp: { node: 'node1', incarnation: 1, version: 9, floor: 0, goneAt: 0 },
  entries: Object.entries(entries).map(
    ([key, value], index): GossipEntry => ({ key, value, version: index + 1 }),
  ),
});

function makePublisher() {
  const entries: Record<string, string | undefined> = {};
  let writes = 0;
  const { publish } = createFactPublisher((key, value) => {
    writes++;
    entries[key] = value;
  });
  return { tell: publish, read: () => publishedFactsOf(stateOf(entries)), writes: () => writes };
}

const container = (name: string, state = 'running') => ({
  app: 'shop',
  service: 'web',
  name,
  state,
  health: '',
  restarts: 0,
  down: false,
  oneOff: false,
});
const byName = <T extends { name: string }>(...facts: T[]) => new Map(facts.map((fact) => [fact.name, fact]));

it('other nodes read the published facts, grouped by kind and sorted by name', () => {
  const { tell, read } = makePublisher();
  tell('peer', new Map([[undefined, { version: '1.2.3', address: '10.0.0.1' }]]));
  tell('serving', new Map([[undefined, { generation: 7 }]]));
  tell('container', byName(container('b'), container('a')));
  tell('lacking', new Map([['shop', { app: 'shop', error: 'node1 is away' }]]));
  tell('reach', new Map([['node2', { node: 'node2', reached: false, since: 5 }]]));
  expect(read()).toEqual({
    peer: { version: '1.2.3', address: '10.0.0.1' },
    serving: { generation: 7 },
    load: undefined,
    containers: [container('a'), container('b')],
    quarantines: [],
    volumes: [],
    findings: [],
    faultyCertificates: [],
    waitingOrders: [],
    sizes: [],
    standby: [],
    writes: [],
    saved: [],
    unchanged: [],
    uses: [],
    pausedApps: [],
    failingSites: [],
    notifier: undefined,
    receipts: [],
    tenants: [],
    lacking: [{ app: 'shop', error: 'node1 is away' }],
    reach: [{ node: 'node2', reached: false, since: 5 }],
  });
});

it('deletes facts that are no longer published, and leaves other kinds unchanged', () => {
  const { tell, read } = makePublisher();
  tell('serving', new Map([[undefined, { generation: 7 }]]));
  tell('container', byName(container('a'), container('b')));
  tell('container', byName(container('b', 'exited')));
  expect(read()).toMatchObject({ serving: { generation: 7 }, containers: [container('b', 'exited')] });
  tell('container', new Map());
  expect(read().containers).toEqual([]);
});

it('truncates long texts and lists, so that an entry stays within its limit', () => {
  const { tell, read } = makePublisher();
  tell('quarantine', new Map([['shop/caddy', { app: 'shop', part: 'caddy', error: 'x'.repeat(20_000) }]]));
  expect(read().quarantines[0]?.error).toHaveLength(1_000);
  expect(read().quarantines[0]?.error).toMatch(/…$/);
  const diverged = Array.from({ length: 100 }, (_, index) => `db@${index}`);
  const volume = {
    volume: 'db',
    app: 'shop',
    live: true,
    snapshots: 1,
    newest: '',
    newestAt: 0,
    diverged,
    kept: diverged,
    replicatedTo: '',
    replicatedAt: 0,
    intervalMs: 0,
    replicationError: '',
    clockDoubt: '',
    subvolumes: diverged,
    trouble: 'x'.repeat(20_000),
  };
  tell('volume', new Map([['db', volume]]));
  expect(read().volumes[0]?.diverged).toHaveLength(20);
  expect(read().volumes[0]?.subvolumes).toHaveLength(4);
  expect(read().volumes[0]?.trouble).toHaveLength(1_000);
  expect(read().volumes[0]?.kept).toEqual(diverged.slice(-20));
});

it('skips facts from another version that it cannot parse', () => {
  const facts = publishedFactsOf(
    stateOf({
      // Flags that an older version omits default to false.
      'container/a': JSON.stringify({
        ...container('a'),
        down: undefined,
        oneOff: undefined,
        colour: 'red',
      }),
      'container/b': JSON.stringify({ name: 'b' }),
      'container/c': '{',
      'container/d': undefined,
      weather: '"rain"',
      serving: JSON.stringify({ generation: 7 }),
    }),
  );
  expect(facts.containers).toEqual([container('a')]);
  expect(facts.serving).toEqual({ generation: 7 });
});

it('parses each state only once', () => {
  const state = stateOf({ serving: JSON.stringify({ generation: 7 }) });
  expect(publishedFactsOf(state)).toBe(publishedFactsOf(state));
});
