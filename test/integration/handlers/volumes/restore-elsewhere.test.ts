import { beforeEach, expect, it } from 'vitest';
import { assertSnapshotName } from '../../../../src/volumes/snapshot-name.ts';
import { store } from '../../../support/store-fixture.ts';
import { cluster, DB, read, useCluster, write } from './restore-cluster.ts';

useCluster();

let [first, second] = ['', ''];
beforeEach(async () => {
  await store.create(DB);
  await write('first');
  first = await store.snapshot(DB);
  await write('second');
  second = await store.snapshot(DB);
  await write('live');
});

const timeAfter = (name: string) => new Date((assertSnapshotName(name).at ?? 0) / 1000 + 1).toISOString();

it.each([
  ['--snapshot', () => ({ snapshots: [first] })],
  ['--at', () => ({ at: timeAfter(first) })],
])('restore %s fetches a snapshot that only another node has, before the app stops', async (_, request) => {
  const app = cluster();
  app.elsewhere.push(first);
  await app.restore(request());
  expect(await read()).toBe('first+started');
  expect(app.sent[0]).toBe(`${first} to n1`);
  expect(app.did.indexOf('send-source@n2')).toBeLessThan(app.did.indexOf('stop@n1'));
});

it("restore --at prefers a closer snapshot on another node to the master's older one", async () => {
  const app = cluster();
  app.elsewhere.push(second);
  await app.restore({ at: timeAfter(second) });
  expect(await read()).toBe('second+started');
});

it('restore without a time ignores a later snapshot on another node, which may have diverged', async () => {
  const app = cluster();
  app.elsewhere.push(second);
  await app.restore();
  expect(await read()).toBe('first+started');
});

it('restore without a time uses another node if the master has no snapshot', async () => {
  const app = cluster();
  app.elsewhere.push(first, second);
  await app.restore();
  expect(await read()).toBe('second+started');
});

it('restore --to does not leave a fetched snapshot as the newest one on the master', async () => {
  const app = cluster();
  app.elsewhere.push(second);
  await app.restore({ snapshots: [second], to: 'rescue' });
  expect([await read('rescue'), (await store.newest(DB))?.name]).toEqual(['second', first]);
});

it('an undone restore does not leave a fetched snapshot as the newest one on the master', async () => {
  const app = cluster({ fails: 'health@n1' });
  app.elsewhere.push(second);
  await expect(app.restore({ snapshots: [second] })).rejects.toMatchObject({ code: 'failed' });
  expect((await store.newest(DB))?.name).toBe(first);
});

it('names a node that is down if no live node has the snapshot', async () => {
  const app = cluster({ slave: 'failed' });
  app.elsewhere.push(first);
  await expect(app.restore({ snapshots: [first] })).rejects.toMatchObject({
    code: 'not-found',
    hint: expect.stringContaining('n2'),
  });
});

it('warns that a node that is down may have a snapshot closer to the requested time', async () => {
  const progress = await cluster({ slave: 'failed' }).restore({ at: timeAfter(second), planOnly: true });
  expect(progress.flatMap(({ plan }) => plan?.warningDetails ?? [])).toContainEqual(
    expect.objectContaining({ reason: 'node-not-checked', node: 'n2' }),
  );
});
