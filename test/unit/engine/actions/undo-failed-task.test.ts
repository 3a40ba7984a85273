import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { pinModel } from '../../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import { startStep, stopStep } from '../../../../src/engine/actions/containers.ts';
import { restartStep } from '../../../../src/engine/actions/lifecycle.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { container } from '../../peer/reconcile/loop-fixture.ts';

const { signal } = new AbortController();
const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
const SERVICES = ['task', 'web'];

/** Returns a stopped release in which `web` waits for `task`, which always fails or is unhealthy. */
async function stoppedRelease(condition = 'service_completed_successfully') {
  const directory = await mkdtemp(join(tmpdir(), 'covey-undo-failed-task-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const services = {
    task: {},
    web: { depends_on: { task: { condition } } },
  };
  const model = pinModel({ name: 'shop', services }, { images: {}, logLimits: undefined });
  await writePinnedModel(directory, 'shop', model);
  const state = { workingDir: directory, state: 'exited', startedAt: new Date(0) } as const;
  const stopped = (id: string) => container(`shop-${id}-1`, 'shop', { id, service: id, ...state });
  const containers = { task: stopped('task'), web: stopped('web') };
  const engine = {
    containers: async () => Object.values(containers).map((each) => ({ ...each })),
    stoppingContainers: async () => [],
    logs: async () => '',
    startContainer: async (id: 'task' | 'web') => {
      const failure =
        condition === 'service_healthy' ? { state: 'running', health: 'unhealthy' } : { exitCode: 1 };
      const outcome = id === 'task' ? failure : { state: 'running' };
      Object.assign(containers[id], { startedAt: new Date() }, outcome);
    },
  };
  const compose = {
    images: async () => ({}),
    withSecrets: (_dir: string, _project: string, work: () => Promise<void>) => work(),
    up: async (_dir: string, _project: string, { noStart }: { noStart?: boolean }) => {
      if (noStart) return;
      await engine.startContainer('task');
      throw new CoveyError('failed', 'Compose exited with status 1.');
    },
  };
  const deps = { engine, compose, savedSecrets: new Map() } as unknown as StepFakes;
  return { deps, release: { folder: directory, project: 'shop' }, web: containers.web };
}

it.each([
  ['a deploy', {}],
  ['a partial deploy', { partial: { services: SERVICES, restarts: SERVICES, next: '/deploy/next' } }],
])('the undo of %s starts the services that wait for a failed task', async (_, fields) => {
  const { deps, release, web } = await stoppedRelease();
  const action = { kind: 'stop', ...release, images: {}, running: true, ...fields } as const;
  await stopStep.undo?.(deps, action, undefined, options);
  expect(web.state).toBe('running');
});

it.each([
  ['a deploy', {}],
  ['a partial deploy', { partial: { services: SERVICES, restarts: SERVICES, next: '/deploy/next' } }],
])('the undo of %s does not wait for a dependency that was unhealthy before', async (_, fields) => {
  const { deps, release, web } = await stoppedRelease('service_healthy');
  const action = { kind: 'stop', ...release, images: {}, running: true, ...fields } as const;
  await stopStep.undo?.(deps, action, { faults: { unhealthy: ['task'], down: [] } }, options);
  expect(web.state).toBe('running');
});

it('the undo of a restart starts the services that wait for a failed task', async () => {
  const { deps, release, web } = await stoppedRelease();
  await restartStep.undo?.(deps, { kind: 'restart', ...release }, undefined, options);
  expect(web.state).toBe('running');
});

it('a partial deploy fails if its task fails', async () => {
  const { deps, release, web } = await stoppedRelease();
  const partial = { services: SERVICES, stopped: [], starts: SERVICES, isCreated: true };
  await expect(
    startStep.run(deps, { kind: 'start', ...release, newVolumes: [], partial }, options),
  ).rejects.toMatchObject({ code: 'failed' });
  expect(web.state).toBe('exited');
});
