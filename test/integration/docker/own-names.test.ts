import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Compose, makeCompose } from '../../../src/docker/compose/compose.ts';
import { makeEngine } from '../../../src/docker/engine.ts';
import { startFirst } from '../../../src/engine/actions/start-first.ts';
import { run } from '../../../src/lib/command.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import type { StepFakes } from '../../support/steps.ts';

const suffix = crypto.randomUUID().slice(0, 6);
/** What all of them share, as `cluster_default` is. */
const network = `covey-test-${suffix}-net`;
const projectOf = (app: string) => `coveytest${suffix}${app}`;
const engine = makeEngine();
/** All that was made, each of which goes whatever becomes of the others. */
const started = new AsyncDisposableStack();
let compose: Compose;
let dockerConfig: string;
let root: string;

const service = (networks: object, more: object = {}) => ({
  image: TINY_IMAGE,
  command: ['/bin/sleep', '3600'],
  stop_grace_period: '0s',
  networks,
  ...more,
});
const both = { default: {}, cluster: {} };
const shared = { cluster: {} };

/** Writes the folder of a release, and seals it as a deploy does. */
async function release(folder: string, project: string, services: Record<string, object>): Promise<void> {
  const dir = path.join(root, folder);
  await mkdir(dir);
  const networks = { cluster: { external: true, name: network } };
  await writeFile(path.join(dir, 'compose.yaml'), JSON.stringify({ services, networks }));
  const started = Object.entries(services).filter(([, each]) => !('profiles' in each));
  const images = Object.fromEntries(started.map(([name]) => [name, TINY_IMAGE]));
  await compose.seal(dir, project, { images, logBounds: undefined });
}

async function deploy(app: string, services: Record<string, object>): Promise<void> {
  await release(app, projectOf(app), services);
  started.defer(() => compose.down(path.join(root, app), projectOf(app)));
  await compose.up(path.join(root, app), projectOf(app));
}

/** Compose as an operator calls it in the folder. */
const byHand = (app: string, ...args: string[]) =>
  run('docker', ['compose', ...args], { cwd: path.join(root, app), env: { DOCKER_CONFIG: dockerConfig } });

/**
 * Asks Docker's DNS as the container would, each name so often, and prints the first address of
 * each answer.
 */
const ASK = `
const resolver = new (require('node:dns').promises.Resolver)({ timeout: 5000, tries: 2 });
resolver.setServers(['127.0.0.11']);
const [times, ...names] = process.argv.slice(1);
const ask = (name) => resolver.resolve4(name).then(([first]) => first, ({ code }) => code);
const all = names.map(async (name) => {
  const answers = [];
  for (let left = Number(times); left > 0; left--) answers.push(await ask(name));
  return [name, answers];
});
Promise.all(all).then((found) => console.log(JSON.stringify(found)));
`;

/** Whom a service finds by these names: name -> containers, without the prefix of all. */
async function found(app: string, from: string, names: readonly string[], times = 20) {
  const all = await engine.containers();
  const asking = all.find(({ name }) => name === `${projectOf(app)}-${from}-1`);
  const pid = (await run('docker', ['inspect', '--format', '{{.State.Pid}}', asking?.id ?? ''])).stdout;
  const argv = ['--target', pid, '--net', process.execPath, '-e', ASK, `${times}`, ...names];
  const answers: [string, string[]][] = JSON.parse((await run('nsenter', argv)).stdout);
  const whose = (address: string) =>
    all.find(({ networks }) => Object.values(networks).includes(address))?.name.replace(projectOf(''), '') ??
    address;
  return Object.fromEntries(answers.map(([name, those]) => [name, [...new Set(those.map(whose))].sort()]));
}

beforeAll(async () => {
  ({ dockerConfig } = await dockerTools());
  compose = makeCompose({ dockerConfig });
  root = await mkdtemp(path.join(tmpdir(), 'covey-names-'));
  started.defer(() => rm(root, { recursive: true }));
  await run('docker', ['network', 'create', network]);
  started.defer(async () => {
    await run('docker', ['network', 'rm', network]);
  });
  await deploy('north', {
    web: service(both),
    api: service({ default: {}, cluster: { aliases: ['front'] } }, { deploy: { replicas: 2 } }),
    db: service({ default: {} }),
    task: service(both, { profiles: ['tools'] }),
    mail: service(both, { container_name: `Post${suffix}` }),
  });
  const names = ['api', 'db', 'task', 'front', `post${suffix}`];
  await deploy('south', Object.fromEntries(names.map((name) => [name, service(both)])));
  // With nothing but the shared network, as most apps are.
  await deploy('west', { web: service(shared), api: service(shared) });
}, 300_000);
afterAll(() => started.disposeAsync());

it('an app finds its own services by their names, whatever others on the shared network are called', async () => {
  expect(await found('north', 'web', ['api'], 200)).toEqual({ api: ['north-api-1', 'north-api-2'] });
  expect(await found('north', 'web', ['web', 'db', 'front', 'mail', `Post${suffix}`])).toEqual({
    web: ['north-web-1'],
    db: ['north-db-1'],
    front: ['north-api-1', 'north-api-2'],
    mail: [`Post${suffix}`],
    [`Post${suffix}`]: [`Post${suffix}`],
  });
  expect(await found('west', 'web', ['api', 'web'])).toEqual({ api: ['west-api-1'], web: ['west-web-1'] });
});

it("all find each other's containers by their names", async () => {
  const names = ['south-api-1', 'west-api-1'].map((name) => `${projectOf('')}${name}`);
  const each = Object.fromEntries(names.map((name) => [name, [name.replace(projectOf(''), '')]]));
  expect(await found('north', 'web', names)).toEqual(each);
});

it('a service that does not run is nobody else', async () => {
  await byHand('north', 'stop', 'api');
  for (const said of Object.values(await found('north', 'web', ['api', 'front'], 1)))
    expect(said).toEqual([expect.stringMatching(/^E[A-Z]+$/)]);
  await byHand('north', 'start', 'api');
  expect(await found('north', 'web', ['api'])).toEqual({ api: ['north-api-1', 'north-api-2'] });
});

it('one that the release does not start leads to whoever is called so, as if the app did not have it', async () => {
  expect(await found('north', 'web', ['task'])).toEqual({ task: ['south-task-1'] });
});

it('a service that goes on beside the next release stays as it is, whatever that adds', async () => {
  const web = service(both);
  const db = service({ default: {} });
  const project = projectOf('east');
  await deploy('east', { web, db });
  const old = (await engine.containers({ project })).map(({ id }) => id);
  await release('next', project, { web, db, cache: service(both) });
  const deps = { compose, engine } as unknown as StepFakes;
  const about = { folder: path.join(root, 'next'), project, old, scale: { web: 2, cache: 1 } };
  const options = { signal: AbortSignal.timeout(60_000), report: () => undefined };
  const mandate = { app: 'east', fence: 1, operation: 'o' };
  await startFirst.run(deps, { kind: 'beside', ...about }, { ...options, mandate });
  expect(await found('east', 'web', ['db'])).toEqual({ db: ['east-db-1'] });
  expect(await found('east', 'cache', ['db'])).toEqual({ db: ['east-db-1'] });
  // As an operator does, and a boot.
  await byHand('next', 'up', '--detach', 'db');
  const after = await engine.containers({ project });
  expect(old).toContain(after.find((each) => each.service === 'db')?.id);
});

it.each([
  ['made anew by hand', () => byHand('north', 'up', '--detach', '--force-recreate')],
  [
    'taken away and started by covey',
    async () => {
      await byHand('north', 'down');
      await compose.up(path.join(root, 'north'), projectOf('north'));
    },
  ],
])('it stays so for containers that are %s', async (_, again) => {
  await again();
  const norths = { api: ['north-api-1', 'north-api-2'], db: ['north-db-1'] };
  expect(await found('north', 'web', ['api', 'db'])).toEqual(norths);
});
