import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Compose, createCompose } from '../../../src/docker/compose/compose.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { startFirstStep } from '../../../src/engine/actions/start-first.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import type { StepFakes } from '../../support/steps.ts';

const suffix = crypto.randomUUID().slice(0, 6);
/** The network that all apps share, in the role of `cluster_default`. */
const network = `covey-test-${suffix}-net`;
const projectOf = (app: string) => `coveytest${suffix}${app}`;
const engine = createDockerEngine();
/** Removes every resource that the tests created, even if one of the removals fails. */
const cleanup = new AsyncDisposableStack();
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
const bothNetworks = { default: {}, cluster: {} };
const sharedNetwork = { cluster: {} };

/** Writes a release directory and pins the release, as a deploy does. */
async function writeRelease(
  dirName: string,
  project: string,
  services: Record<string, object>,
): Promise<void> {
  const dir = path.join(root, dirName);
  await mkdir(dir);
  const networks = { cluster: { external: true, name: network } };
  await writeFile(path.join(dir, 'compose.yaml'), JSON.stringify({ services, networks }));
  const active = Object.entries(services).filter(([, each]) => !('profiles' in each));
  const images = Object.fromEntries(active.map(([name]) => [name, TINY_IMAGE]));
  await compose.pin(dir, project, { images, logLimits: undefined });
}

async function deploy(app: string, services: Record<string, object>): Promise<void> {
  await writeRelease(app, projectOf(app), services);
  cleanup.defer(() => compose.down(path.join(root, app), projectOf(app)));
  await compose.up(path.join(root, app), projectOf(app));
}

/** Runs compose in the release directory, as an operator would. */
const plainCompose = (app: string, ...args: string[]) =>
  runCommand('docker', ['compose', ...args], {
    cwd: path.join(root, app),
    env: { DOCKER_CONFIG: dockerConfig },
  });

/**
 * Resolves each name through Docker's DNS the given number of times, and prints the first address
 * of each response. Runs in a container's network namespace.
 */
const RESOLVE_SCRIPT = `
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

/**
 * Resolves `names` from the service `from`. Maps each name to the containers it resolved to,
 * without their common prefix, or to the DNS error code.
 */
async function resolveFrom(app: string, from: string, names: readonly string[], times = 20) {
  const all = await engine.containers();
  const client = all.find(({ name }) => name === `${projectOf(app)}-${from}-1`);
  const pid = (await runCommand('docker', ['inspect', '--format', '{{.State.Pid}}', client?.id ?? '']))
    .stdout;
  const argv = ['--target', pid, '--net', process.execPath, '-e', RESOLVE_SCRIPT, `${times}`, ...names];
  const lookups: [string, string[]][] = JSON.parse((await runCommand('nsenter', argv)).stdout);
  const containerAt = (address: string) =>
    all.find(({ networks }) => Object.values(networks).includes(address))?.name.replace(projectOf(''), '') ??
    address;
  return Object.fromEntries(
    lookups.map(([name, addresses]) => [name, [...new Set(addresses.map(containerAt))].sort()]),
  );
}

beforeAll(async () => {
  ({ dockerConfig } = await dockerTools());
  compose = createCompose({ dockerConfig });
  root = await mkdtemp(path.join(tmpdir(), 'covey-names-'));
  cleanup.defer(() => rm(root, { recursive: true }));
  await runCommand('docker', ['network', 'create', network]);
  cleanup.defer(async () => {
    await runCommand('docker', ['network', 'rm', network]);
  });
  await deploy('north', {
    web: service(bothNetworks),
    api: service({ default: {}, cluster: { aliases: ['front'] } }, { deploy: { replicas: 2 } }),
    db: service({ default: {} }),
    task: service(bothNetworks, { profiles: ['tools'] }),
    mail: service(bothNetworks, { container_name: `Post${suffix}` }),
  });
  const names = ['api', 'db', 'task', 'front', `post${suffix}`];
  await deploy('south', Object.fromEntries(names.map((name) => [name, service(bothNetworks)])));
  // This app uses only the shared network, like most apps.
  await deploy('west', { web: service(sharedNetwork), api: service(sharedNetwork) });
}, 300_000);
afterAll(() => cleanup.disposeAsync());

it("service names resolve to an app's own containers, even if other apps on the shared network use the same names", async () => {
  expect(await resolveFrom('north', 'web', ['api'], 200)).toEqual({ api: ['north-api-1', 'north-api-2'] });
  expect(await resolveFrom('north', 'web', ['web', 'db', 'front', 'mail', `Post${suffix}`])).toEqual({
    web: ['north-web-1'],
    db: ['north-db-1'],
    front: ['north-api-1', 'north-api-2'],
    mail: [`Post${suffix}`],
    [`Post${suffix}`]: [`Post${suffix}`],
  });
  expect(await resolveFrom('west', 'web', ['api', 'web'])).toEqual({
    api: ['west-api-1'],
    web: ['west-web-1'],
  });
});

it('an app resolves the containers of other apps by their container names', async () => {
  const names = ['south-api-1', 'west-api-1'].map((name) => `${projectOf('')}${name}`);
  const each = Object.fromEntries(names.map((name) => [name, [name.replace(projectOf(''), '')]]));
  expect(await resolveFrom('north', 'web', names)).toEqual(each);
});

it("the name of a stopped service does not resolve to another app's service", async () => {
  await plainCompose('north', 'stop', 'api');
  for (const results of Object.values(await resolveFrom('north', 'web', ['api', 'front'], 1)))
    expect(results).toEqual([expect.stringMatching(/^E[A-Z]+$/)]);
  await plainCompose('north', 'start', 'api');
  expect(await resolveFrom('north', 'web', ['api'])).toEqual({ api: ['north-api-1', 'north-api-2'] });
});

it("the name of a service with an inactive profile resolves to another app's service of that name", async () => {
  expect(await resolveFrom('north', 'web', ['task'])).toEqual({ task: ['south-task-1'] });
});

it('a start-first deploy that adds a service does not recreate an unchanged service', async () => {
  const web = service(bothNetworks);
  const db = service({ default: {} });
  const project = projectOf('east');
  await deploy('east', { web, db });
  const old = (await engine.containers({ project })).map(({ id }) => id);
  await writeRelease('next', project, { web, db, cache: service(bothNetworks) });
  const deps = { compose, engine } as unknown as StepFakes;
  const action = { folder: path.join(root, 'next'), project, old, scale: { web: 2, cache: 1 } };
  const options = { signal: AbortSignal.timeout(60_000), report: () => undefined };
  const mandate = { app: 'east', fence: 1, operation: 'o' };
  await startFirstStep.run(deps, { kind: 'beside', ...action }, { ...options, mandate });
  expect(await resolveFrom('east', 'web', ['db'])).toEqual({ db: ['east-db-1'] });
  expect(await resolveFrom('east', 'cache', ['db'])).toEqual({ db: ['east-db-1'] });
  // An operator, or a reboot of the node, runs `up` in the new release's directory.
  await plainCompose('next', 'up', '--detach', 'db');
  const after = await engine.containers({ project });
  expect(old).toContain(after.find((each) => each.service === 'db')?.id);
});

it.each([
  ['recreated manually', () => plainCompose('north', 'up', '--detach', '--force-recreate')],
  [
    'removed and then started by covey',
    async () => {
      await plainCompose('north', 'down');
      await compose.up(path.join(root, 'north'), projectOf('north'));
    },
  ],
])("service names still resolve to an app's own containers after they are %s", async (_, recreate) => {
  await recreate();
  const expected = { api: ['north-api-1', 'north-api-2'], db: ['north-db-1'] };
  expect(await resolveFrom('north', 'web', ['api', 'db'])).toEqual(expected);
});
