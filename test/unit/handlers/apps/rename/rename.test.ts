import { describe, expect, it } from 'vitest';
import { parseFollow } from '../../../../../src/app/follow.ts';
import { appOfPushedName, pushedNameOfSource, pushedNamesOfRenamed } from '../../../../../src/app/pushed.ts';
import { appOfWebhookName } from '../../../../../src/app/rename.ts';
import { assertNoPendingRename } from '../../../../../src/engine/operations/pending-rename.ts';
import { deriveWebhookSecret } from '../../../../../src/handlers/follow/follow.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { HOST, type RenameScenario, renameCluster, shopRecord, signal } from './rename-cluster.ts';

const STEPS = [
  ...['rename-prepare@n1', 'rename-prepare@n2', 'rename-prepare@n3', 'fetch@n2', 'build@n1', 'check@n1'],
  ...['hold@n1', 'drain@n1', 'stop@n1', 'snapshot@n1', 'rename-volumes@n1', 'register-old@n1'],
  ...['start@n1', 'health@n1', 'register@n1', 'commit@n3', 'acknowledge@n3'],
  ...['rename-finish@n2', 'rename-finish@n1', 'rename-finish@n3', 'rename-secrets@n1', 'build-ready@n2'],
];

/** The keys that stay under the old name: its destroyed marker, its hold and one history entry. */
const OLD_KEYS = ['covey/history/shop', 'covey/hold/shop', 'covey/known/shop'];
const NEW_KEYS = [
  'app/store',
  'covey/history/store',
  'covey/releases/store',
  'covey/secrets/store/-/password',
];
const otherApp = (fields: object) => ({
  repo_url: 'https://git.example/a',
  branch: 'b',
  master: 'n1',
  ...fields,
});

describe('a rename', () => {
  it('copies the volumes and starts the same images before the commit, and removes the old name after it', async () => {
    const cluster = await renameCluster();
    const messages = await cluster.rename();
    expect(messages.flatMap(({ plan }) => plan?.steps?.map(({ id }) => id) ?? [])).toEqual(STEPS);
    expect(messages.at(-1)?.outcome).toMatchObject({ app: 'store', deployId: 'third' });
    expect(Object.fromEntries(cluster.applied)).toMatchObject({
      'fetch@n1': { folder: '/deploy/store-third', ran: { commit: 'c2', release: 'shop-second' } },
      'fetch@n2': { from: 'n1', release: 'shop-second' },
      'build@n1': { project: 'store', ids: { web: 'sha256:2' }, giverOnly: true },
      'rename-volumes@n1': {
        snapshots: { shop_data: 'shop_data@now' },
        local: { shop_cache: 'store_cache', ['a'.repeat(64)]: expect.stringMatching(/^[0-9a-f]{64}$/) },
        placeholders: [{ service: 'web', volumes: [{ target: '/box' }] }],
      },
      'rename-finish@n1': { copied: ['shop_data', 'shop_cache', 'a'.repeat(64)] },
    });
    expect(cluster.recordOf('store')).toMatchObject({
      repo_url: 'covey://apps/store',
      volumes: ['store_data'],
      former_names: [{ name: 'shop' }],
    });
    expect(cluster.json('covey/known/shop')).toEqual({ destroyed: 5 });
    expect([cluster.keysOf('shop'), cluster.keysOf('store')]).toEqual([OLD_KEYS, NEW_KEYS]);
  });

  it('holds the requests of an app with several services only once', async () => {
    const cluster = await renameCluster({ containers: { db: 'store-db-1' } });
    const messages = await cluster.rename();
    expect(messages.flatMap(({ plan }) => plan?.steps?.map(({ id }) => id) ?? [])).toEqual(STEPS);
  });

  it.each([
    ['a failed step', {}],
    ['the death of the coordinator', { dies: 'begin:health@n1' }],
  ])('routes the sites to the old containers before they restart after %s', async (_, scenario) => {
    const cluster = await renameCluster({ containers: { db: 'store-db-1' }, ...scenario });
    cluster.failing.add('health@n1');
    await expect(cluster.rename()).rejects.toThrow();
    await cluster.recover();
    expect(cluster.holdsAtUndo.get('start@n1')).toHaveProperty('next');
    expect(cluster.holdsAtUndo.get('stop@n1')).toEqual({
      node: 'n1',
      from: 'n1',
      operation: 'third',
      state: 'held',
    });
  });

  it('keeps what is known about its volumes: damage, conversions and the data of earlier apps', async () => {
    const about = (volume: string) => ({
      record: { earlier_data: [{ volume, until: 7 }], conversions: [{ volume, deploy_id: 'first' }] },
      test: { created_at: 3, damage: [{ volume, node: 'n2' }] },
    });
    const { record, test } = about('shop_data');
    const cluster = await renameCluster({ record, keys: { 'covey/failover-tests/shop': test } });
    await cluster.rename();
    expect(cluster.recordOf('store')).toMatchObject(about('store_data').record);
    expect(cluster.json('covey/failover-tests/store')).toEqual(about('store_data').test);
  });

  it('keeps the protection goal', async () => {
    const record = { protection_goal: { replica: true, failover: true, after: '1m' } };
    const cluster = await renameCluster({ record });
    await cluster.rename();
    expect(cluster.recordOf('store')).toMatchObject(record);
  });

  it('keeps the earlier releases with the new names of their snapshots', async () => {
    const cluster = await renameCluster();
    await cluster.rename();
    expect(cluster.json('covey/releases/store').releases).toMatchObject([
      {
        record: { deploy_id: 'first', volumes: ['store_data'] },
        ended: { snapshots: { store_data: 'store_data@then' } },
      },
      { record: { deploy_id: 'third' }, images: { services: { web: 'sha256:2' } }, ended: null },
    ]);
  });

  it('encrypts the secrets for the new name, and keeps their author', async () => {
    const cluster = await renameCluster();
    await cluster.rename();
    const id = { app: 'store', name: 'password' };
    const stored = await cluster.vault.find(id, signal);
    expect(stored?.by).toBe('bob');
    expect(String(stored && (await cluster.vault.open(id, stored, signal)))).toBe('correct horse');
  });

  it("moves the features' keys and the history, and drops those of an earlier app with the new name", async () => {
    const moved = ['maintenance', 'covey/backups', 'covey/backup-proofs', 'covey/pushed'];
    const deploy = { operation: 'deploy', by: 'bob', id: 'x', coordinator: 'n1', begun: 1, ended: 2 };
    const cluster = await renameCluster({
      keys: {
        ...Object.fromEntries(moved.map((prefix) => [`${prefix}/shop`, { prefix }])),
        'covey/history/shop': { operations: [{ ...deploy, outcome: 'done', pending: false }] },
        'covey/cron/store': {},
      },
    });
    await cluster.rename();
    for (const prefix of moved)
      expect([cluster.json(`${prefix}/shop`), cluster.json(`${prefix}/store`)]).toEqual([null, { prefix }]);
    expect(cluster.json('covey/cron/store')).toBeNull();
    expect(cluster.json('covey/history/store').operations).toMatchObject([
      { id: 'x' },
      { operation: 'rename' },
    ]);
    expect(cluster.json('covey/history/shop').operations).toMatchObject([{ operation: 'rename' }]);
    expect(cluster.kv.entries.has('covey/left/shop')).toBe(true);
  });

  it("keeps the webhook's URL and secret", async () => {
    const cluster = await renameCluster();
    const { key, secret } = await cluster.vault.derive('webhook shop w', undefined, signal);
    cluster.kv.write(
      'covey/follow/shop',
      JSON.stringify({ by: 'bob', role: 'admin', webhook: { key, id: 'w' } }),
    );
    await cluster.rename();
    const follow = parseFollow('store', cluster.kv.entries.get('covey/follow/store')?.value ?? '');
    expect(await deriveWebhookSecret(cluster.vault, 'store', follow, signal)).toBe(secret);
    expect(appOfWebhookName('shop', new Map([['store', follow]]))).toBe('store');
  });

  it('points the previews at the new name', async () => {
    const preview = { of: 'shop', label: 'next', hosts: {}, until: 0 };
    const cluster = await renameCluster({
      keys: { 'app/shop_next.12345': otherApp({ repo_url: shopRecord.repo_url, trial: preview }) },
    });
    await cluster.rename();
    expect(cluster.recordOf('shop_next.12345')).toMatchObject({
      repo_url: 'covey://apps/store',
      trial: { of: 'store' },
    });
  });

  it('keeps the repository and the branch of an app of `covey deploy`', async () => {
    const source = { repo_url: 'https://git.example/shop', branch: 'main' };
    const cluster = await renameCluster({ record: { ...source, settings: undefined } });
    await cluster.rename();
    expect(cluster.recordOf('store')).toMatchObject(source);
  });

  it('starts nothing of a stopped app', async () => {
    const cluster = await renameCluster({ record: { stopped: { by: 'bob', at: 1 } } });
    await cluster.rename();
    expect(cluster.applied.get('start@n1')).toMatchObject({ only: [] });
    expect(cluster.recordOf('store').stopped).toMatchObject({ by: 'bob' });
  });

  it('changes nothing with `planOnly`, and does nothing if its request is repeated', async () => {
    const cluster = await renameCluster();
    const before = new Map(cluster.kv.entries);
    await cluster.rename({ planOnly: true });
    expect(cluster.kv.entries).toEqual(before);
    await cluster.rename();
    expect(await cluster.rename()).toMatchObject([{ outcome: { app: 'store', deployId: 'third' } }]);
  });
});

describe('the default domain', () => {
  const keys = { 'covey/base-domain': 'base.example' };

  it('stays, with a warning', async () => {
    const cluster = await renameCluster({ keys });
    expect(JSON.stringify(await cluster.rename())).toContain('domain-kept');
    expect(cluster.recordOf('store').settings?.domains).toMatchObject([{ host: HOST }]);
  });

  it('is replaced with `newDomain`, and stays protected', async () => {
    const cluster = await renameCluster({
      keys,
      record: { protection: [{ site: `${HOST}/admin`, id: 'r' }] },
    });
    await cluster.rename({ newDomain: true });
    expect(cluster.recordOf('store')).toMatchObject({
      settings: { domains: [{ host: 'store.base.example' }] },
      protection: [{ site: `${HOST}/admin` }, { site: 'store.base.example/admin' }],
    });
  });
});

type Rejection = [what: string, scenario: RenameScenario & { to?: string }, code: string, text: string];

it.each<Rejection>([
  ['an invalid name', { to: 'My_Store' }, 'invalid', 'My_Store'],
  ['a reserved name', { to: 'covey' }, 'invalid', 'reserved'],
  ['the current name', { to: 'shop' }, 'invalid', 'already named'],
  ['the same compose project', { to: 'sh-op' }, 'refused', 'same compose project'],
  ["another app's project", { keys: { 'app/st-ore': otherApp({}) } }, 'conflict', 'already taken'],
  ['snapshots under the new name', { leftovers: ['store_db'] }, 'conflict', 'store_db on n3'],
  ['backups under the new name', { keys: { 'covey/backups/store': {} } }, 'conflict', 'backups'],
  ['a replica that is down', { down: ['n2'] }, 'refused', 'n2 is unreachable'],
  ['an import', { record: { importing: { source: 'a@b:/c' } } }, 'refused', 'import'],
  ['a preview', { record: { trial: { of: 'a', label: 'b', hosts: {}, until: 0 } } }, 'refused', 'preview'],
  [
    'several nodes',
    { record: { balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: [] } } },
    'refused',
    'several nodes',
  ],
  ['a fixed network name', { record: { outside: { networks: ['backend'] } } }, 'refused', 'backend'],
  [
    'a volume that another app uses',
    { keys: { 'app/b': otherApp({ outside: { external: [{ name: 'shop_data', use: 'read' }] } }) } },
    'refused',
    'shop_data',
  ],
  ...['network shop_default', 'container shop-web-1'].map((resource): Rejection => {
    const [kind = '', name = ''] = resource.split(' ');
    const scenario = { keys: { 'app/blog': otherApp({}) }, shared: { kind, name } };
    return [`a ${kind} that another app uses`, scenario, 'refused', `blog uses its ${resource}`];
  }),
  ['a fixed subnet', { subnet: '172.30.0.0/24' }, 'refused', 'fixed subnet'],
  ['a fixed volume name under the old project', { volume: 'shop_data' }, 'refused', 'fixes the name'],
  ['a volume that the release would not find', { volume: 'store-data' }, 'refused', 'no longer use'],
])(
  'a rename is rejected without a change because of %s',
  async (_what, { to = 'store', ...scenario }, code, text) => {
    const cluster = await renameCluster(scenario);
    const withoutHistory = () => [...cluster.kv.entries].filter(([key]) => key !== 'covey/history/shop');
    const before = withoutHistory();
    await expect(cluster.rename({ newName: to })).rejects.toMatchObject({
      code,
      message: expect.stringContaining(text),
    });
    expect(withoutHistory()).toEqual(before);
    expect([...cluster.applied.keys()].filter((id) => !/^(inspect|survey)@/.test(id))).toEqual([]);
  },
);

it('another app may use a container whose fixed name begins with the old name', async () => {
  const cluster = await renameCluster({
    record: { ct: { web: 'shop-web-1', db: 'shop-db' } },
    containers: { db: 'shop-db' },
    keys: { 'app/blog': otherApp({}) },
    shared: { kind: 'container', name: 'shop-db' },
  });
  await cluster.rename();
  expect(cluster.recordOf('store').ct.db).toBe('shop-db');
});

it('a rename is rejected while the peer does not know what other apps use', async () => {
  const cluster = await renameCluster();
  cluster.deps.memory.nodes = () => {
    throw new CoveyError('unavailable', 'This peer has just started.');
  };
  await expect(cluster.rename()).rejects.toThrow('This peer has just started.');
  expect(cluster.keysOf('store').filter((key) => key.startsWith('app/'))).toEqual([]);
});

it('a rename is rejected if the new name has a secret', async () => {
  const cluster = await renameCluster();
  await cluster.vault.set({ app: 'store', name: 'token' }, Buffer.from('x'), 'eve', signal);
  await expect(cluster.rename()).rejects.toMatchObject({
    code: 'conflict',
    message: expect.stringContaining('secret token'),
  });
});

describe('recovery after the coordinator has died', () => {
  const commitAt = STEPS.indexOf('commit@n3');

  it.each(STEPS.slice(0, commitAt + 1))('before %s leaves only the old app', async (step) => {
    const cluster = await renameCluster({ dies: `begin:${step}` });
    await expect(cluster.rename()).rejects.toThrow();
    await cluster.recover();
    expect(cluster.recordOf('shop').deploy_id).toBe('second');
    expect(cluster.keysOf('shop')).toContain('covey/secrets/shop/-/password');
    expect(cluster.keysOf('store')).toEqual([]);
    expect(cluster.json('covey/hold/shop')?.state ?? 'returned').toBe('returned');
    const baseline = STEPS.indexOf(step) > STEPS.indexOf('hold@n1') ? ['baseline@n1'] : [];
    expect([...cluster.applied.keys()]).toEqual(['inspect@n1', 'survey@n1', 'writes@n1', ...baseline]);
  });

  it.each(STEPS.slice(commitAt + 1))('before %s leaves only the new app', async (step) => {
    const cluster = await renameCluster({ dies: `begin:${step}` });
    await cluster.rename();
    await cluster.recover();
    expect([cluster.keysOf('shop'), cluster.keysOf('store')]).toEqual([OLD_KEYS, NEW_KEYS]);
    expect([...cluster.applied.keys()]).toEqual(expect.arrayContaining(STEPS.slice(commitAt + 2)));
  });
});

it('a master that is lost before the commit removes the new project when it returns after a failover', async () => {
  const down: string[] = [];
  const cluster = await renameCluster({ dies: 'begin:commit@n3', down });
  const checkName = () => assertNoPendingRename(cluster.kv, { app: 'store', requestId: 'other', signal });
  await expect(cluster.rename()).rejects.toThrow();
  down.push('n1');
  await cluster.recoverWithoutMaster();
  expect(cluster.json('covey/journal/shop')).toBeNull();
  await expect(checkName()).rejects.toMatchObject({ code: 'unavailable' });

  down.pop();
  const before = [...cluster.applied.keys()];
  await cluster.recover('store');

  // The undos of `stop`, `snapshot` and `register-old` would bring the app back on its former master.
  expect(before.filter((id) => !cluster.applied.has(id))).toEqual([
    ...['rename-secrets@n1', 'fetch@n1', 'rename-prepare@n1'],
    ...['rename-volumes@n1', 'start@n1', 'register@n1'],
  ]);
  expect(cluster.keysOf('store')).toEqual(['covey/history/store']);
  await expect(checkName()).resolves.toBeUndefined();
});

it('no new app can take the old name until every node has finished the rename', async () => {
  const cluster = await renameCluster();
  const checkName = () => assertNoPendingRename(cluster.kv, { app: 'sh-op', requestId: 'other', signal });
  cluster.failing.add('rename-finish@n2');
  await cluster.rename();
  await expect(cluster.recover()).rejects.toMatchObject({ code: 'unavailable' });
  await expect(checkName()).rejects.toMatchObject({ code: 'unavailable' });
  cluster.failing.clear();
  await cluster.recover();
  await expect(checkName()).resolves.toBeUndefined();
});

it('a renamed app of `covey push` finds its branch, which its uploads do not replace', () => {
  const [repoUrl, branch] = ['covey:shop', 'main'];
  const from = pushedNameOfSource(repoUrl, branch);
  const pushed = pushedNameOfSource(repoUrl, branch, [{ name: 'store', repoUrl, branch }]);
  expect(pushedNamesOfRenamed({ from, to: 'store' }, repoUrl)).toEqual({
    [`${from}+upload`]: 'store',
    [from]: pushed,
  });
  expect([pushed, appOfPushedName(pushed)]).toEqual(['store+branch', 'store']);
});
