import { expect, it, test, vi } from 'vitest';
import {
  hasLostMaintenanceChange,
  maintenanceStateOf,
  restoredMaintenanceApps,
} from '../../../src/app/maintenance.ts';
import { createRecordGate, withLastKnownRecords } from '../../../src/cluster/gate.ts';
import type { ViewSources } from '../../../src/cluster/view.ts';
import { setMaintained } from '../../../src/handlers/routes/maintenance.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { fakeKv } from '../../support/fake-kv.ts';

const logger = createLogger({ level: 'silent' });
const { signal } = new AbortController();

/** A fake cluster whose Consul can be backed up and restored. */
function cluster() {
  const kv = fakeKv();
  const readConsul = async () => maintenanceStateOf(await kv.list('maintenance/'));
  const node = (remembered?: ViewSources) => {
    const gate = createRecordGate({ kv, logger, signal }, remembered, 1);
    return async () => gate({ apps: [], members: [], known: [], ...(await readConsul()) });
  };
  const backup = () => {
    const saved = new Map(kv.entries);
    return () => {
      kv.entries.clear();
      for (const [key, entry] of saved) kv.entries.set(key, entry);
    };
  };
  const set = (app: string, on: boolean, by = kv) => setMaintained(by, app, on ? '{}' : undefined, signal);
  return { kv, readConsul, node, backup, set };
}

const keys = (...apps: string[]) => apps.map((app) => `maintenance/${app}`);

test.each([
  ['has a change marker', true],
  ['has no change marker', false],
])('restores the latest maintenance state after a restore from a backup that %s', async (_, isMarked) => {
  const { kv, readConsul, node, backup, set } = cluster();
  if (isMarked) await set('blog', true);
  else kv.write('maintenance/blog', 'by hand');
  const restore = backup();
  await set('blog', false);
  await set('shop', true);
  const poll = node();
  const before = await poll();
  expect(before.maintenance).toEqual(keys('shop'));

  restore();
  // This also applies to a restarted node, and before anything is written back.
  for (const each of [poll, node(before)]) expect((await each()).maintenance).toEqual(keys('shop'));
  await vi.waitFor(async () => expect((await readConsul()).maintenance).toEqual(keys('shop')));
  // A node without a cache gets the same state, including the list of affected apps.
  const now = await node()();
  expect([now.maintenance, restoredMaintenanceApps(now).toSorted()]).toEqual([
    keys('shop'),
    ['blog', 'shop'],
  ]);
  await set('shop', false);
  expect([(await poll()).maintenance, restoredMaintenanceApps(await poll())]).toEqual([[], ['blog']]);
});

it('accepts manual edits, and changes that were made while the node was offline', async () => {
  const { kv, node, set } = cluster();
  await set('shop', true);
  const poll = node();
  const before = await poll();
  await kv.remove('maintenance/shop');
  kv.write('maintenance/blog', '');
  expect((await poll()).maintenance).toEqual(keys('blog'));
  await set('wiki', true);
  expect((await node(before)()).maintenance).toEqual(keys('blog', 'wiki'));
});

it("reads and changes use the latest state even before the node's watch notices a restore", async () => {
  const { kv, readConsul, backup, set } = cluster();
  const restore = backup();
  await set('shop', true);
  const known = await readConsul();
  const reading = withLastKnownRecords(
    kv,
    () => [],
    () => known,
  );
  restore();
  expect(await reading.get('maintenance/shop')).toBeDefined();
  restore();
  await set('blog', true, { ...kv, get: reading.get });
  expect((await readConsul()).maintenance).toEqual(keys('blog', 'shop'));
});

it('writes more keys back than fit into one Consul transaction', async () => {
  const { kv, readConsul, backup } = cluster();
  const apps = Array.from({ length: 100 }, (_, index) => `app${index}`);
  const restore = backup();
  for (const app of apps) kv.write(`maintenance/${app}`, '');
  await setMaintained(kv, 'shop', '{}', signal);
  const known = await readConsul();
  restore();
  const transaction = vi.spyOn(kv, 'transaction');
  await withLastKnownRecords(
    kv,
    () => [],
    () => known,
  ).get('maintenance/shop');
  expect(transaction.mock.calls.map(([ops]) => ops.length)).toEqual([64, 39]);
  expect((await readConsul()).maintenance).toEqual(known.maintenance);
});

it('applies both of two concurrent changes', async () => {
  const { readConsul, set } = cluster();
  await Promise.all([set('shop', true), set('blog', true)]);
  const first = await readConsul();
  expect(first.maintenance).toEqual(keys('blog', 'shop'));
  await set('blog', false);
  expect([
    hasLostMaintenanceChange(first, await readConsul()),
    hasLostMaintenanceChange(await readConsul(), first),
  ]).toEqual([true, false]);
});
