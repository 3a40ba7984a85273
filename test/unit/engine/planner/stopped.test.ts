import { describe, expect, it } from 'vitest';
import type { AppRecord } from '../../../../src/app/record.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import { planDeploy } from '../../../../src/engine/planner/deploy.ts';
import type { DeployInput } from '../../../../src/engine/planner/deploy-input.ts';
import { planDestroy } from '../../../../src/engine/planner/destroy.ts';
import { planMigrate } from '../../../../src/engine/planner/migrate.ts';
import { planRestore } from '../../../../src/engine/planner/restore.ts';
import { planSnapshot } from '../../../../src/engine/planner/snapshot.ts';
import { actionOf, type Case, identity, ids, input, record } from './cases.ts';

const STOPPED = { stopped: { by: 'alice', at: 1 } };
const WORKER_STOPPED = { stopped: { by: 'alice', at: 1, services: ['worker'] } };
const IMPORTING = { ...STOPPED, importing: { source: 'root@old:/srv/shop' } };
const ct = { web: 'foo-web-1', worker: 'foo-worker-1' };
const caddyfile = 'a.example.com {\n\treverse_proxy foo-web-1:80\n}\n';
const on = (master: string) => ({ master, volumes: ['data'], caddyfile });

function deploy(each: Case, fields: Partial<AppRecord>, more: Partial<DeployInput> = {}): Plan {
  const { existing, record: next, ...rest } = input(each);
  return planDeploy({
    ...rest,
    existing: existing && { ...existing, record: { ...existing.record, ct, ...fields } },
    record: { ...next, ct, ...fields },
    ...more,
  });
}

const kinds = ({ steps }: Plan) => steps.map(({ action }) => action.kind);
const reasons = ({ warnings }: Plan) => warnings.map(({ reason }) => reason);

describe('a deploy of a stopped app', () => {
  it.each<[string, Case]>([
    ['as a new app', { after: on('n1') }],
    ['on the same node', { before: on('n1'), after: on('n1'), running: false }],
    ['as a move', { before: on('n1'), after: on('n2'), running: false }],
    ['as a failover', { before: on('n1'), after: on('n2'), replicas: ['data'] }],
  ])('%s creates the containers and starts none', (_, each) => {
    const plan = deploy(each, STOPPED);
    expect(actionOf(plan, `start@${each.after.master}`)?.only).toEqual([]);
    expect(kinds(plan)).not.toContain('health');
    expect(kinds(plan)).not.toContain('hold');
    expect(reasons(plan)).toContain('stays-stopped');
  });

  it('creates the containers on additional nodes without touching the load balancing', () => {
    const each = { before: on('n1'), after: on('n1'), running: false };
    const balanced = { nodes: ['n1', 'n2'], services: ['web'], hosts: ['a.example.com'] };
    const plan = deploy(each, { ...STOPPED, balanced }, { additionalSurveys: { n2: input(each).survey } });
    expect(actionOf(plan, 'start@n2')).toMatchObject({ services: ['web'], only: [] });
    expect(kinds(plan)).not.toContain('balance');
    expect(kinds(plan)).not.toContain('health');
  });

  it('records no outgoing move on the old master, which would not start the app after a boot', () => {
    const plan = deploy({ before: on('n1'), after: on('n2'), running: false }, STOPPED);
    expect(actionOf(plan, 'stop@n1')).toMatchObject({ running: false });
    expect(actionOf(plan, 'stop@n1')).not.toHaveProperty('movesTo');
  });

  it('stops the containers that update.sh may have started', () => {
    const plan = deploy({ before: on('n1'), after: on('n1'), update: true }, STOPPED);
    expect(ids(plan).join(' ')).toContain('script@n1 halt@n1 start@n1');
  });

  it.each([
    ['a tenant, whose script needs a running container', { ...STOPPED, owner: 'acme' }],
    ['an unfinished import', IMPORTING],
  ])('rejects update.sh for %s', (_, fields) => {
    expect(() => deploy({ before: on('n1'), after: on('n1'), update: true }, fields)).toThrow('update.sh');
  });
});

it('a deploy with a stopped service starts, awaits and restores only the other services', () => {
  const swap = { services: ['web'], kept: ['worker'], changed: [], asked: true };
  const plan = deploy({ before: on('n1'), after: on('n1'), swap }, WORKER_STOPPED);
  for (const id of ['drain@n1', 'stop@n1', 'start@n1', 'health@n1'] as const)
    expect(actionOf(plan, id)).toMatchObject({ only: ['web'] });
  expect(reasons(plan)).toEqual(expect.arrayContaining(['stays-stopped', 'start-first-unavailable']));
});

describe('operations on the data', () => {
  const app = (name: string, fields: object) => ({
    name,
    index: 1,
    record: { ...record(on('n1'), 'old'), ct, ...fields },
  });
  const base = (fields: object, running = false) => ({
    coordinator: 'n1',
    root: '/deploy',
    project: identity.project,
    existing: app(identity.name, fields),
    survey: input({ before: on('n1'), after: on('n1'), running }).survey,
    inMaintenance: false,
    live: ['n1'],
  });
  const migrate = (target: object, source: object, hasPostMigrateScript = false) =>
    planMigrate({
      ...base(target),
      requestId: 'r',
      source: app('live', source),
      release: { hasPostMigrateScript, hasUpdateScript: false },
      common: { pairs: [], nonmigrable: [], missing: [], unwanted: [] },
      update: true,
    });

  it.each([
    ['restore', () => planRestore({ ...base(STOPPED), choices: [], now: 0 })],
    ['migrate', () => migrate(STOPPED, {})],
  ])('a %s leaves a stopped app stopped', (_, planOf) => {
    expect(kinds(planOf())).not.toContain('start');
    expect(reasons(planOf())).toContain('stays-stopped');
  });

  it('a migrate runs post_migrate.sh of a stopped app, but is rejected if the app is a tenant’s', () => {
    expect(ids(migrate(STOPPED, {}, true)).join(' ')).toContain('script-post_migrate@n1 halt@n1');
    expect(() => migrate({ ...STOPPED, owner: 'acme' }, {}, true)).toThrow('post_migrate.sh');
  });

  it.each([
    ['snapshot', () => planSnapshot({ ...base(IMPORTING), volumes: ['data'], stop: false })],
    ['restore', () => planRestore({ ...base(IMPORTING), choices: [], now: 0 })],
  ])('a %s of an app that is being imported is rejected', (_, planOf) => {
    expect(planOf).toThrow('root@old');
  });

  it('the undo of a destroy does not start a stopped service', () => {
    expect(actionOf(planDestroy(base(WORKER_STOPPED, true)), 'stop@n1')?.only).toEqual(['web']);
  });

  it('a migrate from or to an app that is being imported is rejected', () => {
    expect(() => migrate({}, IMPORTING)).toThrow('root@old');
    expect(() => migrate(IMPORTING, {})).toThrow('root@old');
  });

  it.each([
    ['worker', false],
    ['web', true],
  ])('while the worker is stopped, a backup command in %s runs: %s', (service, runs) => {
    const around = { before: { service, command: ['dump'] } };
    const plan = planSnapshot({ ...base(WORKER_STOPPED, true), volumes: [], stop: false, around });
    expect(kinds(plan).includes('command')).toBe(runs);
  });
});
