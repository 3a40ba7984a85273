import { expect, it } from 'vitest';
import {
  findLastSafetyCopies,
  waitUntilHistoryIsElsewhere,
} from '../../../../../src/handlers/volumes/history/last-copies.ts';
import { formatSnapshotName } from '../../../../../src/volumes/snapshot-name.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakePeers } from '../../../../support/peers.ts';

const daysAgo = (days: number, label?: string) =>
  formatSnapshotName('shop_db', (Date.now() - days * 86_400_000) * 1000 + 1, label);
const [newest, safety, expired] = [daysAgo(0), daysAgo(500, 'before-rollback'), daysAgo(500)];
const record = { repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2', volumes: ['shop_db'] };

/** n3 is the node that leaves. */
const clusterWith = (snapshotsOn: (node: string) => string[]) =>
  fakeContext({
    kv: {
      get: async () => undefined,
      list: async () => [{ key: 'app/shop', value: JSON.stringify(record), modifyIndex: 1, createIndex: 1 }],
    },
    members: async () => ['n1', 'n2', 'n3'].map((name) => ({ name, address: '', state: 'alive' })),
    timeouts: { observe: 1_000 },
    peer: fakePeers({ Snapshots: async (node) => ({ snapshots: snapshotsOn(node) }) }),
  });
const { signal } = new AbortController();
const wait = (snapshotsOn: (node: string) => string[], stallMs = 0) =>
  waitUntilHistoryIsElsewhere(clusterWith(snapshotsOn), 'n3', signal, { pollMs: 1, stallMs });

it('refuses to let a node leave with the only copy of a retained snapshot', async () => {
  await expect(wait((node) => (node === 'n3' ? [safety] : [newest]))).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining(safety),
    hint: expect.stringContaining('`covey node leave n3 --abandon-snapshots`'),
  });
});

it('lets a node leave with the only copy of an expired snapshot', async () => {
  await expect(wait((node) => (node === 'n3' ? [expired] : [newest]))).resolves.toBeUndefined();
});

it('waits until another node has fetched the snapshot', async () => {
  let queries = 0;
  await wait((node) => (node === 'n3' || (node === 'n1' && ++queries === 3) ? [safety] : [newest]), 60_000);
  expect(queries).toBe(3);
});

it("reports a destroyed app's last state that only the leaving node has", async () => {
  const removed = formatSnapshotName('blog_db', Date.now() * 1000, 'removed');
  const deps = clusterWith((node) => (node === 'n3' ? [expired, safety, removed] : [safety]));
  expect(await findLastSafetyCopies(deps, 'n3', signal)).toEqual([removed]);
});
