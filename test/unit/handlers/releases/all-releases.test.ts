import { expect, test } from 'vitest';
import { parseRecord } from '../../../../src/app/record.ts';
import { formatReleases } from '../../../../src/app/releases.ts';
import { releasesHandler } from '../../../../src/handlers/releases/releases.ts';
import { fakeContext } from '../../../support/context.ts';

test('lists the releases of all apps without querying a node, even if one list is unreadable', async () => {
  const text = JSON.stringify({
    repo_url: 'r',
    branch: 'b',
    master: 'n1',
    deploy_id: 'id',
    commit: 'c0ffee',
  });
  const images = { node: 'n1', ids: {} };
  const past = { record: parseRecord('shop', text), images, ended: { at: 5, snapshots: {} } };
  const stored = { blog: formatReleases([{ ...past, ended: null }]), odd: '{', shop: formatReleases([past]) };
  const entries = Object.entries(stored).map(([app, value]) => ({ key: `covey/releases/${app}`, value }));
  const deps = fakeContext({ kv: { list: async () => entries } });
  const { signal } = new AbortController();
  const reply = await releasesHandler(deps)(
    { app: '' },
    { signal, caller: { name: 'alice', role: 'operator' } },
  );
  expect(reply).toMatchObject({
    releases: [
      { app: 'blog', deployId: 'id', commit: 'c0ffee', endedAt: 0 },
      { app: 'shop', endedAt: 5 },
    ],
    problem: expect.stringContaining('covey/releases/odd'),
  });
});
