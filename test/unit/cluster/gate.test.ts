import { expect, it, vi } from 'vitest';
import { formatLastKnown } from '../../../src/app/last-known.ts';
import { createRecordGate, withLastKnownRecords } from '../../../src/cluster/gate.ts';
import type { ViewSources } from '../../../src/cluster/view.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { fakeKv } from '../../support/fake-kv.ts';

const logger = createLogger({ level: 'silent' });
const { signal } = new AbortController();
const record = (revision: number, master: string) =>
  JSON.stringify({ repo_url: 'r', branch: 'b', master, revision });

/** A fake cluster. Calling a node makes it read Consul's current state through its gate. */
function cluster() {
  const kv = fakeKv();
  const read = async (): Promise<ViewSources> => ({
    apps: await kv.list('app/'),
    known: await kv.list('covey/known/'),
    maintenance: [],
    members: [],
  });
  const node = (remembered?: ViewSources) => {
    const gate = createRecordGate({ kv, logger, signal }, remembered);
    return async () => gate(await read());
  };
  return { kv, node };
}

const mastersOf = ({ apps }: ViewSources) =>
  Object.fromEntries(apps.map(({ key, value }) => [key, JSON.parse(value).master]));
const expectPublished = (kv: ReturnType<typeof fakeKv>, count: number) =>
  vi.waitFor(async () => expect(await kv.list('covey/known/')).toHaveLength(count));

it('all nodes use the last known record after a Consul restore, even a node that only saw the older one', async () => {
  const { kv, node } = cluster();
  kv.write('app/shop', record(3, 'n1'));
  const offlineNode = node();
  expect(mastersOf(await offlineNode())).toEqual({ 'app/shop': 'n1' });
  kv.write('app/shop', record(5, 'n2'));
  const onlineNode = node();
  await onlineNode();
  kv.write('app/shop', record(3, 'n1'));
  const seen = await onlineNode();
  expect(mastersOf(seen)).toEqual({ 'app/shop': 'n2' });
  expect(seen.disputes).toMatchObject([{ app: 'shop', inConsul: record(3, 'n1'), index: 3 }]);
  await expectPublished(kv, 1);
  expect(mastersOf(await offlineNode())).toEqual({ 'app/shop': 'n2' });
  expect(mastersOf(await node()())).toEqual({ 'app/shop': 'n2' });
  // Reads for decisions go to Consul, and return the same record.
  expect((await withLastKnownRecords(kv).get('app/shop'))?.value).toBe(record(5, 'n2'));
  // A record that covey writes afterwards takes effect on all nodes.
  await kv.transaction([
    { op: 'set', key: 'app/shop', value: record(6, 'n3') },
    { op: 'delete', key: 'covey/known/shop' },
  ]);
  for (const poll of [offlineNode, onlineNode]) {
    const now = await poll();
    expect([mastersOf(now), now.disputes]).toEqual([{ 'app/shop': 'n3' }, []]);
  }
  expect((await withLastKnownRecords(kv).get('app/shop'))?.value).toBe(record(6, 'n3'));
});

it('keeps all records if they vanish at once, also across a restart, but drops a destroyed app', async () => {
  const { kv, node } = cluster();
  for (const app of ['blog', 'shop', 'wiki']) kv.write(`app/${app}`, record(5, 'n1'));
  const poll = node();
  await poll();
  await kv.transaction([
    { op: 'delete', key: 'app/wiki' },
    { op: 'set', key: 'covey/known/wiki', value: formatLastKnown({ destroyed: 5 }) },
  ]);
  const before = await poll();
  expect(before).toMatchObject({ disputes: [], apps: [{ key: 'app/blog' }, { key: 'app/shop' }] });
  for (const app of ['blog', 'shop']) await kv.remove(`app/${app}`);
  const restarted = node(before);
  for (const each of [poll, restarted]) {
    const now = await each();
    expect(mastersOf(now)).toEqual({ 'app/blog': 'n1', 'app/shop': 'n1' });
    expect(now.disputes).toMatchObject([
      { app: 'blog', inConsul: null },
      { app: 'shop', inConsul: null },
    ]);
  }
  await expectPublished(kv, 3);
  expect((await withLastKnownRecords(kv).list('app/')).map(({ key }) => key)).toEqual([
    'app/blog',
    'app/shop',
  ]);
  // The last app of a cluster can be destroyed like any other.
  for (const app of ['blog', 'shop']) kv.write(`covey/known/${app}`, formatLastKnown({ destroyed: 5 }));
  expect(await poll()).toMatchObject({ apps: [], disputes: [] });
});

it('publishes nothing if the older record comes from a lagging Consul server', async () => {
  const { kv } = cluster();
  kv.write('app/shop', record(3, 'n1'));
  const old = await kv.list('app/');
  kv.write('app/shop', record(5, 'n2'));
  const rest = { known: [], maintenance: [], members: [] };
  const transaction = vi.spyOn(kv, 'transaction');
  const gate = createRecordGate({ kv, logger, signal }, { ...rest, apps: await kv.list('app/') });
  expect(mastersOf(gate({ ...rest, apps: old }))).toEqual({ 'app/shop': 'n2' });
  await vi.waitFor(() => expect(transaction).toHaveBeenCalledOnce());
  expect(await transaction.mock.results[0]?.value).toMatchObject({ ok: false });
  expect(await kv.list('covey/')).toEqual([]);
});

it('retries publishing the last known record after a Consul error', async () => {
  const { kv } = cluster();
  vi.spyOn(kv, 'transaction').mockRejectedValueOnce(new Error('no leader'));
  const apps = [{ key: 'app/shop', value: record(5, 'n1'), modifyIndex: 9 }];
  const rest = { known: [], maintenance: [], members: [] };
  createRecordGate({ kv, logger, signal }, { ...rest, apps }, 1)({ ...rest, apps: [] });
  await expectPublished(kv, 1);
});

it("reads return the newest record, whether Consul's or this node's copy is outdated", async () => {
  const { kv } = cluster();
  kv.write('app/shop', record(5, 'n2'));
  kv.write('app/wiki', record(5, 'n2'));
  const remembered = await kv.list('app/');
  const reading = withLastKnownRecords(kv, () => remembered);
  kv.write('app/shop', record(3, 'n1'));
  expect((await reading.get('app/shop'))?.value).toBe(record(5, 'n2'));
  expect((await withLastKnownRecords(kv).get('app/shop'))?.value).toBe(record(5, 'n2'));
  // A later record takes effect, and so does a destroy.
  await kv.transaction([
    { op: 'set', key: 'app/shop', value: record(6, 'n3') },
    { op: 'delete', key: 'covey/known/shop' },
    { op: 'delete', key: 'app/wiki' },
    { op: 'set', key: 'covey/known/wiki', value: formatLastKnown({ destroyed: 5 }) },
  ]);
  expect((await reading.list('app/')).map(({ value }) => value)).toEqual([record(6, 'n3')]);
  expect(await reading.get('app/wiki')).toBeUndefined();
});

it('flags a view whose conflicts are not published yet, so that the node starts no apps', async () => {
  const { kv, node } = cluster();
  kv.write('app/shop', record(5, 'n1'));
  const poll = node();
  await poll();
  await kv.remove('app/shop');
  expect(await poll()).toMatchObject({ isUntold: true });
  await expectPublished(kv, 1);
  expect(await poll()).toMatchObject({ isUntold: false });
});

/** Returns a node's view after `app/shop` was given this unreadable value and then deleted. */
async function afterDeleting(value: string, otherKeys: string[] = []) {
  const { kv, node } = cluster();
  for (const key of otherKeys) kv.write(key, '{}');
  kv.write('app/shop', value);
  const poll = node();
  expect((await poll()).apps).toHaveLength(1);
  await kv.transaction([{ op: 'delete', key: 'app/shop' }]);
  await poll();
  await expectPublished(kv, 1);
  return poll();
}

it('forgets a deleted key that never was a record', async () => {
  expect(await afterDeleting('not json')).toMatchObject({ apps: [], disputes: [] });
});

it.each([
  ['it is a damaged record', record(5, 'n1').slice(0, -1), []],
  ['the app has releases', 'not json', ['covey/releases/shop']],
])('reports a deleted unreadable key as lost if %s', async (_, value, otherKeys) => {
  expect((await afterDeleting(value, otherKeys)).disputes).toMatchObject([{ app: 'shop', inConsul: null }]);
});
