import { describe, expect, it } from 'vitest';
import type { NodeSnapshotsReply } from '../../../../src/generated/covey/v1/NodeSnapshotsReply.ts';
import { nodeSnapshotsHandler, snapshotsHandler } from '../../../../src/handlers/volumes/snapshots.ts';
import type { VolumeStore } from '../../../../src/volumes/store.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakePeers } from '../../../support/peers.ts';

const APP = 'shop_master.ddb14';
const OLD = 'shopmasterddb14_db@2026-03-01T09:00:00.000000';
const NEW = 'shopmasterddb14_db@2026-03-01T10:00:00.000000';
const SAFETY = 'shopmasterddb14_db@2026-03-01T11:00:00.000000@+before-restore';
const PARTIAL = 'shopmasterddb14_db@2026-03-01T12:00:00.000000';
const signal = new AbortController().signal;
const call = { signal, caller: { name: 'alice', role: 'operator' as const } };
const record = { repo_url: 'https://h/shop', branch: 'master', master: 'n1', volumes: ['elsewhere'] };

/** Simulates n1 and n2, which send the given replies. n3 has failed, and n4 has left. */
function cluster(replies: Record<string, NodeSnapshotsReply>, records: Record<string, string> = {}) {
  const queries: unknown[] = [];
  const deps = fakeContext({
    members: async () => [
      { name: 'n1', address: '', state: 'alive' },
      { name: 'n2', address: '', state: 'alive' },
      { name: 'n3', address: '', state: 'failed' },
      { name: 'n4', address: '', state: 'left' },
    ],
    kv: {
      list: async () =>
        Object.entries(records).map(([key, value]) => ({ key, value, modifyIndex: 1, createIndex: 1 })),
    },
    peer: fakePeers({
      Snapshots: async (node: string, query: unknown) => {
        queries.push(query);
        const reply = replies[node];
        if (reply === undefined) throw new Error(`${node} hangs`);
        return reply;
      },
    }),
    timeouts: { observe: 1_000 },
  });
  return { queries, list: (app: string, node = '') => snapshotsHandler(deps)({ app, node }, call) };
}

const withRecord = { [`app/${APP}`]: JSON.stringify(record) };

describe('the snapshot list of an app', () => {
  it('has the snapshots of all nodes, oldest first, and marks the newest plain one on each node', async () => {
    const { list, queries } = cluster(
      { n1: { snapshots: [SAFETY, NEW, OLD], unfinished: [PARTIAL] }, n2: { snapshots: [OLD] } },
      withRecord,
    );
    const { snapshots: rows = [], problems } = await list(APP);
    expect(rows.map(({ node, name, kind, newest }) => [node, name, kind, newest])).toEqual([
      ['n1', OLD, 'plain', false],
      ['n2', OLD, 'plain', true],
      ['n1', NEW, 'plain', true],
      ['n1', SAFETY, 'aside', false],
      ['n1', PARTIAL, 'unfinished', false],
    ]);
    expect(rows[3]).toEqual({
      node: 'n1',
      volume: 'shopmasterddb14_db',
      name: SAFETY,
      at: Date.UTC(2026, 2, 1, 11),
      kind: 'aside',
      mark: 'before-restore',
      newest: false,
      periodic: false,
    });
    expect(problems).toEqual(['n3: The node is not alive: Consul reports it as "failed".']);
    expect(queries[0]).toEqual({ project: 'shopmasterddb14', volumes: ['elsewhere'] });
  });

  it('works for a destroyed app and for an app whose record is unreadable', async () => {
    const replies = { n1: { snapshots: [OLD] }, n2: {} };
    expect((await cluster(replies).list(APP, 'n1')).snapshots).toHaveLength(1);
    const damaged = cluster({ n1: {} }, { [`app/${APP}`]: '{' });
    expect(await damaged.list(APP, 'n1')).toEqual({ snapshots: [], problems: [] });
  });

  it('reports a node that does not respond as a problem', async () => {
    const { problems } = await cluster({ n1: {} }, withRecord).list(APP);
    expect(problems).toEqual(['n2: n2 hangs', 'n3: The node is not alive: Consul reports it as "failed".']);
  });

  it('fails with not-found for an unknown app without snapshots, and for an unknown node', async () => {
    await expect(cluster({ n1: {} }).list('none', 'n1')).rejects.toMatchObject({
      code: 'not-found',
      message: 'There is no app none, and no snapshot of its volumes.',
    });
    await expect(cluster({}).list(APP, 'n7')).rejects.toMatchObject({
      code: 'not-found',
      message: 'There is no node n7.',
    });
  });
});

it('a node lists the snapshots of the project and the requested volumes, unfinished ones separately', async () => {
  const all = [
    OLD,
    NEW,
    'shopmasterddb14x_db@2026-03-01T09:00:00.000000',
    'other@2026-03-01T09:00:00.000000',
  ];
  const store = {
    snapshots: async () =>
      all.map((name) => ({ name, volume: name.split('@')[0], subvolume: { readonly: name !== NEW } })),
  } as unknown as VolumeStore;
  const engine = {
    hasImage: async (id: string) => id === 'here',
    pulledAs: async (id: string) => `postgres@${id}`,
  };
  const listLocal = (project: string, volumes: string[] = [], origins = false) =>
    nodeSnapshotsHandler({ store, engine })({ project, volumes, images: ['here', 'gone'], origins }, call);
  expect(await listLocal('shopmasterddb14')).toEqual({
    snapshots: [OLD],
    unfinished: [NEW],
    images: ['here'],
  });
  expect(await listLocal('shopmasterddb14', ['other'])).toMatchObject({ snapshots: [OLD, all[3]] });
  expect(await listLocal('', [], true)).toMatchObject({ pulled: { here: 'postgres@here' } });
  expect(await listLocal('')).toEqual({ snapshots: [], unfinished: [], images: ['here'] });
});
