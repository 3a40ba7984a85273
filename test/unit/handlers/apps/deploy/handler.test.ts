import { describe, expect, it } from 'vitest';
import { describeRelease, type ReleaseSource } from '../../../../../src/app/definition/describe.ts';
import { identify, projectOf } from '../../../../../src/app/identity.ts';
import { joinObservers } from '../../../../../src/engine/operations/log.ts';
import type { Action } from '../../../../../src/engine/plan.ts';
import type { DeployRequest__Output } from '../../../../../src/generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../../../src/generated/covey/v1/Progress.ts';
import type { RollbackRequest__Output } from '../../../../../src/generated/covey/v1/RollbackRequest.ts';
import { deployHandler } from '../../../../../src/handlers/apps/deploy/handler.ts';
import { rollbackHandler } from '../../../../../src/handlers/apps/rollback.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakePeers } from '../../../../support/peers.ts';

const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' } } as const;
const repoOf = (app: string) => `https://git.example.com/${app}`;
const driver = 'ours';
const config = {
  services: { db: { volumes: [{ type: 'volume', source: 'data', target: '/data' }] } },
  volumes: { data: { name: 'street-data', driver } },
};

const SNAPSHOT = 'street-data@2026-01-01T00:00:00.000000';

/**
 * Deploys the app `bakery` on three fake nodes with the given records and compose file. Returns the
 * steps that ran, the locks, the plans and the error, if any.
 */
async function runDeploy(
  records: Readonly<Record<string, object>>,
  overrides: Partial<DeployRequest__Output>,
  others: object[] = [],
  source: Partial<ReleaseSource> = {},
  /** The releases of `bakery`. If set, the app is rolled back to the first one instead. */
  releases: object[] = [],
  /** Keys that are written to Consul while the images are built. */
  keysDuringBuild: Readonly<Record<string, object>> = {},
) {
  const done: string[] = [];
  const [locked, released]: [string[], string[]] = [[], []];
  const needed: unknown[] = [];
  const entries = Object.entries(records).map(([app, record]) => ({
    key: `app/${identify(repoOf(app), 'master').name}`,
    value: JSON.stringify({ repo_url: repoOf(app), branch: 'master', deploy_id: app, ...record }),
    modifyIndex: 7,
    createIndex: 1,
  }));
  const { name: app } = identify(repoOf('bakery'), 'master');
  const project = projectOf(app);
  const results: Record<string, unknown> = {
    fetch: { commit: 'c' },
    build: { images: {}, services: {}, added: [] },
    survey: {
      volumes: ['street-data'],
      images: {},
      running: true,
      others,
      containers: [],
      holds: false,
      creates: false,
      proposalObstacle: { cause: 'a port is in use', fix: 'Free it.' },
      replicas: { 'street-data': { snapshot: SNAPSHOT, at: 1 } },
    },
  };
  const logger = createLogger({ level: 'silent' });
  const deps = fakeContext({
    node: 'n3',
    logger,
    deployRoot: '/deploy',
    observer: joinObservers([], logger),
    vault: { list: async () => new Map() },
    kv: {
      list: async (prefix: string) => entries.filter(({ key }) => key.startsWith(prefix)),
      get: async (key: string) =>
        key.startsWith('covey/releases/') && releases.length > 0
          ? { value: JSON.stringify({ releases }), modifyIndex: 3 }
          : undefined,
      transaction: async () => ({ ok: true, indexes: new Map([[`covey/journal/${app}`, 9]]) }),
    },
    acquire: async (key: string) => {
      locked.push(key);
      return { ...call, fence: 1, guard: {}, release: async () => void released.push(key) };
    },
    members: async () =>
      ['n1', 'n2', 'n3'].map((name) => ({ name, address: '10.0.0.1', state: 'alive', server: true })),
    performerFor: () => ({
      run: async ({ node, action }: { node: string; action: Action }) => {
        done.push(`${action.kind}@${node}`);
        for (const [key, value] of action.kind === 'build' ? Object.entries(keysDuringBuild) : [])
          entries.push({ key, value: JSON.stringify(value), modifyIndex: 8, createIndex: 8 });
        if (action.kind === 'survey') needed.push(action.host?.external.map(({ name }) => name));
        if (action.kind !== 'inspect') return results[action.kind];
        const { isOld = false, nodes = [] } = action;
        const input = { config, project, commit: 'c', driver, hasUpdateScript: false, isOld, nodes };
        return describeRelease({ ...input, ...source });
      },
      undo: async () => undefined,
    }),
    peer: fakePeers({
      Snapshots: async () => ({ snapshots: [SNAPSHOT] }),
      Observe: async () => ({ containers: [] }),
    }),
    faults: { reach: async () => undefined },
    timeouts: { undo: 1_000, observe: 1_000, acknowledge: 1_000, hold: 1_000 },
  });
  const request = {
    repo: repoOf('bakery'),
    branch: 'master',
    master: '',
    slave: '',
    requestId: '',
    ...overrides,
  };
  const messages: Progress[] = [];
  const run = async () => {
    const flags = { update: false, wait: false, fromReplica: false, sameCommit: false, planOnly: true };
    const rollbackRequest = {
      app,
      to: '',
      from: '',
      codeOnly: false,
      dataOnly: false,
      ...flags,
      requestId: '',
    };
    const progress =
      releases.length > 0
        ? rollbackHandler(deps)(rollbackRequest as RollbackRequest__Output, call)
        : deployHandler(deps)({ ...flags, ...request } as DeployRequest__Output, call);
    for await (const each of progress) messages.push(each);
  };
  const error = await run().then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  return { done, needed, locked, released, error, plans: messages.flatMap(({ plan }) => plan ?? []) };
}

it.each(['n1', 'n2'])(
  'rejects a deploy on %s before anything is built or stopped if another app owns the volume',
  async (master) => {
    const butcher = { master: 'n1', volumes: ['street-data'] };
    const { done, error } = await runDeploy({ butcher }, { master, planOnly: false });
    expect(error).toMatchObject({
      code: 'conflict',
      message: expect.stringMatching(/volume street-data belongs to butcher_master/),
    });
    expect(done).toEqual([`fetch@${master}`, `inspect@${master}`, `survey@${master}`]);
  },
);

it.each([
  ['warns', { replica: true, failover: true }, ['n2']],
  ['does not warn', undefined, []],
])('a plan %s about a slave that would refuse a failover, with the goal %j', async (_, goal, nodes) => {
  const bakery = { master: 'n1', slave: 'n2', volumes: ['street-data'], protection_goal: goal };
  const { plans, error } = await runDeploy({ bakery }, {});
  const blocked = plans[0]?.warningDetails?.filter(({ reason }) => reason === 'failover-blocked');
  expect([error, blocked?.map(({ node }) => node)]).toEqual([undefined, nodes]);
});

describe('another app claims the same volume during the build', () => {
  const { name } = identify(repoOf('butcher'), 'master');
  const record = { repo_url: repoOf('butcher'), branch: 'master', master: 'n1', volumes: ['street-data'] };
  const action = { kind: 'check', name, record: JSON.stringify(record) };
  const journal = (begun: string[]) => ({
    [`covey/journal/${name}`]: {
      operation: 'deploy',
      requestId: 'r',
      coordinator: 'n2',
      results: {},
      committed: false,
      revision: 1,
      steps: [{ id: 'check@n1', node: 'n1', title: 'check', afterCommit: false, action }],
      begun,
    },
  });
  const deployWithKeys = (keys: Record<string, object>) =>
    runDeploy({}, { master: 'n1', planOnly: false }, [], {}, [], keys);

  it.each([
    ['has committed its record', { [`app/${name}`]: record }],
    ['is about to start', journal(['check@n1'])],
  ])('rejects the deploy before it starts if the other app %s', async (_, keys) => {
    const { done, error } = await deployWithKeys(keys);
    expect(error).toMatchObject({
      code: 'conflict',
      message: expect.stringMatching(/volume street-data belongs to butcher_master/),
    });
    expect(done.at(-1)).toBe('build@n1');
  });

  it.each([
    ['is still building and checks its claims later', journal([])],
    ['has an unreadable journal', { [`covey/journal/${name}`]: { steps: 1 } }],
  ])('continues the deploy if the other app %s', async (_, keys) => {
    expect((await deployWithKeys(keys)).done).toContain('start@n1');
  });
});

it("rejects a deploy before any step if the app's record is unreadable", async () => {
  const { done, error } = await runDeploy({ bakery: { master: 1 } }, { master: 'n1', planOnly: false });
  expect(error).toMatchObject({ code: 'invalid', message: expect.stringContaining('master: ') });
  expect(done).toEqual([]);
});

it("rejects a deploy if only the node's containers show that another app owns the volume", async () => {
  const project = projectOf(identify(repoOf('butcher'), 'master').name);
  const volumeUsers = [{ kind: 'volume', value: 'street-data', project }];
  const { error } = await runDeploy({ butcher: { master: 'n1' } }, { master: 'n1' }, volumeUsers);
  expect(error).toMatchObject({ code: 'conflict', message: expect.stringContaining('butcher_master') });
});

it("warns and continues if another app's container writes to a volume that an undo would restore", async () => {
  const project = projectOf(identify(repoOf('butcher'), 'master').name);
  const volumeUsers = [{ kind: 'volume', value: 'old-data', project, writer: 'butcher-import-1' }];
  const apps = { bakery: { master: 'n1', volumes: ['old-data'] }, butcher: { master: 'n1' } };
  const { error, plans } = await runDeploy(apps, { master: 'n1' }, volumeUsers);
  expect(error).toBeUndefined();
  expect(plans[0]?.warnings?.join()).toContain(
    'butcher-import-1 does not belong to the app and can write to volume old-data',
  );
});

it('does not remove a volume that the app no longer declares if another app also owns it', async () => {
  const both = { master: 'n1', volumes: ['old-data'] };
  const { plans } = await runDeploy({ bakery: both, butcher: both }, { master: 'n1' });
  expect(plans[0]?.warnings?.join()).not.toContain('old-data');
  const alone = await runDeploy({ bakery: both }, { master: 'n1' });
  expect(alone.plans[0]?.warnings?.join()).toContain('old-data is no longer declared, so it is removed');
});

it('moves a volume with its app even if another app reads it', async () => {
  const external = [{ name: 'street-data', use: 'read' }];
  const butcher = { master: 'n1', outside: { external } };
  const bakery = { master: 'n1', volumes: ['street-data'] };
  const { error, plans } = await runDeploy({ bakery, butcher }, { master: 'n2' });
  expect(error).toBeUndefined();
  expect(plans[0]?.steps?.map(({ id }) => id)).toEqual(expect.arrayContaining(['send@n1', 'adopt@n2']));
});

it('requires external networks on the node unless update.sh runs first and may create them', async () => {
  const networks = { office: { name: 'office', external: true } };
  const source = { config: { services: { web: { networks: { office: null } } }, networks } };
  const needed = async (update: boolean, hasUpdateScript: boolean) =>
    (await runDeploy({}, { master: 'n1', update }, [], { ...source, hasUpdateScript })).needed;
  expect(await needed(false, true)).toEqual([['office']]);
  expect(await needed(true, false)).toEqual([['office']]);
  expect(await needed(true, true)).toEqual([[]]);
});

it('retains master and slave if none is named, and warns if only the slave is omitted', async () => {
  const bakery = { master: 'n1', slave: 'n2', volumes: ['street-data'] };
  const again = await runDeploy({ bakery }, {});
  expect([again.error, again.plans[0]?.steps?.map(({ node }) => node)]).toEqual([
    undefined,
    expect.arrayContaining(['n1', 'n2']),
  ]);
  expect(again.plans[0]?.warnings?.join()).not.toContain('no longer has a replica');
  const slaveOmitted = await runDeploy({ bakery }, { master: 'n1' });
  expect(slaveOmitted.plans[0]?.warnings?.join()).toContain('no longer has a replica (it was n2)');
});

describe('two apps that use the same volume, as earlier versions allowed', () => {
  const outside = (use: 'alone' | 'shared') => ({ external: [{ name: 'street-data', use }] });
  const external = { ...config, volumes: { data: { name: 'street-data', external: true } } };
  const shared = { config: { ...external, 'x-covey': { shared: ['data'] } } };
  const owner = { master: 'n1', volumes: ['street-data'] };
  const user = { master: 'n1', outside: outside('alone') };
  const lost = { ...owner, master: 'n9', slave: 'n2' };
  const takeover = { master: 'n2', fromReplica: true };
  type Step = { id?: string; action?: string };
  const stepIdsOf = ({ plans }: Awaited<ReturnType<typeof runDeploy>>) =>
    (plans[0]?.steps as Step[] | undefined)?.map(({ id }) => id);

  it.each<[string, object, object, Partial<ReleaseSource>]>([
    ['both own the volume', owner, owner, {}],
    ['the other app only writes to the volume', owner, user, {}],
    ["the app only writes to the other app's volume", user, owner, { config: external }],
  ])('a redeploy continues with a warning if %s', async (_, bakery, butcher, source) => {
    const result = await runDeploy({ bakery, butcher }, { master: 'n1' }, [], source);
    expect(result.error).toBeUndefined();
    expect(result.plans[0]?.warnings?.join()).toMatch(/street-data also belongs to butcher_master/);
    // An undo would restore the snapshot while the other app is using the volume.
    expect(stepIdsOf(result)).not.toContain('snapshot@n1');
  });

  it('a redeploy snapshots the volume for its undo only if the other app is on another node', async () => {
    const result = await runDeploy({ bakery: owner, butcher: { ...owner, master: 'n2' } }, { master: 'n1' });
    expect([result.error, stepIdsOf(result)]).toEqual([undefined, expect.arrayContaining(['snapshot@n1'])]);
    // A record from an older version lists no external volumes, but Docker reports their use.
    const volumeUsers = [
      {
        kind: 'volume',
        value: 'street-data',
        project: projectOf(identify(repoOf('butcher'), 'master').name),
      },
    ];
    const older = await runDeploy(
      { bakery: owner, butcher: { master: 'n1' } },
      { master: 'n1' },
      volumeUsers,
    );
    expect([older.error, stepIdsOf(older)]).toEqual([undefined, expect.arrayContaining(['keep@n1'])]);
    expect(stepIdsOf(older)).not.toContain('snapshot@n1');
  });

  it.each<[string, object, object, Partial<ReleaseSource>]>([
    ['both own the volume', owner, owner, {}],
    ['the other app writes to the volume', owner, user, {}],
    ["the app writes to the other app's volume", user, owner, { config: external }],
  ])('a move is rejected with a hint if %s', async (_, bakery, butcher, source) => {
    const { error } = await runDeploy({ bakery, butcher }, { master: 'n2' }, [], source);
    expect(error).toMatchObject({
      code: 'refused',
      message: expect.stringMatching(/ cannot run on n2: volume street-data also belongs to butcher_master/),
      hint: expect.stringContaining('Rename the volume'),
    });
  });

  it('the first failover adopts the replica, and the second leaves that data untouched', async () => {
    const first = await runDeploy({ bakery: lost, butcher: lost }, takeover);
    expect([first.error, stepIdsOf(first)]).toEqual([undefined, expect.arrayContaining(['adopt@n2'])]);
    // Both apps are locked, or the second failover could replace the volume under the first app.
    expect(first.locked).toEqual([
      expect.stringContaining('app/bakery'),
      expect.stringContaining('app/butcher'),
    ]);
    expect(first.released.toSorted()).toEqual(first.locked);
    const butcher = { ...owner, master: 'n2' };
    const second = await runDeploy({ bakery: lost, butcher }, takeover);
    expect(second.error).toMatchObject({ code: 'refused', hint: expect.stringContaining('x-covey') });
    // Follow the hint and declare the volume as shared.
    const after = await runDeploy({ bakery: lost, butcher }, takeover, [], shared);
    expect([after.error, stepIdsOf(after)]).toEqual([undefined, expect.not.arrayContaining(['adopt@n2'])]);
  });

  it('a failover is rejected if the replicas may come from either app', async () => {
    const butcher = { ...owner, slave: 'n2' };
    const { error } = await runDeploy({ bakery: lost, butcher }, takeover);
    expect(error).toMatchObject({
      code: 'refused',
      message: expect.stringContaining('replicas from both apps'),
    });
  });

  it("an app that writes to another app's volume can only fail over after that app", async () => {
    const bakery = { ...user, master: 'n9' };
    const attempt = async (master: string) =>
      runDeploy({ bakery, butcher: { ...owner, master } }, takeover, [], { config: external });
    expect((await attempt('n9')).error).toMatchObject({
      hint: expect.stringMatching(/Move or fail over butcher_master\S* to n2 first/),
    });
    expect((await attempt('n2')).error).toBeUndefined();
  });

  it('a rollback restores the data only if no other app owns the volume', async () => {
    const release = (id: string, snapshots?: object) => ({
      record: { repo_url: repoOf('bakery'), branch: 'master', commit: 'c', deploy_id: id, ...owner },
      images: { node: 'n1', ids: {} },
      ended: snapshots ? { at: 1, snapshots } : null,
    });
    const releases = [release('before', { 'street-data': SNAPSHOT }), release('bakery')];
    const attempt = async (others: object) => runDeploy({ bakery: owner, ...others }, {}, [], {}, releases);
    const alone = await attempt({});
    expect([alone.error, stepIdsOf(alone)]).toEqual([undefined, expect.arrayContaining(['restore@n1'])]);
    const both = await attempt({ butcher: owner });
    expect([both.error, stepIdsOf(both)]).toEqual([undefined, expect.not.arrayContaining(['restore@n1'])]);
    expect(both.plans[0]?.warnings?.join()).toContain('street-data is not rolled back with the release');
    // A rollback may return to a release from before the volume was declared external, but not to a
    // release whose volume now belongs to another app.
    const rollBackAfterHandover = (bakery: object) =>
      runDeploy({ bakery, butcher: owner }, {}, [], {}, releases);
    expect((await rollBackAfterHandover({ master: 'n1', outside: outside('shared') })).error).toBeUndefined();
    expect((await rollBackAfterHandover({ master: 'n1', outside: {} })).error).toMatchObject({
      code: 'conflict',
    });
  });

  it('the warning disappears once one app declares the volume external and shared', async () => {
    const declaring = await runDeploy({ bakery: owner, butcher: owner }, { master: 'n1' }, [], shared);
    expect([declaring.error, declaring.plans[0]?.warnings?.join()]).toEqual([
      undefined,
      expect.not.stringContaining('butcher'),
    ]);
    const declared = { master: 'n1', outside: outside('shared') };
    const other = await runDeploy({ bakery: owner, butcher: declared }, { master: 'n1' });
    expect([other.error, other.plans[0]?.warnings?.join()]).toEqual([
      undefined,
      expect.not.stringContaining('butcher'),
    ]);
    const claim = await runDeploy({ butcher: owner }, { master: 'n1' }, [], shared);
    expect(claim.error).toMatchObject({ code: 'conflict' });
  });
});

describe('a CADDYFILE that current rules forbid', () => {
  const CADDYFILE = 'a.example.com {\n\troot * {query.dir}\n\treverse_proxy 10.0.0.1:8500\n}';
  const source = { config: { services: { web: { environment: { CADDYFILE } } } } };
  const attempt = (bakery: object, releases?: object[]) =>
    runDeploy({ bakery: { master: 'n1', ...bakery } }, { master: 'n1' }, [], source, releases);

  it('is rejected in a new commit before anything is built', async () => {
    const { error, done } = await attempt({ commit: 'b' });
    expect(error).toMatchObject({
      code: 'invalid',
      message: expect.stringMatching(/web: CADDYFILE line 2, .*"{query.dir}".* line 3, .*"10\.0\.0\.1:8500"/),
    });
    expect(done).toEqual(['fetch@n1', 'inspect@n1']);
  });

  const past = (deploy_id: string, commit: string) => ({
    record: { repo_url: repoOf('bakery'), branch: 'master', master: 'n1', deploy_id, commit },
    images: { node: 'n1', ids: {} },
    ended: null,
  });
  it.each<[string, object, object[]?]>([
    ['a redeploy', { commit: 'c' }],
    ['a redeploy of a record that names no commit', {}],
    ['a rollback', { commit: 'd' }, [past('before', 'c'), past('bakery', 'd')]],
  ])('causes only a warning for a commit that has already run, in %s', async (_, bakery, releases) => {
    const { error, plans } = await attempt(bakery, releases);
    expect(error).toBeUndefined();
    expect(plans[0]?.warnings).toContainEqual(
      expect.stringMatching(/^A new commit would be rejected for this: .*"{query.dir}"/),
    );
  });
});

it('warns in the plan about a variable that no secret fills', async () => {
  const source = { config: { services: { db: { environment: { PASSWORD: null } } } } };
  const { plans } = await runDeploy({}, { master: 'n1' }, [], source);
  expect(plans[0]?.warnings).toContainEqual(expect.stringContaining('PASSWORD of db is not set'));
});
