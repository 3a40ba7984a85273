import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { pinModel } from '../../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import { startCreatedContainers } from '../../../../src/engine/actions/start-created.ts';

/** Starts a release in which `web` depends on `db`. */
async function start({ web = {}, container = {}, failing = '' } = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'covey-start-created-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const services = { db: {}, web: { depends_on: { db: { condition: 'service_started' } }, ...web } };
  await writePinnedModel(
    directory,
    'shop',
    pinModel({ name: 'shop', services }, { images: {}, logLimits: undefined }),
  );
  const created = { state: 'created', workingDir: directory };
  const calls = [];
  const engine = {
    containers: async () => [
      { ...created, id: 'web', service: 'web', ...container },
      { ...created, id: 'db', service: 'db' },
    ],
    startContainer: async (id) => {
      calls.push(id);
      if (id === failing) throw new Error('port is already allocated');
    },
  };
  const withSecrets = (_dir, _project, work) => {
    calls.push('secrets');
    return work();
  };
  const options = { signal: new AbortController().signal, report: () => undefined };
  const isStarted = await startCreatedContainers(
    { engine, compose: { withSecrets } },
    { folder: directory, project: 'shop' },
    options,
  );
  return { isStarted, calls };
}

it('writes the secrets, then starts dependencies first', async () => {
  expect(await start()).toEqual({ isStarted: true, calls: ['secrets', 'db', 'secrets', 'web'] });
});

it('leaves the rest to Compose if a container does not start', async () => {
  expect(await start({ failing: 'db' })).toEqual({ isStarted: false, calls: ['secrets', 'db'] });
});

it.each([
  { web: { depends_on: { db: { condition: 'service_healthy' } } } },
  { web: { depends_on: { db: { condition: 'service_completed_successfully' } } } },
  { web: { post_start: [{ command: ['true'] }] } },
  { web: { configs: [{ source: 'inline' }] } },
  { web: { secrets: [{ source: 'password' }] } },
  { container: { state: 'exited' } },
  { container: { workingDir: '/deploy/other' } },
  { container: { service: 'other' } },
])('starts nothing with %j', async (setup) => {
  expect(await start(setup)).toEqual({ isStarted: false, calls: [] });
});
