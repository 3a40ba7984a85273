import { expect, it, vi } from 'vitest';
import { formatKnown } from '../../../src/app/known.ts';
import { createGate, withKnown } from '../../../src/cluster/gate.ts';
import type { Sources } from '../../../src/cluster/view.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { plainKv } from '../../support/plain-kv.ts';

const logger = createLogger({ level: 'silent' });
const { signal } = new AbortController();
const record = (revision: number, master: string) =>
  JSON.stringify({ repo_url: 'r', branch: 'b', master, revision });

/** A cluster: each node hears what Consul has whenever it looks. */
function cluster() {
  const kv = plainKv();
  const read = async (): Promise<Sources> => ({
    apps: await kv.list('app/'),
    known: await kv.list('covey/known/'),
    maintenance: [],
    members: [],
  });
  const node = (remembered?: Sources) => {
    const gate = createGate({ kv, logger, signal }, remembered);
    return async () => gate(await read());
  };
  return { kv, node };
}

const mastersOf = ({ apps }: Sources) =>
  Object.fromEntries(apps.map(({ key, value }) => [key, JSON.parse(value).master]));
const told = (kv: ReturnType<typeof plainKv>, count: number) =>
  vi.waitFor(async () => expect(await kv.list('covey/known/')).toHaveLength(count));

it('after an older backup all nodes go by the last known record, also one that only knows the older', async () => {
  const { kv, node } = cluster();
  kv.write('app/shop', record(3, 'n1'));
  const away = node();
  expect(mastersOf(await away())).toEqual({ 'app/shop': 'n1' });
  kv.write('app/shop', record(5, 'n2'));
  const there = node();
  await there();
  kv.write('app/shop', record(3, 'n1'));
  const seen = await there();
  expect(mastersOf(seen)).toEqual({ 'app/shop': 'n2' });
  expect(seen.disputes).toMatchObject([{ app: 'shop', said: record(3, 'n1'), index: 3 }]);
  await told(kv, 1);
  expect(mastersOf(await away())).toEqual({ 'app/shop': 'n2' });
  expect(mastersOf(await node()())).toEqual({ 'app/shop': 'n2' });
  // what decides asks Consul, and hears the same
  expect((await withKnown(kv).get('app/shop'))?.value).toBe(record(5, 'n2'));
  // a record that covey writes then wins everywhere
  await kv.transaction([
    { op: 'set', key: 'app/shop', value: record(6, 'n3') },
    { op: 'delete', key: 'covey/known/shop' },
  ]);
  for (const look of [away, there]) {
    const now = await look();
    expect([mastersOf(now), now.disputes]).toEqual([{ 'app/shop': 'n3' }, []]);
  }
  expect((await withKnown(kv).get('app/shop'))?.value).toBe(record(6, 'n3'));
});

it('keeps all records when they are gone at once, over a restart too, and lets a destroyed app go', async () => {
  const { kv, node } = cluster();
  for (const app of ['blog', 'shop', 'wiki']) kv.write(`app/${app}`, record(5, 'n1'));
  const look = node();
  await look();
  await kv.transaction([
    { op: 'delete', key: 'app/wiki' },
    { op: 'set', key: 'covey/known/wiki', value: formatKnown({ destroyed: 5 }) },
  ]);
  const before = await look();
  expect(before).toMatchObject({ disputes: [], apps: [{ key: 'app/blog' }, { key: 'app/shop' }] });
  for (const app of ['blog', 'shop']) await kv.remove(`app/${app}`);
  const restarted = node(before);
  for (const each of [look, restarted]) {
    const now = await each();
    expect(mastersOf(now)).toEqual({ 'app/blog': 'n1', 'app/shop': 'n1' });
    expect(now.disputes).toMatchObject([
      { app: 'blog', said: null },
      { app: 'shop', said: null },
    ]);
  }
  await told(kv, 3);
  expect((await withKnown(kv).list('app/')).map(({ key }) => key)).toEqual(['app/blog', 'app/shop']);
  // the last app of a cluster goes as any other
  for (const app of ['blog', 'shop']) kv.write(`covey/known/${app}`, formatKnown({ destroyed: 5 }));
  expect(await look()).toMatchObject({ apps: [], disputes: [] });
});

it('tells nothing on the word of a server that lags behind', async () => {
  const { kv } = cluster();
  kv.write('app/shop', record(3, 'n1'));
  const old = await kv.list('app/');
  kv.write('app/shop', record(5, 'n2'));
  const rest = { known: [], maintenance: [], members: [] };
  const asked = vi.spyOn(kv, 'transaction');
  const gate = createGate({ kv, logger, signal }, { ...rest, apps: await kv.list('app/') });
  expect(mastersOf(gate({ ...rest, apps: old }))).toEqual({ 'app/shop': 'n2' });
  await vi.waitFor(() => expect(asked).toHaveBeenCalledOnce());
  expect(await asked.mock.results[0]?.value).toMatchObject({ ok: false });
  expect(await kv.list('covey/')).toEqual([]);
});

it('tells it once Consul takes it', async () => {
  const { kv } = cluster();
  vi.spyOn(kv, 'transaction').mockRejectedValueOnce(new Error('no leader'));
  const apps = [{ key: 'app/shop', value: record(5, 'n1'), modifyIndex: 9 }];
  const rest = { known: [], maintenance: [], members: [] };
  createGate({ kv, logger, signal }, { ...rest, apps }, 1)({ ...rest, apps: [] });
  await told(kv, 1);
});

it('lets nobody decide by an older backup that this node has not heard of yet, nor by its own memory', async () => {
  const { kv } = cluster();
  kv.write('app/shop', record(5, 'n2'));
  kv.write('app/wiki', record(5, 'n2'));
  const remembered = await kv.list('app/');
  const reading = withKnown(kv, () => remembered);
  kv.write('app/shop', record(3, 'n1'));
  expect((await reading.get('app/shop'))?.value).toBe(record(5, 'n2'));
  expect((await withKnown(kv).get('app/shop'))?.value).toBe(record(5, 'n2'));
  // what covey has written since counts, and so does that an app is gone
  await kv.transaction([
    { op: 'set', key: 'app/shop', value: record(6, 'n3') },
    { op: 'delete', key: 'covey/known/shop' },
    { op: 'delete', key: 'app/wiki' },
    { op: 'set', key: 'covey/known/wiki', value: formatKnown({ destroyed: 5 }) },
  ]);
  expect((await reading.list('app/')).map(({ value }) => value)).toEqual([record(6, 'n3')]);
  expect(await reading.get('app/wiki')).toBeUndefined();
});

it('lets an app go that a peer of version 0.1.0 has destroyed, which leaves no mark of it', async () => {
  const { kv, node } = cluster();
  const destroy = { operation: 'destroy', by: 'ann', begun: 6 };
  const history = (begun: number, ...after: object[]) =>
    JSON.stringify({
      operations: [{ ...destroy, begun }, ...after].map((each) => ({
        id: 'r',
        coordinator: 'n1',
        ended: 9,
        outcome: 'done',
        pending: false,
        ...each,
      })),
    });
  const apps = ['blog', 'shop', 'wiki', 'news'];
  for (const app of apps) kv.write(`app/${app}`, record(5, 'n1'));
  const look = node();
  const remembered = (await look()).apps;
  for (const app of apps) await kv.remove(`app/${app}`);
  const journal = {
    operation: 'destroy',
    requestId: 'r',
    coordinator: 'n1',
    steps: [],
    begun: [],
    results: {},
  };
  kv.write(
    'covey/journal/blog',
    JSON.stringify({ ...journal, committed: true, revision: 1, draft: destroy }),
  );
  kv.write('covey/history/shop', history(6));
  // deployed again since, and then Consul has lost it
  kv.write('covey/history/wiki', history(4));
  kv.write('covey/history/news', history(6, { operation: 'deploy', by: 'ann', begun: 7 }));
  // until that is known nothing is started by it
  expect(await node({ apps: remembered, maintenance: [], members: [] })()).toMatchObject({ isUntold: true });
  expect((await withKnown(kv, () => remembered).list('app/')).map(({ key }) => key)).toEqual([
    'app/news',
    'app/wiki',
  ]);
  const now = await look();
  expect([mastersOf(now), now.isUntold]).toEqual([{ 'app/news': 'n1', 'app/wiki': 'n1' }, false]);
  expect((await kv.get('covey/known/blog'))?.value).toBe(formatKnown({ destroyed: 5 }));
});

/** Returns a node's view after `app/shop` was given this unreadable value and then deleted. */
async function afterDeleting(value: string, otherKeys: string[] = []) {
  const { kv, node } = cluster();
  for (const key of otherKeys) kv.write(key, '{}');
  kv.write('app/shop', value);
  const look = node();
  expect((await look()).apps).toHaveLength(1);
  await kv.transaction([{ op: 'delete', key: 'app/shop' }]);
  await look();
  await told(kv, 1);
  return look();
}

it('forgets a deleted key that never was a record', async () => {
  expect(await afterDeleting('not json')).toMatchObject({ apps: [], disputes: [] });
});

it.each([
  ['it is a damaged record', record(5, 'n1').slice(0, -1), []],
  ['the app has releases', 'not json', ['covey/releases/shop']],
])('reports a deleted unreadable key as lost if %s', async (_, value, otherKeys) => {
  expect((await afterDeleting(value, otherKeys)).disputes).toMatchObject([{ app: 'shop', said: null }]);
});
