import { afterEach, expect, it } from 'vitest';
import { startConditionsOf } from '../../../src/docker/compose/start-conditions.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { startWhenConditionsAreMet } from '../../../src/engine/actions/start-conditions.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { compose, dir, project, useCompose, write } from '../docker/compose-fixture.ts';

useCompose();
afterEach(() => compose.down(dir, project));

const engine = createDockerEngine();
const COMMON = `image: ${TINY_IMAGE}, network_mode: none, stop_grace_period: 0s`;
const IDLE = 'command: [sh, -c, "sleep 99"]';

/** Starts a project in which `web` depends on `db`. Returns the services in the order of their starts. */
async function start(db: string, dependency: string, others = '', timeoutMs = 60_000): Promise<string[]> {
  const web = `{${COMMON}, ${IDLE}, depends_on: {${dependency}}}`;
  await write('compose.yaml', `services:\n  db: {${COMMON}, ${db}}\n  web: ${web}\n${others}`);
  await compose.up(dir, project, { noStart: true });
  const conditions = startConditionsOf(await compose.config(dir, project)) ?? new Map();
  const order: string[] = [];
  const startAll = async (containers: readonly { id: string; service: string }[]) => {
    for (const { id, service } of containers) {
      order.push(service);
      await engine.startContainer(id);
    }
  };
  const signal = AbortSignal.timeout(100_000);
  await startWhenConditionsAreMet(
    engine,
    { project, only: undefined, conditions, timeoutMs, start: startAll },
    signal,
  );
  return order;
}

const HEALTHY = 'db: {condition: service_healthy}';

it('starts services after a health check that Docker would first run in an hour, and after a task', async () => {
  // The check fails the first time.
  const db = `${IDLE}, healthcheck: {test: "test -e /once || { : > /once; exit 1; }", interval: 1h}`;
  const task = `  task: {${COMMON}, command: [sh, -c, "true"], depends_on: {${HEALTHY}}}`;
  expect(await start(db, 'task: {condition: service_completed_successfully}', task)).toEqual([
    'db',
    'task',
    'web',
  ]);
  expect(await engine.containers({ project })).toMatchObject([
    { service: 'db', health: 'healthy' },
    { service: 'task', state: 'exited' },
    { service: 'web', state: 'running' },
  ]);
});

const UNHEALTHY = `${IDLE}, healthcheck: {test: "exit 1", interval: 200ms, retries: 1}`;

it.each([
  ['is unhealthy', UNHEALTHY],
  ['exited with status 3', 'command: [sh, -c, "exit 3"], healthcheck: {test: "exit 1"}'],
  ['has no health check', IDLE],
])('fails if a required dependency %s', async (reason, db) => {
  await expect(start(db, HEALTHY)).rejects.toThrow(`Service db, on which others depend, ${reason}.`);
});

it('starts a service whose optional dependency is unhealthy', async () => {
  expect(await start(UNHEALTHY, 'db: {condition: service_healthy, required: false}')).toEqual(['db', 'web']);
});

it('fails at the timeout if a task that another service waits for never exits', async () => {
  const dependencies = `${HEALTHY}, task: {condition: service_completed_successfully}`;
  const starting = start(
    `${IDLE}, healthcheck: {test: "true"}`,
    dependencies,
    `  task: {${COMMON}, ${IDLE}}`,
    500,
  );
  await expect(starting).rejects.toThrow('The conditions in `depends_on` of web were not met in time.');
});
