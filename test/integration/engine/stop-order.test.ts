import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { stopContainers } from '../../../src/engine/actions/stop-containers.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';

const engine = createDockerEngine();
const signal = AbortSignal.timeout(300_000);
let compose: ReturnType<typeof createCompose>;
let dir: string;
let project: string;

beforeAll(async () => {
  compose = createCompose(await dockerTools());
}, 300_000);
beforeEach(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'covey-stop-'));
  project = `coveytest${randomBytes(3).toString('hex')}`;
});
afterEach(async () => {
  await compose.down(dir, project);
  await rm(dir, { recursive: true });
}, 120_000);

/**
 * Returns a service that runs for another second after SIGTERM. Its dependencies must outlive it.
 */
const service = (needs = '') => `
    image: ${TINY_IMAGE}
    init: false
    command: ['sh', '-c', 'trap "sleep 1; exit 0" TERM; while :; do sleep 0.1; done']
    stop_grace_period: 30s
    ${needs}`;

/** Returns the time at which each service's container exited, in milliseconds. */
async function finishedAt(): Promise<Record<string, number>> {
  const containers = await engine.containers({ project, signal });
  const times = containers.map(async ({ service: serviceName, id }) => {
    const { stdout } = await runCommand('docker', ['inspect', '--format', '{{.State.FinishedAt}}', id], {
      signal,
    });
    return [serviceName, Date.parse(stdout.trim())] as const;
  });
  return Object.fromEntries(await Promise.all(times));
}

it('stops containers before their dependencies, and unrelated containers in parallel', async () => {
  const file = `services:
  db:${service()}
  cache:${service()}
  app:${service('depends_on: [db, cache]')}
  mail:${service()}
  zweb:${service('depends_on: {app: {condition: service_started}}')}
`;
  await writeFile(path.join(dir, 'compose.yml'), file);
  await compose.up(dir, project, { signal });
  const app = (await engine.containers({ project, signal })).find((each) => each.service === 'app');
  expect(app).toMatchObject({ dependsOn: expect.arrayContaining(['db', 'cache']), oneOff: false });
  const stopStarts: { name: string; at: number }[] = [];
  const report = (name: string) => void stopStarts.push({ name, at: Date.now() });
  const started = Date.now();
  await stopContainers(engine, project, { signal, report });
  const took = Date.now() - started;
  const exitedAt = await finishedAt();
  const stopStartOf = (serviceName: string) =>
    stopStarts.find(({ name }) => name.includes(`-${serviceName}-`))?.at ?? 0;
  expect(stopStartOf('app')).toBeGreaterThanOrEqual(exitedAt.zweb ?? Infinity);
  for (const needed of ['db', 'cache'])
    expect(stopStartOf(needed)).toBeGreaterThanOrEqual(exitedAt.app ?? Infinity);
  // Each stop takes a second, and unrelated stops overlap.
  expect(stopStartOf('mail')).toBeLessThan(exitedAt.zweb ?? 0);
  expect(Math.max(stopStartOf('db'), stopStartOf('cache'))).toBeLessThan(
    Math.min(exitedAt.db ?? 0, exitedAt.cache ?? 0),
  );
  expect(took).toBeGreaterThan(2_900);
}, 120_000);
