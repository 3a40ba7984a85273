import { describe, expect, it } from 'vitest';
import { currentNameOf, renamesOf } from '../../../../src/app/former-names.ts';
import { recordSchema } from '../../../../src/app/record.ts';
import { appBackupsOf } from '../../../../src/handlers/backups/backup.ts';
import { renamesInTags, renameTagsOf } from '../../../../src/handlers/backups/rename-tags.ts';
import { describeRestoredApp } from '../../../../src/handlers/backups/restored-app.ts';
import { createBackupRetention } from '../../../../src/handlers/backups/store/retention.ts';
import { clusterTag } from '../../../../src/handlers/backups/store/store.ts';
import { loadRenames } from '../../../../src/handlers/backups/stored-backups.ts';
import { fakeKv } from '../../../support/fake-kv.ts';

const { signal } = new AbortController();
const renames = [
  ...renamesOf('a', {
    former_names: [
      { name: 'a', until: 10 },
      { name: 'b', until: 20 },
    ],
  }),
  ...renamesOf('d', { former_names: [{ name: 'b', until: 30 }] }),
];

it.each([
  ['a', 5, 'a'],
  ['b', 15, 'a'],
  ['b', 25, 'd'],
  ['b', 35, 'b'],
])('assigns a backup of %s from the time %i to %s', (name, at, expected) => {
  expect(currentNameOf(name, at, renames)).toBe(expected);
});

it('leaves the backups of a destroyed app under its name if the next app of that name is renamed', async () => {
  const kv = fakeKv();
  kv.write('app/new', JSON.stringify({ created_at: 10, former_names: [{ name: 'old', until: 20 }] }));
  const tags = ['old', clusterTag({ cluster: 'c' }), ...renameTagsOf('new', await loadRenames(kv, signal))];
  const snapshots = [5, 15].map((at) => ({ id: `${at}`, at, host: 'n1', tags, paths: [] }));
  const backups = appBackupsOf(snapshots, { cluster: 'c' }, await loadRenames(kv, signal));
  expect(backups.map(({ app }) => app)).toEqual(['old', 'new']);
});

it("reads an app's renames back from its tags, but not from another cluster's", () => {
  const odd = [{ from: 'git@h:a,b_feature/x.1', to: 'shop', at: 1 }];
  const tags = renameTagsOf('shop', [...odd, ...renames]);
  expect(tags.join()).not.toContain(',');
  expect(renamesInTags([{ tags: ['ours', ...tags] }], 'ours')).toEqual(odd);
  expect(renamesInTags([{ tags: ['theirs', ...tags] }], 'ours')).toEqual([]);
});

it.each([
  ['app/broken', '{"former_names": 5}'],
  ['app/broken', '{"former_names": ['],
  ['covey/former-names/gone@1', '[{}]'],
])('skips the unreadable renames in %s = %s only on request', async (key, value) => {
  const kv = fakeKv();
  kv.write('app/new', JSON.stringify({ former_names: [{ name: 'old', until: 10 }] }));
  kv.write(key, value);
  await expect(loadRenames(kv, signal)).rejects.toThrow(key);
  expect(await loadRenames(kv, signal, { skipUnreadable: true })).toEqual([
    { from: 'old', to: 'new', at: 10 },
  ]);
});

describe('retention after a name was reused', () => {
  const settings = { cluster: 'c', keep: '1m:2m' };
  const backup = (app: string, at: number) => ({
    id: `${app}${at}`,
    at,
    tags: [app, clusterTag(settings)],
    paths: [],
  });
  const record = { repo_url: 'u', branch: 'b', master: 'n1' };

  const expiredOf = (app: string, renamedRecord: string) =>
    expiredAmong({ 'app/old': record, 'app/new': renamedRecord }, app);

  async function expiredAmong(records: Record<string, object | string>, app: string) {
    const kv = fakeKv();
    for (const [key, value] of Object.entries(records))
      kv.write(key, typeof value === 'string' ? value : JSON.stringify(value));
    const forgotten: string[] = [];
    const restic = {
      list: async () => [backup('old', 1), backup('old', 2), backup('old', 11), backup('old', 12)],
      forget: async (_: unknown, ids: string[]) => forgotten.push(...ids),
    };
    const deps = { kv, restic, backupStore: { open: async () => ({ settings }) }, checkClock: () => null };
    await createBackupRetention(deps as never).afterBackup(app, signal);
    return forgotten;
  }
  const renamed = JSON.stringify({ ...record, former_names: [{ name: 'old', until: 10 }] });

  it.each([
    ['old', ['old11']],
    ['new', ['old1']],
  ])('expires only the backups of %s', async (app, expected) => {
    expect(await expiredOf(app, renamed)).toEqual(expected);
  });

  it('expires no backup of a destroyed app that had the name', async () => {
    const kv = { 'app/old': { ...record, created_at: 10 } };
    expect(await expiredAmong(kv, 'old')).toEqual(['old11']);
  });

  it('expires no backup of a destroyed app whose name was reused and then given up', async () => {
    const kv = { 'app/new': { ...record, created_at: 10, former_names: [{ name: 'old', until: 20 }] } };
    expect(await expiredAmong(kv, 'new')).toEqual(['old11']);
  });

  it('expires no backup of a destroyed app whose name an older app gets by a rename', async () => {
    const kv = { 'app/old': { ...record, former_names: [{ name: 'first', until: 10 }] } };
    expect(await expiredAmong(kv, 'old')).toEqual(['old11']);
  });

  it('continues to expire the backups from which an app was restored', async () => {
    const kv = { 'app/old': { ...record, created_at: 10, continues: [{ from: 0, until: 1 }] } };
    expect(await expiredAmong(kv, 'old')).toEqual(['old1', 'old11']);
  });

  it('expires nothing while the former names are unreadable', async () => {
    expect(await expiredOf('old', renamed.slice(1))).toEqual([]);
  });
});

describe('an app that is created from the backup of another app', () => {
  const REPO = 'https://git.example.com/shop';
  const deployed = recordSchema.parse({ repo_url: REPO, branch: 'master', master: 'n1' });
  const withSettings = recordSchema.parse({
    ...deployed,
    repo_url: 'covey://apps/shop',
    branch: 'covey-up',
    haproxy: {
      'shop-port-2222': {
        frontend: { mode: 'tcp', bind: ['*:2222'] },
        backends: [{ name: 'shop-port-2222', ct: 'shop-git-1', port: 22, peer_port: 2222 }],
      },
    },
    settings: { domains: [{ host: 'shop.base', optional: true }, { host: 'shop.example.com' }] },
  });
  const create = (record: typeof deployed, exists: boolean) =>
    describeRestoredApp({
      app: 'copy',
      backup: { app: 'shop' },
      record,
      records: { readable: exists ? [{ name: 'shop', record, index: 1 }] : [], unreadable: [] },
      defaultHost: 'copy.base',
    });

  it('gets the domains and ports of a destroyed app', () => {
    expect(create(withSettings, false)).toMatchObject({
      identity: { name: 'copy', repoUrl: 'covey://apps/copy' },
      settings: { domains: [{ host: 'shop.example.com' }], unpublished: [] },
      warnings: [],
    });
  });

  it('gets neither from an existing app, with a warning for each', () => {
    expect(create(withSettings, true)).toMatchObject({
      settings: { domains: [{ host: 'copy.base', optional: true }], unpublished: [2222] },
      warnings: [{ subject: 'shop.example.com' }, { subject: '2222' }],
    });
  });

  it("closes the proxy's ports if it is left without a domain", () => {
    const { settings } = describeRestoredApp({
      app: 'copy',
      backup: { app: 'shop' },
      record: withSettings,
      records: { readable: [{ name: 'shop', record: withSettings, index: 1 }], unreadable: [] },
      defaultHost: undefined,
    });
    expect(settings).toMatchObject({ domains: [], unpublished: [2222, 80, 443] });
  });

  it('gets the repository and branch only if no app is identified by them', () => {
    expect(create(deployed, false).identity).toMatchObject({ name: 'copy', repoUrl: REPO, branch: 'master' });
    expect(() => create(deployed, true)).toThrow('only one app can be');
  });

  it('has the repository of an adopted app as a setting', () => {
    expect(create(recordSchema.parse({ ...deployed, settings: { adopted: true } }), true)).toMatchObject({
      identity: { repoUrl: 'covey://apps/copy' },
      settings: { source: { kind: 'git', repo: REPO, branch: 'master' } },
    });
  });

  it.each([
    [{ owner: 'anna' }, 'only that tenant'],
    [{ importing: { source: 'host:/srv' } }, 'import had not finished'],
  ])('is rejected for a record with %j', (fields, message) => {
    expect(() => create({ ...withSettings, ...fields }, false)).toThrow(message);
  });
});
