import { describe, expect, it } from 'vitest';
import { limitsSchema, type Tenant } from '../../../../src/access/people.ts';
import { describeRelease } from '../../../../src/app/definition/describe.ts';
import { identify, projectOf } from '../../../../src/app/identity.ts';
import { joinObservers } from '../../../../src/engine/operations/log.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { DeployRequest__Output } from '../../../../src/generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import { deploy } from '../../../../src/handlers/apps/deploy/handler.ts';
import type { Deps } from '../../../../src/handlers/deps.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakePeers } from '../../../support/peers.ts';
import { plainKv } from '../../../support/plain-kv.ts';

const limits = limitsSchema.parse({
  repositories: ['git.example.com/*'],
  domains: ['a.example'],
  cpus: 4,
  memory: 4 * 1024 ** 3,
});
const anna: Tenant = { name: 'anna', limits };
const repoOf = (app: string) => `https://git.example.com/${app}`;
const nameOf = (app: string) => identify(repoOf(app), 'master').name;

interface World {
  /** The release's only service. */
  web?: object;
  /** Who asks; undefined: an operator. */
  tenant?: Tenant;
  /** Records by the last part of their repository. */
  records?: Readonly<Record<string, object>>;
  /** `covey/users/anna`; undefined: she is not there. */
  user?: object | undefined;
  takes?: { cpus: number; memory: number } | undefined;
  /** Of that, what runs on n2 too. */
  takesBeside?: { cpus: number; memory: number };
  /** What a peer of an older version does not say. */
  isBounded?: boolean;
  request?: Partial<DeployRequest__Output>;
  /** Records that others write while this deploy waits for the lock. */
  meanwhile?: Readonly<Record<string, object>>;
  /** The same while it goes on, and just as it is committed. */
  during?: Readonly<Record<string, object>>;
  atLast?: Readonly<Record<string, object>>;
  /** What destroyed apps have left, by compose project. */
  left?: Readonly<Record<string, string>>;
  /** What the node says when it is asked what runs. */
  refused?: CoveyError;
}

/** A deploy of `bakery`, commit `new`, on n1: what was asked of the node, written and said. */
async function deployed(world: World) {
  const { tenant, records = {}, isBounded = true, takesBeside } = world;
  const balanced = takesBeside && { nodes: ['n2'], services: ['web'], hosts: [] };
  const takes = 'takes' in world ? world.takes : { cpus: 1, memory: 1024 ** 3 };
  const user = 'user' in world ? world.user : { role: 'tenant', limits };
  const kv = plainKv();
  const write = (all: Readonly<Record<string, object>>) => {
    const common = { branch: 'master', master: 'n1', commit: 'old' };
    for (const [app, record] of Object.entries(all)) {
      const value = { ...common, repo_url: repoOf(app), deploy_id: app, ...record };
      kv.write(`app/${nameOf(app)}`, JSON.stringify(value));
    }
  };
  write(records);
  if (user) kv.write('covey/users/anna', JSON.stringify(user));
  for (const [app, value] of Object.entries(world.left ?? {}))
    kv.write(`covey/left/${projectOf(nameOf(app))}`, value);
  const { transaction } = kv;
  let isLast = true;
  kv.transaction = async (ops) => {
    if (isLast && ops.some(({ key }) => key === `app/${nameOf('bakery')}`)) {
      isLast = false;
      write(world.atLast ?? {});
      if (world.atLast) kv.write('covey/tenants/anna', 'another release');
    }
    return await transaction(ops);
  };
  const before = kv.entries.get(`app/${nameOf('bakery')}`);
  const actions: Action[] = [];
  const warnings: string[] = [];
  const logger = createLogger({ level: 'silent' });
  const release = describeRelease({
    config: { services: { web: world.web ?? {} } },
    project: projectOf(nameOf('bakery')),
    commit: 'new',
    driver: 'ours',
    hasUpdateScript: false,
  });
  const survey = { volumes: [], images: {}, running: true, containers: [], replicas: {} };
  const call = {
    signal: new AbortController().signal,
    caller: { name: 'x', role: 'operator' as const, tenant },
  };
  const deps = {
    node: 'n1',
    logger,
    deployRoot: '/deploy',
    observer: joinObservers([], logger),
    vault: { list: async () => new Map() },
    kv,
    acquire: async () => {
      write(world.meanwhile ?? {});
      const guard = { op: 'check-not-exists', key: 'x' };
      return { ...call, fence: 1, guard, release: async () => undefined };
    },
    members: async () =>
      ['n1', 'n2'].map((name) => ({ name, address: '10.0.0.1', state: 'alive', server: true })),
    performerFor: () => ({
      run: async ({ action }: { action: Action }) => {
        actions.push(action);
        if (action.kind === 'inspect') write(world.during ?? {});
        if (action.kind === 'survey' && world.refused) throw world.refused;
        if (action.kind === 'fetch')
          return { commit: action.commit || 'new', ...(action.bounds && isBounded && { isBounded }) };
        if (action.kind === 'inspect')
          return {
            ...release,
            commit: action.commit,
            ...(action.owned && takes && { takes, takesBeside, balanced }),
          };
        return action.kind === 'survey' ? { ...survey, holds: false, creates: false } : undefined;
      },
      undo: async () => undefined,
    }),
    peer: fakePeers(),
    faults: { reach: async () => undefined },
    bounds: { undo: 1_000, observe: 1_000, acknowledge: 1_000, hold: 1_000 },
  } as unknown as Deps;
  const request = {
    repo: repoOf('bakery'),
    branch: 'master',
    master: 'n1',
    slave: '',
    requestId: 'r1',
    update: false,
    fromReplica: false,
    sameCommit: false,
    wait: false,
    planOnly: false,
    ...world.request,
  } as DeployRequest__Output;
  const progress: Progress[] = [];
  const error = await (async () => {
    for await (const each of deploy(deps)(request, call)) progress.push(each as Progress);
  })().then(
    () => undefined,
    (thrown: unknown) => thrown as CoveyError,
  );
  warnings.push(...progress.flatMap(({ warning, plan }) => [warning ?? [], plan?.warnings ?? []].flat()));
  const after = kv.entries.get(`app/${nameOf('bakery')}`);
  const record = after && after !== before ? JSON.parse(after.value) : undefined;
  const of = <K extends Action['kind']>(kind: K) =>
    actions.find((action): action is Extract<Action, { kind: K }> => action.kind === kind);
  const plan = progress.find((each) => each.plan)?.plan;
  return { error, warnings, plan, record, fetch: of('fetch'), inspect: of('inspect'), survey: of('survey') };
}

const own = { bakery: { owner: 'anna' } };

describe('an app is of the tenant who deployed it first', () => {
  it('and is judged by the limits, on its node', async () => {
    const { error, record, fetch, inspect } = await deployed({ tenant: anna });
    expect(error).toBeUndefined();
    expect(record).toMatchObject({ owner: 'anna', takes: { cpus: 1, memory: 1024 ** 3 } });
    expect(fetch?.bounds).toEqual({ repositories: ['git.example.com/*'], ran: [] });
    expect(inspect?.owned).toMatchObject({ name: 'anna', limits, ran: false });
  });

  it('also when an operator deploys a new commit', async () => {
    const { record, inspect } = await deployed({ records: own });
    expect(record).toMatchObject({ owner: 'anna', commit: 'new' });
    expect(inspect?.owned).toMatchObject({ name: 'anna', limits, ran: false });
  });

  it("while an operators' app stays theirs, and is not judged", async () => {
    const { record, fetch, inspect } = await deployed({ records: { bakery: {} } });
    expect(record).not.toHaveProperty('owner');
    expect(record).not.toHaveProperty('takes');
    expect([fetch, inspect]).toEqual([
      expect.not.objectContaining({ bounds: expect.anything() }),
      expect.not.objectContaining({ owned: expect.anything() }),
    ]);
  });
});

it("no field of a tenant's warning names another app, and its reason is never redacted", async () => {
  const outside = { volumes: [], external: [], networks: [], folders: ['/srv/inbox'] };
  const { plan } = await deployed({
    tenant: anna,
    records: { bank: { outside, volumes: ['directory', 'volume'] } },
    web: { volumes: [{ type: 'bind', source: '/srv/inbox', target: '/inbox' }] },
  });
  expect(plan?.warningDetails).toContainEqual(
    expect.objectContaining({ kind: 'volume', reason: 'directory-shared', app: nameOf('bakery') }),
  );
  expect(JSON.stringify(plan)).not.toContain('bank');
});

describe('what a tenant may not have is refused before anything is written', () => {
  it.each<[string, World, string, RegExp]>([
    [
      "an operators' app",
      { tenant: anna, records: { bakery: {} } },
      'conflict',
      /^The app name \S+ is already taken\.$/,
    ],
    [
      "another tenant's app",
      { tenant: anna, records: { bakery: { owner: 'ben' } } },
      'conflict',
      /^The app name \S+ is already taken\.$/,
    ],
    [
      'more than is left by other apps of the tenant',
      { tenant: anna, records: { shop: { owner: 'anna', takes: { cpus: 3.5, memory: 0 } } } },
      'denied',
      /4.5 CPUs \(limit: 4\)/,
    ],
    [
      'more than the limit on all nodes of an app together',
      { tenant: anna, takes: { cpus: 3, memory: 0 }, takesBeside: { cpus: 2, memory: 0 } },
      'denied',
      /5 CPUs \(limit: 4\)/,
    ],
    [
      'a peer that does not keep to bounds',
      { tenant: anna, isBounded: false },
      'refused',
      /n1 runs an older version/,
    ],
    ['a peer that does not judge', { tenant: anna, takes: undefined }, 'refused', /n1 runs an older version/],
    [
      'a new commit of nobody',
      { records: own, user: undefined },
      'refused',
      /anna, who is no longer a tenant/,
    ],
    [
      'a new commit of who is none',
      { records: own, user: { role: 'viewer' } },
      'refused',
      /no longer a tenant/,
    ],
  ])('%s', async (_, world, code, message) => {
    const { error, record } = await deployed(world);
    expect(error).toBeInstanceOf(CoveyError);
    expect(error).toMatchObject({ code, message: expect.stringMatching(message) });
    expect(record).toBeUndefined();
  });
});

it("an app that becomes the operators' while a tenant waits for its lock stays theirs", async () => {
  const { error, inspect } = await deployed({ tenant: anna, meanwhile: { bakery: {} } });
  expect(error).toMatchObject({
    code: 'conflict',
    message: expect.stringMatching(/^The app name \S+ is already taken/),
  });
  expect(inspect).toBeUndefined();
});

describe('what an app has left stays whose it was', () => {
  it.each([
    ['his own', 'anna', undefined],
    ["another tenant's", 'ben', 'conflict'],
    ["the operators'", '', 'conflict'],
  ])('%s', async (_, value, code) => {
    const { error, record } = await deployed({ tenant: anna, left: { bakery: value } });
    expect([error?.code, record?.owner]).toEqual([code, code === undefined ? 'anna' : undefined]);
  });

  it('and operators may have it', async () => {
    expect((await deployed({ left: { bakery: 'ben' } })).error).toBeUndefined();
  });
});

describe.each(['during', 'atLast'] as const)('of two deploys that go on together (%s)', (when) => {
  const one = { ...anna, limits: { ...limits, apps: 1 } };
  const shop = { owner: 'anna', takes: { cpus: 3.5, memory: 0 } };
  it.each<[string, World, string]>([
    ['no one more than there may be is committed', { tenant: one }, 'app limit: 1 of 1 in use'],
    ['none that takes too much', { tenant: anna }, '4.5 CPUs (limit: 4)'],
  ])('%s', async (_, world, message) => {
    const { error, record } = await deployed({ ...world, [when]: { shop } });
    expect(error).toMatchObject({ code: 'denied', message: expect.stringContaining(message) });
    expect(record).toBeUndefined();
  });

  it('both are committed where there is room', async () => {
    const { error, record } = await deployed({ tenant: anna, [when]: { shop: { owner: 'anna' } } });
    expect(error).toBeUndefined();
    expect(record).toMatchObject({ owner: 'anna' });
  });
});

describe('what ran goes on', () => {
  const again = { request: { sameCommit: true }, records: own };

  it('with lower limits, and that is told', async () => {
    const { error, warnings, inspect, fetch } = await deployed({ ...again, takes: { cpus: 9, memory: 0 } });
    expect(error).toBeUndefined();
    expect(inspect?.owned?.ran).toBe(true);
    expect(fetch?.bounds?.ran).toEqual(['old']);
    expect(warnings).toContainEqual(expect.stringMatching(/9 CPUs \(limit: 4\)/));
  });

  it.each<[string, World]>([
    ['without its tenant', { ...again, user: undefined }],
    ['on a peer of an older version', { ...again, isBounded: false, takes: undefined }],
  ])('%s', async (_, world) => {
    const { error, record } = await deployed(world);
    expect(error).toBeUndefined();
    expect(record).toMatchObject({ owner: 'anna', commit: 'old' });
  });
});

it('the node of a new app learns where it comes from, and whose its secrets are', async () => {
  const first = { repo: repoOf('bakery'), branch: 'master', owner: 'anna' };
  expect((await deployed({ tenant: anna })).survey).toMatchObject({ first });
  expect((await deployed({ tenant: anna, records: own })).survey).not.toHaveProperty('first.repo');
});

it('a tenant does not read whose names are taken, and an operator does', async () => {
  const shop = { ct: { web: `${projectOf(nameOf('bakery'))}-web-1` } };
  const told = (tenant?: Tenant) => deployed({ ...(tenant && { tenant }), records: { shop } });
  const [toAnna, toOperator] = [await told(anna), await told()];
  expect(toOperator.error?.message).toContain(nameOf('shop'));
  expect(toAnna.error).toMatchObject({ code: 'conflict', message: expect.stringContaining('another app') });
  expect(`${toAnna.error?.message} ${toAnna.error?.hint}`).not.toContain(nameOf('shop'));
  // As in every answer: not the name of somebody's volume either, and his own stay.
  const [theirs, hers] = ['vault', `${projectOf(nameOf('bakery'))}-web-1`];
  const both = { shop: { ...shop, volumes: [theirs] }, bakery: { owner: 'anna' } };
  const refused = new CoveyError('refused', `${hers} writes to ${theirs}`);
  const hidden = await deployed({ tenant: anna, records: both, refused });
  expect(hidden.error?.message).toBe(`${hers} writes to another app`);
});
