import { describe, expect, it } from 'vitest';
import {
  APP_PREFIX,
  MAINTENANCE_PREFIX,
  OPERATIONS_PREFIX,
  RELEASES_PREFIX,
} from '../../../../src/app/keys.ts';
import { readApps } from '../../../../src/cluster/view.ts';
import type { NodeStatus } from '../../../../src/generated/covey/v1/NodeStatus.ts';
import { appHandler } from '../../../../src/handlers/status/apps.ts';
import { createProblemTimes } from '../../../../src/handlers/status/problem-times.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeMemory } from '../../../support/memory.ts';
import { fakePeers } from '../../../support/peers.ts';
import { identities } from '../../../support/status.ts';

const NAME = 'shop_master.ddb14';
const VOLUME = 'shopmasterddb14_data';
const record = {
  repo_url: 'https://h/shop',
  branch: 'master',
  master: 'n1',
  slave: 'n2',
  deploy_id: 'id-1',
  deploy_date: '2026-03-01T090000.000000',
  volumes: [VOLUME],
};
const entry = (key: string, value: unknown, session?: string) => ({
  key,
  value: typeof value === 'string' ? value : JSON.stringify(value),
  modifyIndex: 7,
  createIndex: 1,
  ...(session !== undefined && { session }),
});
const web = { app: NAME, service: 'web', name: 'web-1', state: 'running', health: '' };
const volume = { app: NAME, volume: VOLUME, live: true, replicatedTo: 'n2', replicatedAt: Date.now() };
const n1: NodeStatus = { name: 'n1', reachable: true, containers: [web], volumes: [volume] };
const n2: NodeStatus = { name: 'n2', reachable: true };
const finishedDeploy = {
  id: 'id-1',
  operation: 'deploy',
  by: 'alice',
  coordinator: 'n2',
  begun: 1,
  ended: 2,
  outcome: 'done',
  pending: false,
};

interface Scenario {
  entries?: ReturnType<typeof entry>[];
  nodes?: NodeStatus[];
  snapshots?: () => Promise<object>;
  outdated?: () => Promise<object[]>;
}

/** Calls App on a simulated peer. */
async function callApp(scenario: Scenario, name = NAME) {
  const { entries = [], nodes = [n1, n2] } = scenario;
  const { snapshots = async () => ({}), outdated = async () => [] } = scenario;
  const all = [
    entry(`app/${NAME}`, record),
    entry('app/blog_master.c83c5', { ...record, volumes: [] }),
    ...entries,
  ];
  // The last entry for a key takes precedence.
  const find = (key: string) => all.findLast((each) => each.key === key);
  const records = [...new Map(all.map((each) => [each.key, each])).values()];
  const view = {
    apps: readApps(records.filter(({ key }) => key.startsWith(APP_PREFIX))),
    maintenance: new Set(
      records
        .filter(({ key }) => key.startsWith(MAINTENANCE_PREFIX))
        .map(({ key }) => key.slice(MAINTENANCE_PREFIX.length)),
    ),
    members: [],
  };
  const deps = fakeContext({
    kv: { get: async (key: string) => find(key) },
    memory: { ...fakeMemory({ nodes }), view: () => view },
    peer: fakePeers({
      Snapshots: snapshots,
      Outdated: async () => ({ images: await outdated() }),
    }),
    problemTimes: createProblemTimes(),
    timeouts: { observe: 1_000 },
  });
  const { signal } = new AbortController();
  return await appHandler(deps)({ app: name }, { signal, caller: { name: 'alice', role: 'operator' } });
}

describe('the App call', () => {
  it('returns all details of the app and nothing about other apps', async () => {
    const other = { ...web, app: 'blog_master.c83c5', state: 'dead' };
    const quarantine = { app: 'blog_master.c83c5', part: 'caddy', error: `clashes with ${NAME}` };
    const reply = await callApp({
      nodes: [{ ...n1, containers: [web, other], quarantines: [quarantine] }, n2],
      entries: [
        entry(`maintenance/${NAME}`, ''),
        entry(`${OPERATIONS_PREFIX}${NAME}`, {
          operations: [{ ...finishedDeploy, id: 'old' }, finishedDeploy],
        }),
        entry(`${RELEASES_PREFIX}${NAME}`, {
          releases: [{ record: { ...record, commit: 'c1' }, images: { node: 'n1', ids: {} }, ended: null }],
        }),
      ],
    });
    expect(reply).toMatchObject({
      app: { name: NAME, master: 'n1', maintenance: true, generation: 7, error: '' },
      nodes: [
        { name: 'n1', role: 'master', reachable: true },
        { name: 'n2', role: 'slave', reachable: true },
      ],
      containers: [{ node: 'n1', ...web }],
      volumes: [{ volume: VOLUME, master: 'n1', slave: 'n2' }],
      releases: [{ deployId: 'id-1', commit: 'c1', endedAt: 0 }],
      releasesKnown: true,
      quarantines: [],
      lock: null,
      lastOperation: { app: NAME, id: 'id-1', by: 'alice', outcome: 'done' },
      problems: [],
    });
  });

  it('reports quarantines, a stopped app, unreachable nodes and unreadable data as problems', async () => {
    const unreachable = { ...n2, reachable: false };
    const reply = await callApp({
      nodes: [
        { ...n1, containers: [], quarantines: [{ app: NAME, part: 'caddy', error: 'no' }] },
        unreachable,
      ],
      snapshots: () => Promise.reject(new CoveyError('timeout', 'too slow')),
      entries: [entry(`${OPERATIONS_PREFIX}${NAME}`, '{')],
    });
    expect(reply).toMatchObject({
      quarantines: [{ node: 'n1', part: 'caddy', error: 'no' }],
      releasesKnown: false,
      lastOperation: null,
    });
    expect(identities(reply.details)).toEqual([
      `proxy-config-rejected ${NAME} n1 caddy`,
      `app-not-running ${NAME} n1`,
      `slave-unreachable ${NAME} n2`,
      `releases-unknown ${NAME}`,
      `history-unknown ${NAME}`,
    ]);
    expect(reply.problems).toHaveLength(5);
    expect(reply.problems?.[3]).toBe(`Cannot read the releases of ${NAME}: n1: too slow.`);
  });

  it('reports a dead master once, and not also as unreachable', async () => {
    const { details } = await callApp({ nodes: [n2] });
    expect(identities(details?.filter(({ node }) => node === 'n1'))).toEqual([`master-down ${NAME} n1`]);
  });

  it('lists outdated images, and adds no problem if the master does not respond to that query', async () => {
    const image = { app: NAME, service: 'db', image: 'postgres:17', outdated: true };
    const reply = await callApp({ outdated: async () => [image, { ...image, outdated: false }] });
    expect(reply.outdated).toEqual([image]);
    const unreachable = await callApp({
      outdated: () => Promise.reject(new CoveyError('timeout', 'too slow')),
    });
    expect([unreachable.outdated, unreachable.problems]).toEqual([[], reply.problems]);
  });

  it('reports a late replica and unreadable releases', async () => {
    const late = { ...volume, replicatedAt: Date.now() - 3 * 3_600_000 - 60_000 };
    const reply = await callApp({
      nodes: [{ ...n1, volumes: [late] }, n2],
      entries: [entry(`${RELEASES_PREFIX}${NAME}`, '{')],
    });
    expect(reply).toMatchObject({
      releases: [],
      details: [
        { reason: 'replica-late', volume: VOLUME, message: expect.stringContaining('3 h old') },
        { reason: 'releases-unknown', message: expect.stringContaining(`${RELEASES_PREFIX}${NAME}`) },
      ],
    });
  });

  it("returns who holds the app's lock and since when", async () => {
    const since = '2026-03-01T10:00:00.000Z';
    const holder = { node: 'n2', operation: 'deploy', requestId: 'r', since, by: 'bob' };
    const lock = (value: unknown, session?: string) =>
      callApp({ entries: [entry(`lock/app/${NAME}`, value, session)] });
    expect(await lock(holder, 's')).toMatchObject({
      lock: { node: 'n2', operation: 'deploy', requestId: 'r', since: Date.parse(since), by: 'bob' },
    });
    expect((await lock({ ...holder, by: undefined }, 's')).lock).toMatchObject({ node: 'n2', by: '' });
    expect((await lock('by hand', 's')).lock).toEqual({});
    expect((await lock(holder)).lock).toBeNull();
  });

  it('returns the error and the containers of an app whose record is unreadable', async () => {
    const reply = await callApp({ entries: [entry(`app/${NAME}`, '{')] });
    const error = expect.stringContaining(`The record app/${NAME} is not valid JSON`);
    expect(reply).toMatchObject({
      app: { name: NAME, error },
      nodes: [],
      volumes: [],
      releases: [],
      releasesKnown: false,
      containers: [{ node: 'n1', name: 'web-1' }],
      problems: [error],
    });
  });

  it('fails with not-found for an unknown app', async () => {
    await expect(callApp({}, 'nope')).rejects.toMatchObject({
      code: 'not-found',
      message: 'There is no app nope.',
    });
  });

  it("returns the owner and the resource totals of a tenant's app", async () => {
    const takes = { cpus: 1.5, memory: 1024 };
    const theirs = await callApp({ entries: [entry(`app/${NAME}`, { ...record, owner: 'agency', takes })] });
    expect(theirs.app).toMatchObject({ owner: 'agency', cpus: 1.5, memoryBytes: 1024 });
    expect((await callApp({})).app).toMatchObject({ owner: '', cpus: 0, memoryBytes: 0 });
  });
});
