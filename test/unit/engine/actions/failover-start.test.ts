import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { pinModel } from '../../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { healthStep } from '../../../../src/engine/actions/health.ts';
import { startUnblockedContainers } from '../../../../src/engine/actions/start-dependents.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { container } from '../../peer/reconcile/loop-fixture.ts';

const { signal } = new AbortController();
const service = (name: string, more: Partial<Container> = {}) =>
  container(name, 'shop', { id: name, service: name, ...more });

describe('startUnblockedContainers', () => {
  /** Returns a release in which `web` depends on `db`. `db` gets the state `started` when it starts. */
  async function release(dependency: object, started: Partial<Container>, web: object = {}) {
    const directory = await mkdtemp(join(tmpdir(), 'covey-failover-start-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const services = { db: {}, web: { depends_on: { db: dependency }, ...web } };
    await writePinnedModel(
      directory,
      'shop',
      pinModel({ name: 'shop', services }, { images: {}, logLimits: undefined }),
    );
    const containers = { web: service('web', { state: 'created' }), db: service('db', { state: 'created' }) };
    const calls: string[] = [];
    const engine = {
      containers: async () => Object.values(containers).map((each) => ({ ...each })),
      startContainer: async (id: 'web' | 'db') => {
        calls.push(id);
        Object.assign(containers[id], { state: 'running' }, id === 'db' && started);
      },
    };
    const compose = {
      withSecrets: (_dir: string, _project: string, work: () => Promise<void>) => work(),
      up: async () => {
        await engine.startContainer('web');
        throw new CoveyError('failed', 'The hook exited with status 1.');
      },
    };
    const start = () =>
      startUnblockedContainers(
        { engine, compose } as never,
        { folder: directory, project: 'shop' },
        { signal, waitMs: 0, isWaiting: ({ state }) => state === 'created' },
      );
    return { start, calls, containers, engine };
  }
  const healthy = { condition: 'service_healthy' };
  const completed = { condition: 'service_completed_successfully' };

  it.each<[string, object, Partial<Container>]>([
    ['is healthy', healthy, { health: 'healthy' }],
    ['is unhealthy but not required', { ...healthy, required: false }, { health: 'unhealthy' }],
    ['only has to start, and crashes', { condition: 'service_started' }, { state: 'restarting' }],
    ['is a task that succeeds', completed, { state: 'exited' }],
    ['is a task that fails', completed, { state: 'exited', exitCode: 1 }],
    ['is a task that Docker keeps restarting', completed, { state: 'restarting', restarts: 3 }],
  ])('starts a service after a dependency that %s', async (_, dependency, state) => {
    const { start, calls } = await release(dependency, state);
    await start();
    expect(calls).toEqual(['db', 'web']);
  });

  it.each<[string, object, Partial<Container>, Partial<Container>]>([
    ['is starting', healthy, { health: 'starting' }, { health: 'healthy' }],
    ['is unhealthy', healthy, { health: 'unhealthy' }, { health: 'healthy' }],
    ['has crashed', healthy, { state: 'restarting' }, { state: 'running', health: 'healthy' }],
    ['is a running task', completed, {}, { state: 'exited' }],
  ])('leaves a service for a later call while its dependency %s', async (_, dependency, state, later) => {
    const { start, calls, containers } = await release(dependency, state);
    await start();
    expect(calls).toEqual(['db']);
    Object.assign(containers.db, later);
    await start();
    expect(calls).toEqual(['db', 'web']);
  });

  it('tolerates a failed post_start hook', async () => {
    const { start, calls } = await release(
      healthy,
      { health: 'healthy' },
      { post_start: [{ command: ['false'] }] },
    );
    await start();
    expect(calls).toEqual(['db', 'web']);
  });

  it('fails if Docker cannot start a container', async () => {
    const { start, engine } = await release(healthy, {});
    engine.startContainer = () => Promise.reject(new Error('port is already allocated'));
    await expect(start()).rejects.toThrow('port is already allocated');
  });
});

describe("a failover's health step", () => {
  const run = (containers: () => Container[]) =>
    healthStep.run(
      {
        engine: { containers: async () => containers() },
        health: { timeout: 60_000, steady: 0 },
        cutover: { hold: 0 },
      } as never,
      { kind: 'health', folder: '/deploy/shop-id', project: 'shop', sites: [], isFailover: true },
      { signal, report: () => undefined } as never,
    );

  it('warns about broken services instead of failing or waiting', async () => {
    const result = await run(() => [
      service('fine', { health: 'healthy' }),
      service('done', { state: 'exited' }),
      service('worker', { state: 'restarting', restarts: 2 }),
      service('task', { state: 'exited', exitCode: 3 }),
      service('db', { health: 'unhealthy' }),
      service('web', { state: 'created' }),
    ]);
    expect(result).toMatchObject({
      warningDetails: [
        'Service worker keeps exiting.',
        'Service task has exited with status 3.',
        'Service db is unhealthy.',
        'Service web starts as soon as the services in its `depends_on` are ready.',
      ].map((message) => ({ reason: 'failover-service-not-ready', message })),
    });
  });

  it('waits for a service that is starting, although another one keeps crashing', async () => {
    let polls = 0;
    const result = await run(() => [
      service('worker', { state: 'restarting', restarts: 2 }),
      service('db', { health: ++polls < 3 ? 'starting' : 'healthy' }),
    ]);
    expect(result).toMatchObject({ warningDetails: [{ subject: 'worker' }] });
  });

  it('stops waiting for a service that has used up its startup time', async () => {
    const startedAt = new Date(Date.now() - 60_000);
    const result = await run(() => [service('db', { health: 'starting', startedAt })]);
    expect(result).toMatchObject({ warningDetails: [{ message: 'Service db is still starting.' }] });
  });
});
