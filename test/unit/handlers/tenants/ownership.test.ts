import { describe, expect, it } from 'vitest';
import { limitsSchema, type Tenant } from '../../../../src/access/people.ts';
import { describeRelease } from '../../../../src/app/definition/describe.ts';
import { identify, projectOf } from '../../../../src/app/identity.ts';
import { joinObservers } from '../../../../src/engine/operations/log.ts';
import type { Action } from '../../../../src/engine/plan.ts';
import type { DeployRequest__Output } from '../../../../src/generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import { deployHandler } from '../../../../src/handlers/apps/deploy/handler.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeContext } from '../../../support/context.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakePeers } from '../../../support/peers.ts';

const limits = limitsSchema.parse({
  repositories: ['git.example.com/*'],
  domains: ['a.example'],
  cpus: 4,
  memory: 4 * 1024 ** 3,
});
const anna: Tenant = { name: 'anna', limits };
const repoOf = (app: string) => `https://git.example.com/${app}`;
const nameOf = (app: string) => identify(repoOf(app), 'master').name;

interface Scenario {
  /** The release's only service. */
  web?: object;
  /** The caller. Undefined for an operator. */
  tenant?: Tenant;
  /** Records by the last path segment of their repository. */
  records?: Readonly<Record<string, object>>;
  /** The value of `covey/users/anna`. Undefined if the user does not exist. */
  user?: object | undefined;
  takes?: { cpus: number; memory: number } | undefined;
  /** The part of `takes` that also runs on n2. */
  takesBeside?: { cpus: number; memory: number };
  request?: Partial<DeployRequest__Output>;
  /** Records that other operations write while this deploy waits for the lock. */
  meanwhile?: Readonly<Record<string, object>>;
  /** Records written during the deploy (`during`) and just before its commit (`atLast`). */
  during?: Readonly<Record<string, object>>;
  atLast?: Readonly<Record<string, object>>;
  /** The former owners of destroyed apps, by app. */
  left?: Readonly<Record<string, string>>;
  /** The error with which the node's survey fails. */
  refused?: CoveyError;
}

/**
 * Deploys commit `new` of `bakery` on n1. Returns the node's actions, the written record, the
 * warnings and the error, if any.
 */
async function runDeploy(scenario: Scenario) {
  const { tenant, records = {}, takesBeside } = scenario;
  const balanced = takesBeside && { nodes: ['n2'], services: ['web'], hosts: [] };
  const takes = 'takes' in scenario ? scenario.takes : { cpus: 1, memory: 1024 ** 3 };
  const user = 'user' in scenario ? scenario.user : { role: 'tenant', limits };
  const kv = fakeKv();
  const write = (all: Readonly<Record<string, object>>) => {
    const common = { branch: 'master', master: 'n1', commit: 'old' };
    for (const [app, record] of Object.entries(all)) {
      const value = { ...common, repo_url: repoOf(app), deploy_id: app, ...record };
      kv.write(`app/${nameOf(app)}`, JSON.stringify(value));
    }
  };
  write(records);
  if (user) kv.write('covey/users/anna', JSON.stringify(user));
  for (const [app, value] of Object.entries(scenario.left ?? {}))
    kv.write(`covey/left/${projectOf(nameOf(app))}`, value);
  const { transaction } = kv;
  let isLast = true;
  kv.transaction = async (ops) => {
    if (isLast && ops.some(({ key }) => key === `app/${nameOf('bakery')}`)) {
      isLast = false;
      write(scenario.atLast ?? {});
      if (scenario.atLast) kv.write('covey/tenants/anna', 'another release');
    }
    return await transaction(ops);
  };
  const before = kv.entries.get(`app/${nameOf('bakery')}`);
  const actions: Action[] = [];
  const warnings: string[] = [];
  const logger = createLogger({ level: 'silent' });
  const release = describeRelease({
    config: { services: { web: scenario.web ?? {} } },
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
  const deps = fakeContext({
    node: 'n1',
    logger,
    deployRoot: '/deploy',
    observer: joinObservers([], logger),
    vault: { list: async () => new Map() },
    kv,
    acquire: async () => {
      write(scenario.meanwhile ?? {});
      const guard = { op: 'check-not-exists', key: 'x' };
      return { ...call, fence: 1, guard, release: async () => undefined };
    },
    members: async () =>
      ['n1', 'n2'].map((name) => ({ name, address: '10.0.0.1', state: 'alive', server: true })),
    performerFor: () => ({
      run: async ({ action }: { action: Action }) => {
        actions.push(action);
        if (action.kind === 'inspect') write(scenario.during ?? {});
        if (action.kind === 'survey' && scenario.refused) throw scenario.refused;
        if (action.kind === 'fetch') return { commit: action.commit || 'new' };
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
    timeouts: { undo: 1_000, observe: 1_000, acknowledge: 1_000, hold: 1_000 },
  });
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
    ...scenario.request,
  } as DeployRequest__Output;
  const progress: Progress[] = [];
  const error = await (async () => {
    for await (const each of deployHandler(deps)(request, call)) progress.push(each as Progress);
  })().then(
    () => undefined,
    (thrown: unknown) => thrown as CoveyError,
  );
  warnings.push(...progress.flatMap(({ warning, plan }) => [warning ?? [], plan?.warnings ?? []].flat()));
  const after = kv.entries.get(`app/${nameOf('bakery')}`);
  const record = after && after !== before ? JSON.parse(after.value) : undefined;
  const actionOf = <K extends Action['kind']>(kind: K) =>
    actions.find((action): action is Extract<Action, { kind: K }> => action.kind === kind);
  const plan = progress.find((each) => each.plan)?.plan;
  return {
    error,
    warnings,
    plan,
    record,
    fetch: actionOf('fetch'),
    inspect: actionOf('inspect'),
    survey: actionOf('survey'),
  };
}

const own = { bakery: { owner: 'anna' } };

describe('app ownership', () => {
  it("the first tenant to deploy an app owns it, and its node checks the tenant's limits", async () => {
    const { error, record, fetch, inspect } = await runDeploy({ tenant: anna });
    expect(error).toBeUndefined();
    expect(record).toMatchObject({ owner: 'anna', takes: { cpus: 1, memory: 1024 ** 3 } });
    expect(fetch?.bounds).toEqual({ repositories: ['git.example.com/*'], ran: [] });
    expect(inspect?.owned).toMatchObject({ name: 'anna', limits, ran: false });
  });

  it("the owner's limits also apply if an operator deploys a new commit", async () => {
    const { record, inspect } = await runDeploy({ records: own });
    expect(record).toMatchObject({ owner: 'anna', commit: 'new' });
    expect(inspect?.owned).toMatchObject({ name: 'anna', limits, ran: false });
  });

  it('an app of the operators gets no owner and no policy check', async () => {
    const { record, fetch, inspect } = await runDeploy({ records: { bakery: {} } });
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
  const { plan } = await runDeploy({
    tenant: anna,
    records: { bank: { outside, volumes: ['directory', 'volume'] } },
    web: { volumes: [{ type: 'bind', source: '/srv/inbox', target: '/inbox' }] },
  });
  expect(plan?.warningDetails).toContainEqual(
    expect.objectContaining({ kind: 'volume', reason: 'directory-shared', app: nameOf('bakery') }),
  );
  expect(JSON.stringify(plan)).not.toContain('bank');
});

describe('a deploy is rejected before anything is written', () => {
  it.each<[string, Scenario, string, RegExp]>([
    [
      'if a tenant deploys an app of the operators',
      { tenant: anna, records: { bakery: {} } },
      'conflict',
      /^The app name \S+ is already taken\.$/,
    ],
    [
      "if a tenant deploys another tenant's app",
      { tenant: anna, records: { bakery: { owner: 'ben' } } },
      'conflict',
      /^The app name \S+ is already taken\.$/,
    ],
    [
      "if the tenant's other apps leave too little quota",
      { tenant: anna, records: { shop: { owner: 'anna', takes: { cpus: 3.5, memory: 0 } } } },
      'denied',
      /4.5 CPUs \(limit: 4\)/,
    ],
    [
      "if the app's services on all nodes together exceed the quota",
      { tenant: anna, takes: { cpus: 3, memory: 0 }, takesBeside: { cpus: 2, memory: 0 } },
      'denied',
      /5 CPUs \(limit: 4\)/,
    ],
    [
      'if the peer does not check the tenant policy',
      { tenant: anna, takes: undefined },
      'refused',
      /n1 has not checked the app/,
    ],
    [
      'for a new commit if the owner no longer exists',
      { records: own, user: undefined },
      'refused',
      /anna, who is no longer a tenant/,
    ],
    [
      'for a new commit if the owner is no longer a tenant',
      { records: own, user: { role: 'viewer' } },
      'refused',
      /no longer a tenant/,
    ],
  ])('%s', async (_, scenario, code, message) => {
    const { error, record } = await runDeploy(scenario);
    expect(error).toBeInstanceOf(CoveyError);
    expect(error).toMatchObject({ code, message: expect.stringMatching(message) });
    expect(record).toBeUndefined();
  });
});

it("rejects a tenant's deploy if an operator creates the app while it waits for the lock", async () => {
  const { error, inspect } = await runDeploy({ tenant: anna, meanwhile: { bakery: {} } });
  expect(error).toMatchObject({
    code: 'conflict',
    message: expect.stringMatching(/^The app name \S+ is already taken/),
  });
  expect(inspect).toBeUndefined();
});

describe('the name of a destroyed app', () => {
  it.each([
    ['is available to the tenant who owned it', 'anna', undefined],
    ['is taken if another tenant owned it', 'ben', 'conflict'],
    ['is taken for a tenant if the operators owned it', '', 'conflict'],
  ])('%s', async (_, value, code) => {
    const { error, record } = await runDeploy({ tenant: anna, left: { bakery: value } });
    expect([error?.code, record?.owner]).toEqual([code, code === undefined ? 'anna' : undefined]);
  });

  it('is always available to operators', async () => {
    expect((await runDeploy({ left: { bakery: 'ben' } })).error).toBeUndefined();
  });
});

describe.each(['during', 'atLast'] as const)('two concurrent deploys of a tenant (%s)', (when) => {
  const one = { ...anna, limits: { ...limits, apps: 1 } };
  const shop = { owner: 'anna', takes: { cpus: 3.5, memory: 0 } };
  it.each<[string, Scenario, string]>([
    ['the second is rejected if it exceeds the app limit', { tenant: one }, 'app limit: 1 of 1 in use'],
    ['the second is rejected if it exceeds the CPU quota', { tenant: anna }, '4.5 CPUs (limit: 4)'],
  ])('%s', async (_, scenario, message) => {
    const { error, record } = await runDeploy({ ...scenario, [when]: { shop } });
    expect(error).toMatchObject({ code: 'denied', message: expect.stringContaining(message) });
    expect(record).toBeUndefined();
  });

  it('both are committed if the quotas allow it', async () => {
    const { error, record } = await runDeploy({ tenant: anna, [when]: { shop: { owner: 'anna' } } });
    expect(error).toBeUndefined();
    expect(record).toMatchObject({ owner: 'anna' });
  });
});

describe('a commit that has already run can be redeployed', () => {
  const again = { request: { sameCommit: true }, records: own };

  it('with a warning if it now exceeds the quota', async () => {
    const { error, warnings, inspect, fetch } = await runDeploy({ ...again, takes: { cpus: 9, memory: 0 } });
    expect(error).toBeUndefined();
    expect(inspect?.owned?.ran).toBe(true);
    expect(fetch?.bounds?.ran).toEqual(['old']);
    expect(warnings).toContainEqual(expect.stringMatching(/9 CPUs \(limit: 4\)/));
  });

  it.each<[string, Scenario]>([
    ['after its owner was removed', { ...again, user: undefined }],
    ['on an older peer', { ...again, takes: undefined }],
  ])('%s', async (_, scenario) => {
    const { error, record } = await runDeploy(scenario);
    expect(error).toBeUndefined();
    expect(record).toMatchObject({ owner: 'anna', commit: 'old' });
  });
});

it('the survey includes the repository and the owner only for a new app', async () => {
  const first = { repo: repoOf('bakery'), branch: 'master', owner: 'anna' };
  expect((await runDeploy({ tenant: anna })).survey).toMatchObject({ first });
  expect((await runDeploy({ tenant: anna, records: own })).survey).not.toHaveProperty('first.repo');
});

it('a name conflict shows the other app to an operator but not to a tenant', async () => {
  const shop = { ct: { web: `${projectOf(nameOf('bakery'))}-web-1` } };
  const deployAs = (tenant?: Tenant) => runDeploy({ ...(tenant && { tenant }), records: { shop } });
  const [toAnna, toOperator] = [await deployAs(anna), await deployAs()];
  expect(toOperator.error?.message).toContain(nameOf('shop'));
  expect(toAnna.error).toMatchObject({ code: 'conflict', message: expect.stringContaining('another app') });
  expect(`${toAnna.error?.message} ${toAnna.error?.hint}`).not.toContain(nameOf('shop'));
  // As in every response, other apps' volume names are hidden too, and the tenant's own names are
  // not.
  const [theirs, hers] = ['vault', `${projectOf(nameOf('bakery'))}-web-1`];
  const both = { shop: { ...shop, volumes: [theirs] }, bakery: { owner: 'anna' } };
  const refused = new CoveyError('refused', `${hers} writes to ${theirs}`);
  const hidden = await runDeploy({ tenant: anna, records: both, refused });
  expect(hidden.error?.message).toBe(`${hers} writes to another app`);
});
