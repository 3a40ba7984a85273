import { expect, it, test, vi } from 'vitest';
import { isForgotten, keptIn, maintainedOf } from '../../../src/app/maintained.ts';
import { createGate, withKnown } from '../../../src/cluster/gate.ts';
import type { Sources } from '../../../src/cluster/view.ts';
import { setMaintained } from '../../../src/handlers/apps/maintenance.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { plainKv } from '../../support/plain-kv.ts';

const logger = createLogger({ level: 'silent' });
const { signal } = new AbortController();

/** A cluster with a Consul that can be set back. */
function cluster() {
  const kv = plainKv();
  const said = async () => maintainedOf(await kv.list('maintenance/'));
  const node = (remembered?: Sources) => {
    const gate = createGate({ kv, logger, signal }, remembered, 1);
    return async () => gate({ apps: [], members: [], known: [], ...(await said()) });
  };
  const backup = () => {
    const then = new Map(kv.entries);
    return () => {
      kv.entries.clear();
      for (const [key, entry] of then) kv.entries.set(key, entry);
    };
  };
  const set = (app: string, on: boolean, by = kv) => setMaintained(by, app, on ? '{}' : undefined, signal);
  return { kv, said, node, backup, set };
}

const keys = (...apps: string[]) => apps.map((app) => `maintenance/${app}`);

test.each([
  ['had covey change some before', true],
  ['had covey change none before', false],
])('after an older backup, which %s, maintenance is as it was last', async (_, isMarked) => {
  const { kv, said, node, backup, set } = cluster();
  if (isMarked) await set('blog', true);
  else kv.write('maintenance/blog', 'by hand');
  const restore = backup();
  await set('blog', false);
  await set('shop', true);
  const look = node();
  const before = await look();
  expect(before.maintenance).toEqual(keys('shop'));

  restore();
  // Also on a node that was started anew, and before anything is written.
  for (const each of [look, node(before)]) expect((await each()).maintenance).toEqual(keys('shop'));
  await vi.waitFor(async () => expect((await said()).maintenance).toEqual(keys('shop')));
  // Who knows nothing of it goes by the same, and all tell which apps it was about.
  const now = await node()();
  expect([now.maintenance, keptIn(now).toSorted()]).toEqual([keys('shop'), ['blog', 'shop']]);
  await set('shop', false);
  expect([(await look()).maintenance, keptIn(await look())]).toEqual([[], ['blog']]);
});

it('goes by what people do by hand, and by what others have changed while it was away', async () => {
  const { kv, node, set } = cluster();
  await set('shop', true);
  const look = node();
  const before = await look();
  await kv.remove('maintenance/shop');
  kv.write('maintenance/blog', '');
  expect((await look()).maintenance).toEqual(keys('blog'));
  await set('wiki', true);
  expect((await node(before)()).maintenance).toEqual(keys('blog', 'wiki'));
});

it('lets nobody change or decide anything by an older backup that this node has not heard of yet', async () => {
  const { kv, said, backup, set } = cluster();
  const restore = backup();
  await set('shop', true);
  const known = await said();
  const reading = withKnown(
    kv,
    () => [],
    () => known,
  );
  restore();
  expect(await reading.get('maintenance/shop')).toBeDefined();
  restore();
  await set('blog', true, { ...kv, get: reading.get });
  expect((await said()).maintenance).toEqual(keys('blog', 'shop'));
});

it('writes more back than a transaction of Consul takes', async () => {
  const { kv, said, backup } = cluster();
  const apps = Array.from({ length: 100 }, (_, index) => `app${index}`);
  const restore = backup();
  for (const app of apps) kv.write(`maintenance/${app}`, '');
  await setMaintained(kv, 'shop', '{}', signal);
  const known = await said();
  restore();
  const transaction = vi.spyOn(kv, 'transaction');
  await withKnown(
    kv,
    () => [],
    () => known,
  ).get('maintenance/shop');
  expect(transaction.mock.calls.map(([ops]) => ops.length)).toEqual([64, 39]);
  expect((await said()).maintenance).toEqual(known.maintenance);
});

it('loses no change of two that come at a time', async () => {
  const { said, set } = cluster();
  await Promise.all([set('shop', true), set('blog', true)]);
  const first = await said();
  expect(first.maintenance).toEqual(keys('blog', 'shop'));
  await set('blog', false);
  expect([isForgotten(first, await said()), isForgotten(await said(), first)]).toEqual([true, false]);
});
