import { describe, expect, it } from 'vitest';
import { describeRelease, type Source } from '../../../../../src/app/definition/describe.ts';
import { identify, projectOf } from '../../../../../src/app/identity.ts';
import { joinObservers } from '../../../../../src/engine/operations/log.ts';
import type { Action } from '../../../../../src/engine/plan.ts';
import type { DeployRequest__Output } from '../../../../../src/generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../../../src/generated/covey/v1/Progress.ts';
import type { RollbackRequest__Output } from '../../../../../src/generated/covey/v1/RollbackRequest.ts';
import { deploy } from '../../../../../src/handlers/apps/deploy/handler.ts';
import { rollback } from '../../../../../src/handlers/apps/rollback.ts';
import type { Deps } from '../../../../../src/handlers/deps.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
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
 * Three nodes with these records; what a deploy of the app `bakery` with that compose file has
 * nodes do, what it says, and how it ends.
 */
async function deployed(
  records: Readonly<Record<string, object>>,
  places: Partial<DeployRequest__Output>,
  others: object[] = [],
  source: Partial<Source> = {},
  /** Of `bakery`: then it goes back to the first of them instead. */
  releases: object[] = [],
  /** Keys that come into Consul while its images are built. */
  meanwhile: Readonly<Record<string, object>> = {},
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
      replicas: { 'street-data': { snapshot: SNAPSHOT, at: 1 } },
    },
  };
  const logger = createLogger({ level: 'silent' });
  const deps = {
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
        for (const [key, value] of action.kind === 'build' ? Object.entries(meanwhile) : [])
          entries.push({ key, value: JSON.stringify(value), modifyIndex: 8, createIndex: 8 });
        if (action.kind === 'survey') needed.push(action.host?.external.map(({ name }) => name));
        if (action.kind !== 'inspect') return results[action.kind];
        const { isOld = false, nodes = [] } = action;
        const about = { config, project, commit: 'c', driver, hasUpdateScript: false, isOld, nodes };
        return describeRelease({ ...about, ...source });
      },
      undo: async () => undefined,
    }),
    peer: fakePeers({
      Snapshots: async () => ({ snapshots: [SNAPSHOT] }),
      Observe: async () => ({ containers: [] }),
    }),
    faults: { reach: async () => undefined },
    bounds: { undo: 1_000, observe: 1_000, acknowledge: 1_000, hold: 1_000 },
  } as unknown as Deps;
  const request = {
    repo: repoOf('bakery'),
    branch: 'master',
    master: '',
    slave: '',
    requestId: '',
    ...places,
  };
  const said: Progress[] = [];
  const run = async () => {
    const how = { update: false, wait: false, fromReplica: false, sameCommit: false, planOnly: true };
    const back = { app, to: '', from: '', codeOnly: false, dataOnly: false, ...how, requestId: '' };
    const progress =
      releases.length > 0
        ? rollback(deps)(back as RollbackRequest__Output, call)
        : deploy(deps)({ ...how, ...request } as DeployRequest__Output, call);
    for await (const each of progress) said.push(each);
  };
  const error = await run().then(
    () => undefined,
    (thrown: unknown) => thrown,
  );
  return { done, needed, locked, released, error, plans: said.flatMap(({ plan }) => plan ?? []) };
}

it.each(['n1', 'n2'])(
  'is refused on %s before anything is built or stopped where another app has its volume',
  async (master) => {
    const butcher = { master: 'n1', volumes: ['street-data'] };
    const { done, error } = await deployed({ butcher }, { master, planOnly: false });
    expect(error).toMatchObject({
      code: 'conflict',
      message: expect.stringMatching(/volume street-data belongs to butcher_master/),
    });
    expect(done).toEqual([`fetch@${master}`, `inspect@${master}`, `survey@${master}`]);
  },
);

describe('where another app wants its volume while the images are built', () => {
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
  const beside = (keys: Record<string, object>) =>
    deployed({}, { master: 'n1', planOnly: false }, [], {}, [], keys);

  it.each([
    ['has it by now', { [`app/${name}`]: record }],
    ['is about to start', journal(['check@n1'])],
  ])('it is refused before it starts if that one %s', async (_, keys) => {
    const { done, error } = await beside(keys);
    expect(error).toMatchObject({
      code: 'conflict',
      message: expect.stringMatching(/volume street-data belongs to butcher_master/),
    });
    expect(done.at(-1)).toBe('build@n1');
  });

  it.each([
    ['still builds, and will ask later', journal([])],
    ['has a journal that nobody can read', { [`covey/journal/${name}`]: { steps: 1 } }],
  ])('it goes on if that one %s', async (_, keys) => {
    expect((await beside(keys)).done).toContain('start@n1');
  });
});

it('is refused before anything is done where the record of the app cannot be read: where it runs nobody knows', async () => {
  const { done, error } = await deployed({ bakery: { master: 1 } }, { master: 'n1', planOnly: false });
  expect(error).toMatchObject({ code: 'invalid', message: expect.stringContaining('master: ') });
  expect(done).toEqual([]);
});

it('is refused too where only the containers on the node show whose the volume is', async () => {
  const project = projectOf(identify(repoOf('butcher'), 'master').name);
  const seen = [{ kind: 'volume', value: 'street-data', project }];
  const { error } = await deployed({ butcher: { master: 'n1' } }, { master: 'n1' }, seen);
  expect(error).toMatchObject({ code: 'conflict', message: expect.stringContaining('butcher_master') });
});

it('warns of a container of another app that writes to a volume which the undo puts back, and goes on', async () => {
  const project = projectOf(identify(repoOf('butcher'), 'master').name);
  const seen = [{ kind: 'volume', value: 'old-data', project, writer: 'butcher-import-1' }];
  const apps = { bakery: { master: 'n1', volumes: ['old-data'] }, butcher: { master: 'n1' } };
  const { error, plans } = await deployed(apps, { master: 'n1' }, seen);
  expect(error).toBeUndefined();
  expect(plans[0]?.warnings?.join()).toContain(
    'butcher-import-1 does not belong to the app and can write to volume old-data',
  );
});

it('takes nothing from another app where both had one volume, and one of them gives it up', async () => {
  const both = { master: 'n1', volumes: ['old-data'] };
  const { plans } = await deployed({ bakery: both, butcher: both }, { master: 'n1' });
  expect(plans[0]?.warnings?.join()).not.toContain('old-data');
  const alone = await deployed({ bakery: both }, { master: 'n1' });
  expect(alone.plans[0]?.warnings?.join()).toContain('old-data is no longer declared, so it is removed');
});

it('takes its data along though another app reads it', async () => {
  const external = [{ name: 'street-data', use: 'read' }];
  const butcher = { master: 'n1', outside: { external } };
  const bakery = { master: 'n1', volumes: ['street-data'] };
  const { error, plans } = await deployed({ bakery, butcher }, { master: 'n2' });
  expect(error).toBeUndefined();
  expect(plans[0]?.steps?.map(({ id }) => id)).toEqual(expect.arrayContaining(['send@n1', 'adopt@n2']));
});

it('asks the node for what is external, unless update.sh runs there before the start, and may make it', async () => {
  const networks = { office: { name: 'office', external: true } };
  const source = { config: { services: { web: { networks: { office: null } } }, networks } };
  const needed = async (update: boolean, hasUpdateScript: boolean) =>
    (await deployed({}, { master: 'n1', update }, [], { ...source, hasUpdateScript })).needed;
  expect(await needed(false, true)).toEqual([['office']]);
  expect(await needed(true, false)).toEqual([['office']]);
  expect(await needed(true, true)).toEqual([[]]);
});

it('leaves master and slave as they are where none is named, and says what goes where the slave is left out', async () => {
  const bakery = { master: 'n1', slave: 'n2', volumes: ['street-data'] };
  const again = await deployed({ bakery }, {});
  expect([again.error, again.plans[0]?.steps?.map(({ node }) => node)]).toEqual([
    undefined,
    expect.arrayContaining(['n1', 'n2']),
  ]);
  expect(again.plans[0]?.warnings?.join()).not.toContain('no longer has a slave');
  const forgotten = await deployed({ bakery }, { master: 'n1' });
  expect(forgotten.plans[0]?.warnings?.join()).toContain('no longer has a slave (it was n2)');
});

describe('where two apps have one volume by now, as versions before allowed', () => {
  const outside = (use: 'alone' | 'shared') => ({ external: [{ name: 'street-data', use }] });
  const external = { ...config, volumes: { data: { name: 'street-data', external: true } } };
  const shared = { config: { ...external, 'x-covey': { shared: ['data'] } } };
  const owner = { master: 'n1', volumes: ['street-data'] };
  const user = { master: 'n1', outside: outside('alone') };
  const lost = { ...owner, master: 'n9', slave: 'n2' };
  const takeover = { master: 'n2', fromReplica: true };
  type Step = { id?: string; action?: string };
  const idsOf = ({ plans }: Awaited<ReturnType<typeof deployed>>) =>
    (plans[0]?.steps as Step[] | undefined)?.map(({ id }) => id);

  it.each<[string, object, object, Partial<Source>]>([
    ['both own it', owner, owner, {}],
    ['the other one only writes to it', owner, user, {}],
    ['it only writes to what the other one owns', user, owner, { config: external }],
  ])('a redeploy goes on, and says so: %s', async (_, bakery, butcher, source) => {
    const found = await deployed({ bakery, butcher }, { master: 'n1' }, [], source);
    expect(found.error).toBeUndefined();
    expect(found.plans[0]?.warnings?.join()).toMatch(/street-data also belongs to butcher_master/);
    // Its undo would put the data back under the other one.
    expect(idsOf(found)).not.toContain('snapshot@n1');
  });

  it('undoes the data of a redeploy where the other one has its own on another node', async () => {
    const found = await deployed({ bakery: owner, butcher: { ...owner, master: 'n2' } }, { master: 'n1' });
    expect([found.error, idsOf(found)]).toEqual([undefined, expect.arrayContaining(['snapshot@n1'])]);
    // A record of an older version does not tell of external volumes, but Docker does.
    const seen = [
      {
        kind: 'volume',
        value: 'street-data',
        project: projectOf(identify(repoOf('butcher'), 'master').name),
      },
    ];
    const older = await deployed({ bakery: owner, butcher: { master: 'n1' } }, { master: 'n1' }, seen);
    expect([older.error, idsOf(older)]).toEqual([undefined, expect.arrayContaining(['keep@n1'])]);
    expect(idsOf(older)).not.toContain('snapshot@n1');
  });

  it.each<[string, object, object, Partial<Source>]>([
    ['both own it', owner, owner, {}],
    ['the other one writes to it', owner, user, {}],
    ['it writes to what the other one owns', user, owner, { config: external }],
  ])('a move of one of them is refused, with the way out: %s', async (_, bakery, butcher, source) => {
    const { error } = await deployed({ bakery, butcher }, { master: 'n2' }, [], source);
    expect(error).toMatchObject({
      code: 'refused',
      message: expect.stringMatching(/ cannot run on n2: volume street-data also belongs to butcher_master/),
      hint: expect.stringContaining('Rename the volume'),
    });
  });

  it('the first takes over with the data, and the second changes nothing of what that one has', async () => {
    const first = await deployed({ bakery: lost, butcher: lost }, takeover);
    expect([first.error, idsOf(first)]).toEqual([undefined, expect.arrayContaining(['adopt@n2'])]);
    // At once they would both put the replica in place, the second one under the first.
    expect(first.locked).toEqual([
      expect.stringContaining('app/bakery'),
      expect.stringContaining('app/butcher'),
    ]);
    expect(first.released.toSorted()).toEqual(first.locked);
    const butcher = { ...owner, master: 'n2' };
    const second = await deployed({ bakery: lost, butcher }, takeover);
    expect(second.error).toMatchObject({ code: 'refused', hint: expect.stringContaining('x-covey') });
    // As the hint says.
    const after = await deployed({ bakery: lost, butcher }, takeover, [], shared);
    expect([after.error, idsOf(after)]).toEqual([undefined, expect.not.arrayContaining(['adopt@n2'])]);
  });

  it('a takeover is refused where replicas of both may be', async () => {
    const butcher = { ...owner, slave: 'n2' };
    const { error } = await deployed({ bakery: lost, butcher }, takeover);
    expect(error).toMatchObject({
      code: 'refused',
      message: expect.stringContaining('replicas from both apps'),
    });
  });

  it('who writes to the volume of another one follows that one', async () => {
    const bakery = { ...user, master: 'n9' };
    const found = async (master: string) =>
      deployed({ bakery, butcher: { ...owner, master } }, takeover, [], { config: external });
    expect((await found('n9')).error).toMatchObject({
      hint: expect.stringMatching(/Move or fail over butcher_master\S* to n2 first/),
    });
    expect((await found('n2')).error).toBeUndefined();
  });

  it('a rollback goes back to the code, and to the data where no other one has it', async () => {
    const release = (id: string, snapshots?: object) => ({
      record: { repo_url: repoOf('bakery'), branch: 'master', commit: 'c', deploy_id: id, ...owner },
      images: { node: 'n1', ids: {} },
      ended: snapshots ? { at: 1, snapshots } : null,
    });
    const releases = [release('before', { 'street-data': SNAPSHOT }), release('bakery')];
    const found = async (others: object) => deployed({ bakery: owner, ...others }, {}, [], {}, releases);
    const alone = await found({});
    expect([alone.error, idsOf(alone)]).toEqual([undefined, expect.arrayContaining(['restore@n1'])]);
    const both = await found({ butcher: owner });
    expect([both.error, idsOf(both)]).toEqual([undefined, expect.not.arrayContaining(['restore@n1'])]);
    expect(both.plans[0]?.warnings?.join()).toContain('street-data is not rolled back with the release');
    // Also to a release from before it said that the volume is external; not to one whose volume
    // has become another one's.
    const gone = (bakery: object) => deployed({ bakery, butcher: owner }, {}, [], {}, releases);
    expect((await gone({ master: 'n1', outside: outside('shared') })).error).toBeUndefined();
    expect((await gone({ master: 'n1', outside: {} })).error).toMatchObject({ code: 'conflict' });
  });

  it('one of them ends it: it says that the volume is external and shared', async () => {
    const ending = await deployed({ bakery: owner, butcher: owner }, { master: 'n1' }, [], shared);
    expect([ending.error, ending.plans[0]?.warnings?.join()]).toEqual([
      undefined,
      expect.not.stringContaining('butcher'),
    ]);
    const ended = { master: 'n1', outside: outside('shared') };
    const other = await deployed({ bakery: owner, butcher: ended }, { master: 'n1' });
    expect([other.error, other.plans[0]?.warnings?.join()]).toEqual([
      undefined,
      expect.not.stringContaining('butcher'),
    ]);
    const claim = await deployed({ butcher: owner }, { master: 'n1' }, [], shared);
    expect(claim.error).toMatchObject({ code: 'conflict' });
  });
});

describe('what a site may not say any more', () => {
  const CADDYFILE = 'a.example.com {\n\troot * {query.dir}\n\treverse_proxy 10.0.0.1:8500\n}';
  const source = { config: { services: { web: { environment: { CADDYFILE } } } } };
  const found = (bakery: object, releases?: object[]) =>
    deployed({ bakery: { master: 'n1', ...bakery } }, { master: 'n1' }, [], source, releases);

  it('is refused of a new commit in the plan, before anything is built', async () => {
    const { error, done } = await found({ commit: 'b' });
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
    ['again', { commit: 'c' }],
    ['again, of a record that names no commit', {}],
    ['by a rollback', { commit: 'd' }, [past('before', 'c'), past('bakery', 'd')]],
  ])('is told of what ran, which is started %s', async (_, bakery, releases) => {
    const { error, plans } = await found(bakery, releases);
    expect(error).toBeUndefined();
    expect(plans[0]?.warnings).toContainEqual(
      expect.stringMatching(/^A new commit would be rejected for this: .*"{query.dir}"/),
    );
  });
});

it('warns in the plan about a variable that no secret fills', async () => {
  const source = { config: { services: { db: { environment: { PASSWORD: null } } } } };
  const { plans } = await deployed({}, { master: 'n1' }, [], source);
  expect(plans[0]?.warnings).toContainEqual(expect.stringContaining('PASSWORD of db is not set'));
});
