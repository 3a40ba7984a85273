import { once } from 'node:events';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { pinModel } from '../../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createReconcileLoop } from '../../../../src/peer/reconcile/loop.ts';
import { app, container, loopDeps, view } from './loop-fixture.ts';

const { signal } = new AbortController();

/** Restarts a stopped app in which `web` waits for `task`. Compose fails, and leaves the task in `taskState`. */
async function restart(taskState: Partial<Container>, isPortFree = true) {
  const deployRoot = await mkdtemp(join(tmpdir(), 'covey-failed-task-'));
  onTestFinished(() => rm(deployRoot, { recursive: true }));
  const workingDir = join(deployRoot, 'shop-id');
  await mkdir(workingDir);
  const services = {
    task: {},
    web: { depends_on: { task: { condition: 'service_completed_successfully' } } },
  };
  const model = pinModel({ name: 'shop', services }, { images: {}, logLimits: undefined });
  await writePinnedModel(workingDir, 'shop', model);
  const stopped = (id: string) =>
    container(id, 'shop', { id, service: id, workingDir, state: 'exited', startedAt: new Date(0) });
  const containers = { task: stopped('task'), web: stopped('web') };
  const started: string[] = [];
  const engine = {
    containers: async () => Object.values(containers).map((each) => ({ ...each })),
    logs: async () => '',
    startContainer: async (id: 'task' | 'web') => {
      if (!isPortFree) throw new CoveyError('failed', 'The port is already allocated.');
      started.push(id);
      Object.assign(containers[id], { state: 'running', startedAt: new Date() });
    },
  };
  const compose = {
    images: async () => ({}),
    withSecrets: (_dir: string, _project: string, work: () => Promise<void>) => work(),
    up: async (_dir: string, _project: string, options: { signal: AbortSignal }) => {
      Object.assign(containers.task, taskState);
      // Compose keeps waiting for a task that Docker restarts.
      if (taskState.restarts) await once(options.signal, 'abort');
      throw new CoveyError('failed', 'Compose exited with status 1.');
    },
  };
  const loop = createReconcileLoop(
    loopDeps({ deployRoot, engine, compose, view: () => view(app('shop', 'n1')) }),
  );
  return { isDone: await loop.startWithLease('shop', signal), started };
}

const failed = { exitCode: 1, startedAt: new Date() };

it.each<[string, Partial<Container>]>([
  ['fails', failed],
  ['Docker keeps restarting', { ...failed, state: 'restarting', restarts: 3 }],
])('a restart starts the services that wait for a task that %s', async (_, task) => {
  expect(await restart(task)).toEqual({ isDone: true, started: ['web'] });
});

it('a restart is retried if it has failed before the task has run', async () => {
  expect(await restart({ exitCode: 1 })).toEqual({ isDone: false, started: [] });
});

it('a restart is retried if Docker cannot start the service after the failed task', async () => {
  expect(await restart(failed, false)).toEqual({ isDone: false, started: [] });
});
