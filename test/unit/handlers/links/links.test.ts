import { describe, expect, test, vi } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { describeLinksOf, findLinkTarget } from '../../../../src/cluster/links.ts';
import { type ClusterView, recordOf } from '../../../../src/cluster/view.ts';
import { linkRelayName } from '../../../../src/docker/links/relays.ts';
import { linkWarnings } from '../../../../src/engine/operations/link-warnings.ts';
import { restoredLinksOf } from '../../../../src/handlers/backups/restored-app.ts';
import { createClientPauser, pauseRequestsHandler } from '../../../../src/handlers/links/client-pauses.ts';
import { linkCheck } from '../../../../src/handlers/links/link-check.ts';
import { createLostConnectionFinder } from '../../../../src/handlers/links/lost-connections.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { createWatched } from '../../../../src/lib/watched.ts';
import { withPauses } from '../../../../src/proxy/cutover/pauses.ts';
import { fakePeers } from '../../../support/peers.ts';
import { LINK, PG, READER, viewWith } from './support.ts';

const signal = new AbortController().signal;
const APPS = { pg: PG, reader: READER };
const RELAY = linkRelayName('reader', [LINK], LINK.host);
const holdOf = (state: string, from = 'n1', node = 'n3') => ({ node, from, state, operation: 'o' });
const renamedAt = (until: number) => ({ ...PG, former_names: [{ name: 'pg', until }] });

test.each([
  ['the app of that name', { pg: PG }, 'pg'],
  ['a renamed app, and not a new one with its old name', { pg: PG, store: renamedAt(200) }, 'store'],
  ['the first app that gave up the name', { later: renamedAt(300), store: renamedAt(200) }, 'store'],
  ['no app that gave up the name before the link was made', { pg: PG, store: renamedAt(50) }, 'pg'],
  ['no app of another owner', { pg: { ...PG, owner: 'bob' } }, undefined],
])('a link of 0.5.0 that is not migrated yet leads to %s', (_, apps, name) => {
  expect(findLinkTarget(viewWith(apps), LINK)?.name).toBe(name);
});

const ORIGINAL = { ...PG, created_at: 50 };
const NEWER = { ...PG, created_at: 300 };
const restoredFrom = (from: number, until: number) => ({ ...NEWER, continues: [{ from, until }] });

test.each([
  ['its target', 50, { pg: ORIGINAL }, 'pg'],
  ['its renamed target', 50, { pg: NEWER, store: { ...renamedAt(200), created_at: 50 } }, 'store'],
  ['no new app with the name of its destroyed target', 50, { pg: NEWER }, undefined],
  [
    'no new app that has given up that name',
    50,
    { store: { ...renamedAt(400), created_at: 300 } },
    undefined,
  ],
  [
    'no older app that was given that name',
    0,
    { pg: { ...PG, former_names: [{ name: 'other', until: 200 }] } },
    undefined,
  ],
  ['its target from a backup that is older than the link', 50, { pg: restoredFrom(50, 60) }, 'pg'],
  ['no earlier app of that name from its backup', 50, { pg: restoredFrom(10, 20) }, undefined],
  ['no copy of its target', 50, { pg: { ...NEWER, restored_from: 'store' } }, undefined],
  ['its target that has no creation time', 0, { pg: PG }, 'pg'],
  ['its restored target that had no creation time', 0, { pg: restoredFrom(0, 60) }, 'pg'],
  [
    'the app that had the name at its time, if the origin is unknown',
    null,
    { pg: restoredFrom(50, 150) },
    'pg',
  ],
  ['no new app, if the origin is unknown', null, { pg: NEWER }, undefined],
])('a link leads to %s', (_, origin, apps, name) => {
  expect(findLinkTarget(viewWith(apps), { ...LINK, origin })?.name).toBe(name);
});

test('a client that is restored from a backup of 0.5.0 does not reach a new app with the name of its target', () => {
  const record = parseRecord('reader', JSON.stringify(READER));
  const [link] =
    restoredLinksOf({ app: 'reader', backup: { app: 'reader' }, record, records: { readable: [] } }).links ??
    [];
  const targets = [ORIGINAL, NEWER].map((pg) => findLinkTarget(viewWith({ pg }), link)?.name);
  expect(targets).toEqual(['pg', undefined]);
});

const WITH_REUSED_NAME = { pg: NEWER, reader: { ...READER, links: [{ ...LINK, origin: 50 }] } };

test('the API marks a link whose target is gone, and does not list it for the app that has its name', () => {
  const view = viewWith(WITH_REUSED_NAME);
  const [pg, reader] = ['pg', 'reader'].map((name) =>
    describeLinksOf(view, { name, record: recordOf(view, name) }),
  );
  expect([pg, reader]).toEqual([{}, { links: [expect.objectContaining({ isTargetGone: true })] }]);
});

test.each([
  ['a destroy of the target', { app: 'pg', operation: 'destroy' }, 'reader is linked to pg. It loses'],
  [
    'a restore of the target',
    { app: 'pg', operation: 'restore', kind: 'restore' },
    'stores in pg is replaced',
  ],
  [
    'a rollback of the client',
    { app: 'reader', operation: 'rollback', kind: 'restore' },
    'whose data is not in the snapshots of reader',
  ],
  [
    'a deploy without the service',
    { app: 'pg', operation: 'deploy', ct: {} },
    'this release of pg does not have',
  ],
  ['a rollback of the code', { app: 'pg', operation: 'rollback' }, undefined],
  ['a failover', { app: 'pg', operation: 'deploy', purpose: 'failover', kind: 'restore' }, undefined],
  ['a destroy of the client', { app: 'reader', operation: 'destroy' }, undefined],
])('the plan of %s has the warning that applies', (_, { kind = 'start', ct, ...plan }, text) => {
  const view = viewWith(APPS);
  const next = { ...recordOf(view, plan.app), ...(ct && { ct }) };
  const warnings = linkWarnings({ ...plan, steps: [{ action: { kind } }] }, next, view);
  expect(warnings.map(({ message }) => message)).toEqual(text ? [expect.stringContaining(text)] : []);
});

test.each([
  ['a failover', {}, [RELAY]],
  ['a failover that holds requests', { pg: holdOf('open', 'n3') }, [RELAY]],
  ['a move', { pg: holdOf('open') }, []],
])('after %s, only connections to a lost master are closed', (_, holds, relays) => {
  const findRelays = createLostConnectionFinder();
  expect(findRelays(viewWith(APPS))).toEqual([]);
  const moved = viewWith({ ...APPS, pg: { ...PG, master: 'n3' } }, holds);
  expect([findRelays(moved), findRelays(moved)]).toEqual([relays, []]);
});

describe('the check of links', () => {
  const running = (name: string, project = '', networks = { own: '127.0.0.9' }) => ({
    name,
    project,
    state: 'running',
    networks,
  });
  const client = running('reader-web-1', 'reader');

  test.each([
    ['a working link', 'n2', APPS, [client, running(RELAY)], undefined],
    ['a stopped client', 'n2', APPS, [], undefined],
    ['a missing relay', 'n2', APPS, [client], 'relay is not running'],
    ['a destroyed target', 'n2', { reader: READER }, [], 'no longer exists'],
    ['a destroyed target whose name is reused', 'n2', WITH_REUSED_NAME, [], 'no longer exists'],
    ['a destroyed target on an uninvolved node', 'n3', { reader: READER }, [], undefined],
    ['a removed service', 'n2', { ...APPS, pg: { ...PG, ct: {} } }, [], 'has no service db'],
    ['a service on the host network', 'n1', APPS, [running('pg-db-1', 'pg', {})], 'no network address'],
  ])('reports the right cause for %s', async (_, node, apps, containers, cause) => {
    const finding = await linkCheck({ node, view: () => viewWith(apps), containers: () => containers }).run(
      signal,
    );
    const expected = { app: 'reader', reason: 'link-broken', found: expect.stringContaining(cause ?? '') };
    expect(finding.apps ?? []).toMatchObject(cause ? [expected] : []);
  });
});

describe('the pause of a client', () => {
  function startHandler({ pauseMs = 60_000, drain = async () => undefined } = {}) {
    // The hold of an earlier operation is still in Consul.
    const view = createWatched<ClusterView | undefined>(viewWith(APPS, { pg: holdOf('open') }));
    const states: unknown[] = [];
    const stopping = new AbortController();
    const handler = pauseRequestsHandler({
      node: 'n2',
      view,
      pause: async (_, state) => void states.push(state),
      drain,
      holds: true,
      logger: createLogger({ level: 'silent' }),
      signal: stopping.signal,
      times: { pauseMs, lingerMs: 1 },
    });
    return { view, states, pause: (app = 'reader') => handler({ app, target: 'pg' }, { signal }) };
  }
  const ENDED = ['held', 'open', undefined];

  test("lasts until the target's next hold has finished", async () => {
    const { view, states, pause } = startHandler();
    await pause();
    view.set(viewWith(APPS, { pg: holdOf('held') }, 2));
    await new Promise(setImmediate);
    expect(states).toEqual(['held']);
    view.set(viewWith(APPS, { pg: holdOf('open') }, 3));
    await vi.waitFor(() => expect(states).toEqual(ENDED));
  });

  test('ends at its time limit, also if the drain has failed', async () => {
    const { states, pause } = startHandler({ pauseMs: 1, drain: () => Promise.reject(new Error('gone')) });
    await expect(pause()).rejects.toThrow('gone');
    await vi.waitFor(() => expect(states).toEqual(ENDED));
  });

  test('does not start for an app on another node', async () => {
    const { states, pause } = startHandler();
    await pause('pg');
    expect(states).toEqual([]);
  });

  test("does not fail the target's operation if the client's node is down", async () => {
    const peer = fakePeers({
      PauseRequests: () => Promise.reject(new CoveyError('unavailable', 'n2 is down.')),
    });
    const reports: string[] = [];
    const pauseClients = createClientPauser({ peer, memory: { view: () => viewWith(APPS) } });
    await pauseClients('pg', { signal, report: (text) => reports.push(text) });
    expect(reports).toEqual([expect.stringContaining('reader: n2 is down')]);
  });

  test.each([
    ['no hold', {}, { node: 'n2', state: 'held' }],
    ['a finished hold', { reader: holdOf('open', 'n2', 'n2') }, { node: 'n2', state: 'held' }],
    ['the hold of a move', { reader: holdOf('preparing', 'n2') }, { node: 'n3', state: 'preparing' }],
  ])('yields only to a running operation, with %s', (_, holds, expected) => {
    const view = withPauses(viewWith(APPS, holds), new Map([['reader', 'held']]), 'n2');
    expect(view.holds?.get('reader')).toMatchObject(expected);
  });
});
