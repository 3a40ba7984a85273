import { expect, it } from 'vitest';
import { type AppRecord, parseRecord } from '../../../../src/app/record.ts';
import { queryRetention, retentionHandler } from '../../../../src/handlers/volumes/retention.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { Purger } from '../../../../src/volumes/purge.ts';
import type { TestContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const signal = new AbortController().signal;
const call = { signal, caller: { name: 'alice', role: 'operator' as const } };
const pattern = '1h:1d:1w:4w:1y';

const record = (overrides: Partial<AppRecord> = {}): AppRecord => ({
  ...parseRecord('x', JSON.stringify({ repo_url: 'r', branch: 'b', master: 'node1', slave: 'node2' })),
  volumes: ['db'],
  ...overrides,
});
const app = (name: string, overrides: Partial<AppRecord> = {}) => ({
  name,
  index: 1,
  record: record(overrides),
});

it('a node reports what a purge would remove from the volumes that the records assign to it', async () => {
  const calls: unknown[] = [];
  const plan: Purger['plan'] = async (order) => {
    calls.push(order);
    return { snapshots: 3, remove: ['db@1'], held: order.partner === null ? null : 'wait' };
  };
  const apps = [
    app('shop'),
    app('wiki', { volumes: ['pages'], slave: null, schedules: [{ volume: 'pages', retention: '5m:1h' }] }),
    app('far', { master: 'node3' }),
    { name: 'broken', index: 1, error: 'bad' },
  ];
  const view = () => ({ apps, maintenance: new Set<string>(), members: [] });
  const kv = {
    get: async (key: string) =>
      key === 'covey/releases/wiki' ? { key, value: '{', modifyIndex: 1, createIndex: 1 } : undefined,
  };
  const handler = retentionHandler({ node: 'node1', view, purger: { plan }, kv });
  const expected = { node: 'node1', snapshots: 3, remove: ['db@1'] };
  const wiki = { ...expected, app: 'wiki', volume: 'pages', pattern: '5m:1h', held: '' };
  expect((await handler({ app: '' }, call)).retention).toEqual([
    { ...expected, app: 'shop', volume: 'db', pattern, held: 'wait' },
    wiki,
  ]);
  expect(calls[0]).toMatchObject({ volume: 'db', releases: [] });
  expect(calls[1]).toEqual({ volume: 'pages', ages: [300_000, 3_600_000], partner: null, releases: null });
  expect((await handler({ app: 'wiki' }, call)).retention).toEqual([wiki]);
});

it('queries the master and the slave, and reports an unreachable node in its row', async () => {
  const calls: [string, string][] = [];
  const deps = {
    timeouts: { examine: 1_000 },
    peer: fakePeers({
      Retention: async (node, { app: name = '' }) => {
        calls.push([node, name]);
        if (node === 'node2') throw new CoveyError('unavailable', 'node2 is away');
        return {
          retention: [{ app: 'shop', volume: 'db', node, pattern, snapshots: 1, remove: [], held: '' }],
        };
      },
    }),
  } as unknown as Pick<TestContext, 'peer' | 'timeouts'>;
  expect(await queryRetention(deps, [app('shop')], 'shop', signal)).toEqual([
    { app: 'shop', volume: 'db', node: 'node1', pattern, snapshots: 1, remove: [], held: '' },
    {
      app: 'shop',
      volume: 'db',
      node: 'node2',
      pattern,
      held: 'the node could not be queried: node2 is away',
    },
  ]);
  expect(calls).toEqual([
    ['node1', 'shop'],
    ['node2', 'shop'],
  ]);
});

it('also queries every node that has a per-node volume', async () => {
  const peer = fakePeers({
    Retention: async (node) => ({ retention: [{ app: 'shop', volume: 'db', node }] }),
  });
  const deps = { timeouts: { examine: 1_000 }, peer } as unknown as Pick<TestContext, 'peer' | 'timeouts'>;
  const balanced = { nodes: ['node1', 'node3'], services: ['db'], hosts: [], volumes: ['db'] };
  const shop = app('shop', { slave: null, volumes: [], balanced, schedules: [{ volume: 'db' }] });
  expect((await queryRetention(deps, [shop], '', signal)).map(({ node }) => node)).toEqual(balanced.nodes);
});
