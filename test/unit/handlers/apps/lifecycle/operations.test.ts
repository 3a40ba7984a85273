import { describe, expect, it } from 'vitest';
import { parseOperations } from '../../../../../src/app/history.ts';
import { parseRecord } from '../../../../../src/app/record.ts';
import type { NodeSurvey } from '../../../../../src/engine/actions/survey.ts';
import { joinObservers } from '../../../../../src/engine/operations/log.ts';
import type { Action, Step } from '../../../../../src/engine/plan.ts';
import { restartHandler } from '../../../../../src/handlers/apps/lifecycle/restart.ts';
import { startHandler } from '../../../../../src/handlers/apps/lifecycle/start.ts';
import { stopHandler } from '../../../../../src/handlers/apps/lifecycle/stop.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { fakePeers } from '../../../../support/peers.ts';

const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' } } as const;
const STOP = { by: 'bob', at: 1 };
const IMPORTING = { stopped: STOP, importing: { source: 'root@old:/srv/shop' } };
const BALANCED = { nodes: ['n1', 'n2'], services: ['web'], hosts: ['shop.example.com'] };

interface World {
  /** The services that run, by node. Default: all on n1, and web on n2. */
  running?: Record<string, string[]>;
  failsAt?: string;
  down?: string[];
  version?: string;
  volumes?: string[];
}

function surveyOf(running: readonly string[], volumes: string[]): NodeSurvey {
  const containers = ['web', 'db', 'migrate'].map((service) => ({
    id: service,
    service,
    name: `shop-${service}-1`,
    image: service,
    spare: false,
    lasting: true,
    ...(running.includes(service) ? { imageId: `sha256:${service}` } : { completed: true }),
  }));
  const answers = { http: true, https: true };
  const isRunning = running.length > 0;
  return {
    volumes,
    images: {},
    running: isRunning,
    replicas: {},
    containers,
    answers,
    holds: true,
    creates: false,
  };
}

/** Runs the real handlers and engine on two fake nodes with the app `shop`. */
function cluster(fields: object, world: World = {}) {
  const { running = { n1: ['web', 'db'], n2: ['web'] }, failsAt, down = [], volumes = ['shop_data'] } = world;
  const kv = fakeKv();
  const logger = createLogger({ level: 'silent' });
  const initial = {
    repo_url: 'https://git.example.com/shop',
    branch: 'master',
    master: 'n1',
    commit: 'c',
    deploy_id: 'd1',
    deploy_date: '2026-01-01T000000.000000',
    domains: ['shop.example.com'],
    urls: 'https://shop.example.com',
    caddyfile: 'shop.example.com {\n\treverse_proxy shop-web-1:80\n}\n',
    ct: { web: 'shop-web-1', db: 'shop-db-1', migrate: 'shop-migrate-1' },
    volumes: ['shop_data'],
  };
  kv.write('app/shop', JSON.stringify({ ...initial, ...fields }));
  const actions = new Map<string, Action>();
  const undone: string[] = [];
  const peerFact = {
    version: world.version ?? '0.5.0',
    address: '',
  };
  const state = { entries: [{ key: 'peer', value: JSON.stringify(peerFact) }] };
  const context = fakeContext({
    node: 'n1',
    kv,
    deployRoot: '/deploy',
    acquire: async () => ({
      signal: call.signal,
      fence: 1,
      guard: { op: 'check-session', key: 'lock/app/shop', session: 's' },
      release: async () => undefined,
    }),
    members: async () =>
      ['n1', 'n2'].map((name) => ({ name, state: down.includes(name) ? 'failed' : 'alive' })),
    gossip: { states: () => new Map(['n1', 'n2'].map((name) => [name, state])), contacts: () => new Map() },
    performerFor: () => ({
      run: async ({ id, node, action }: Step) => {
        if (action.kind === 'survey') return surveyOf(running[node] ?? [], volumes);
        actions.set(id, action);
        if (id === failsAt) throw new CoveyError('failed', 'Container shop-web-1 exited with status 1.');
        return undefined;
      },
      undo: async ({ id }: Step) => void undone.push(id),
    }),
    peer: fakePeers({ AwaitGeneration: async () => ({ error: '' }) }),
    faults: { reach: async () => undefined },
    timeouts: { undo: 1_000, observe: 1_000, acknowledge: 1_000, hold: 1_000 },
    observer: joinObservers([], logger),
  });
  const vault = { list: async () => new Map([['TOKEN', { changed: Date.now(), by: 'bob' }]]) };
  const deps = { ...context, vault } as unknown as Parameters<typeof restartHandler>[0];
  const handlers = { stop: stopHandler(deps), start: startHandler(deps), restart: restartHandler(deps) };
  async function run(kind: keyof typeof handlers, overrides: object = {}) {
    const defaults = {
      app: 'shop',
      services: [],
      wait: false,
      planOnly: false,
      requestId: '',
      finishImport: false,
    };
    const progress = await Array.fromAsync(handlers[kind]({ ...defaults, ...overrides }, call));
    const warnings = progress.flatMap(
      ({ plan, warningDetail }) => plan?.warningDetails ?? warningDetail ?? [],
    );
    return {
      steps: progress.flatMap(({ plan }) => plan?.steps ?? []).map(({ id }) => id),
      warnings: warnings.map(({ reason }) => reason),
    };
  }
  const record = () => parseRecord('shop', kv.entries.get('app/shop')?.value ?? '');
  const history = () =>
    parseOperations('', kv.entries.get('covey/history/shop')?.value ?? '{"operations":[]}').map(
      ({ operation, outcome }) => `${operation} ${outcome}`,
    );
  return { run, record, history, actions, undone };
}

describe('Stop', () => {
  it('records the stop and updates the routes before it stops the containers', async () => {
    const { run, record, history, actions } = cluster({});
    expect((await run('stop')).steps).toEqual(['register@n1', 'commit@n1', 'acknowledge@n1', 'halt@n1']);
    expect(record()).toMatchObject({ deploy_id: 'd1', stopped: { by: 'alice' } });
    expect(record().stopped?.services).toBeUndefined();
    expect(actions.get('register@n1')).toMatchObject({ urls: [] });
    expect(history()).toEqual(['stop done']);
  });

  it('replicates the volumes after the containers have stopped', async () => {
    const { run, actions } = cluster({ slave: 'n2', volumes: ['shop_data', 'shop_unused'] });
    expect((await run('stop')).steps.slice(-2)).toEqual(['halt@n1', 'send@n1']);
    expect(actions.get('send@n1')).toMatchObject({ volumes: ['shop_data'], to: 'n2' });
  });

  it.each([
    ['is down', { down: ['n2'] }, 'replica-outdated'],
    ['rejects the transfer', { failsAt: 'send@n1' }, 'step-failed'],
  ])('succeeds with a warning if the slave %s', async (_, world, warning) => {
    const { run, history } = cluster({ slave: 'n2' }, world);
    expect((await run('stop')).warnings).toEqual([warning]);
    expect(history()).toEqual(['stop done']);
  });

  it('adds a service to those that are stopped, and keeps the checks of other sites', async () => {
    const { run, record, actions } = cluster({ stopped: { ...STOP, services: ['migrate'] } });
    await run('stop', { services: ['db'] });
    expect(record().stopped?.services).toEqual(['db', 'migrate']);
    expect(actions.get('halt@n1')).toMatchObject({ only: ['db'] });
    expect(actions.get('register@n1')).toMatchObject({ urls: ['https://shop.example.com'] });
  });

  it('changes nothing if the app is already stopped', async () => {
    const { run, record, history } = cluster({ stopped: STOP }, { running: {} });
    expect(await run('stop')).toEqual({ steps: [], warnings: ['already-stopped'] });
    expect(await run('stop', { services: ['web'] })).toEqual({ steps: [], warnings: ['already-stopped'] });
    expect(record().stopped).toEqual(STOP);
    expect(history()).toEqual([]);
  });

  it('does not stop the app again when an earlier request is repeated', async () => {
    const { run, record } = cluster({});
    await run('stop', { requestId: 'once' });
    await run('start');
    await run('stop', { requestId: 'once' });
    expect(record().stopped).toBeNull();
  });

  it('changes nothing for a plan', async () => {
    const { run, record, actions } = cluster({});
    expect((await run('stop', { planOnly: true })).steps).toContain('halt@n1');
    expect([record().stopped, actions.size]).toEqual([undefined, 0]);
  });

  it('stops a multi-node service on every node, and warns of a node that is down', async () => {
    const request = { services: ['web'] };
    const { steps } = await cluster({ balanced: BALANCED }).run('stop', request);
    expect(steps.slice(-2)).toEqual(['halt@n2', 'halt@n1']);
    const withoutNode = await cluster({ balanced: BALANCED }, { down: ['n2'] }).run('stop', request);
    expect(withoutNode.steps).not.toContain('halt@n2');
    expect(withoutNode.warnings).toEqual(['node-skipped']);
  });
});

describe('Start', () => {
  it('removes the stop only after the containers are healthy', async () => {
    const { run, record } = cluster({ stopped: STOP }, { running: {} });
    const { steps } = await run('start');
    expect(steps).toEqual(['resume@n1', 'health@n1', 'register@n1', 'commit@n1', 'acknowledge@n1']);
    expect(record().stopped).toBeNull();
  });

  it('starts one service of a stopped app, and leaves the others stopped', async () => {
    const { run, record, actions } = cluster({ stopped: STOP }, { running: {} });
    expect((await run('start', { services: ['db'] })).warnings).toEqual(['stays-stopped']);
    expect(actions.get('resume@n1')).toMatchObject({ only: ['db'] });
    expect(actions.get('health@n1')).toMatchObject({ only: ['db'] });
    expect(record().stopped).toEqual({ ...STOP, services: ['migrate', 'web'] });
  });

  it('neither touches running services nor repeats a finished task', async () => {
    expect(await cluster({}).run('start')).toEqual({ steps: [], warnings: ['already-running'] });
  });

  it('starts a service that is down without a recorded stop, and only where it is down', async () => {
    const { run, actions } = cluster({ balanced: BALANCED }, { running: { n1: ['db'], n2: ['web'] } });
    expect((await run('start')).steps).toEqual(['resume@n1', 'health@n1', 'commit@n1']);
    expect(actions.get('resume@n1')).toMatchObject({ only: ['web'] });
  });

  it('starts the services on all nodes before it waits for any of them', async () => {
    const { steps } = await cluster({ balanced: BALANCED, stopped: STOP }, { running: {} }).run('start');
    expect(steps.slice(0, 4)).toEqual(['resume@n2', 'resume@n1', 'health@n1', 'health@n2']);
  });

  it("finishes an import in its commit, and checks the tenant's disk quota first", async () => {
    const { run, record, actions } = cluster({ ...IMPORTING, owner: 'acme' }, { running: {} });
    await run('start', { finishImport: true });
    expect(actions.get('admit@n1')).toMatchObject({ tenant: 'acme', grows: true });
    expect(actions.get('health@n1')).toHaveProperty('known', {});
    expect(record()).toMatchObject({ stopped: null, importing: null });
  });

  it('adds a finished import to the history, but not a planned one', async () => {
    const { run, history } = cluster(IMPORTING, { running: {} });
    await run('start', { finishImport: true, planOnly: true });
    expect(history()).toEqual([]);
    await run('start', { finishImport: true });
    expect(history().toSorted()).toEqual(['import done', 'start done']);
  });

  it('states the reason if it is refused because of an import', async () => {
    const { run } = cluster(IMPORTING, { running: {} });
    await expect(run('start')).rejects.toMatchObject({ code: 'refused', reason: 'import-unfinished' });
  });

  it('leaves the app stopped and importing if it does not become healthy', async () => {
    const { run, record, undone, history } = cluster(IMPORTING, { running: {}, failsAt: 'health@n1' });
    await expect(run('start', { finishImport: true })).rejects.toThrow('exited with status 1');
    expect(undone).toContain('resume@n1');
    expect(record()).toMatchObject(IMPORTING);
    expect(history()).toEqual(['start failed']);
  });
});

describe('Restart', () => {
  it('holds requests, and leaves the record unchanged', async () => {
    const { run, record } = cluster({});
    const before = record();
    const { steps } = await run('restart');
    expect(steps).toEqual(['hold@n1', 'drain@n1', 'restart@n1', 'health@n1', 'commit@n1']);
    expect(record()).toEqual(before);
  });

  it('leaves a stopped service out', async () => {
    const { run, actions } = cluster({ stopped: { ...STOP, services: ['migrate'] } });
    expect((await run('restart')).warnings).toEqual(['stays-stopped']);
    for (const id of ['drain@n1', 'restart@n1', 'health@n1'])
      expect(actions.get(id)).toMatchObject({ only: ['web', 'db'] });
  });

  it('gives a service with a new secret the full time to fail', async () => {
    const { run, actions } = cluster({ variables: [{ name: 'TOKEN', services: ['web'] }] });
    await run('restart');
    expect(actions.get('health@n1')).toHaveProperty('known', { db: 'sha256:db' });
  });

  it('restarts a multi-node service one node at a time, without holding requests', async () => {
    const { steps } = await cluster({ balanced: BALANCED }).run('restart', { services: ['web'] });
    const on = (node: string) =>
      ['balance-out', 'restart', 'health', 'balance-in'].map((id) => `${id}@${node}`);
    expect(steps).toEqual([...on('n2'), ...on('n1'), 'commit@n1']);
  });

  it('is undone if the app does not become healthy', async () => {
    const { run, undone } = cluster({}, { failsAt: 'health@n1' });
    await expect(run('restart')).rejects.toThrow('The operation was undone.');
    expect(undone).toEqual(['health@n1', 'restart@n1', 'drain@n1']);
  });
});

it.each<[string, 'stop' | 'start' | 'restart', object, World, object, string, string]>([
  ['an unknown app', 'stop', {}, {}, { app: 'blog' }, 'not-found', 'blog'],
  ['an unknown service', 'stop', {}, {}, { services: ['constructor'] }, 'not-found', 'constructor'],
  ['a master that is down', 'stop', {}, { down: ['n1'] }, {}, 'refused', 'n1'],
  ['a node with too old a version', 'stop', {}, { version: '0.4.0' }, {}, 'refused', 'runs 0.4.0'],
  ['a start during an import', 'start', IMPORTING, {}, {}, 'refused', 'root@old'],
  ['a restart during an import', 'restart', IMPORTING, {}, {}, 'refused', 'root@old'],
  [
    'a partial end of an import',
    'start',
    IMPORTING,
    {},
    { finishImport: true, services: ['db'] },
    'invalid',
    'services',
  ],
  ['a start with a lost volume', 'start', { stopped: STOP }, { volumes: [] }, {}, 'refused', 'shop_data'],
  ['a restart of a stopped app', 'restart', { stopped: STOP }, {}, {}, 'refused', 'shop is stopped'],
  [
    'a restart of a stopped service',
    'restart',
    { stopped: { ...STOP, services: ['db'] } },
    {},
    { services: ['web', 'db'] },
    'refused',
    'Service db',
  ],
  [
    'a restart while a quorum member is unreachable',
    'restart',
    { balanced: { ...BALANCED, quorum: ['web'] } },
    { down: ['n2'] },
    {},
    'refused',
    'n2',
  ],
])('rejects %s and runs no step', async (_, kind, fields, world, request, code, named) => {
  const { run, actions } = cluster(fields, world);
  await expect(run(kind, request)).rejects.toMatchObject({ code, message: expect.stringContaining(named) });
  expect(actions.size).toBe(0);
});
