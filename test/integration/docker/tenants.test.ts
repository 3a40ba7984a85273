import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { networkOf } from '../../../src/access/people.ts';
import { type Compose, makeCompose } from '../../../src/docker/compose/compose.ts';
import { type Container, makeEngine } from '../../../src/docker/engine.ts';
import { run } from '../../../src/lib/command.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { createTenantNetworks } from '../../../src/peer/tenants/networks.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';

// Containers start and stop in seconds on a busy machine of two cores.
vi.setConfig({ testTimeout: 120_000, hookTimeout: 300_000 });

const suffix = crypto.randomUUID().slice(0, 5);
const caddy = `covey-test-${suffix}-caddy`;
const alice = `alice-${suffix}`;
const bob = `bob-${suffix}`;
/** As an app's: it ends in five hex digits. */
const projectOf = (app: string) => `coveytest${app}${suffix}`;
const engine = makeEngine();
const containers = createWatched<readonly Container[]>([]);
const ending = new AbortController();
const { signal } = ending;
const logger = { warn: (text: unknown) => process.stderr.write(`${text}\n`) };
const networks = createTenantNetworks({ engine, caddy, port: 9, logger });
const stack = new AsyncDisposableStack();
let compose: Compose;
let root: string;

const service = (more: object = {}) => ({
  image: TINY_IMAGE,
  command: ['/bin/sleep', '3600'],
  stop_grace_period: '0s',
  networks: { cluster_default: {} },
  ...more,
});

/** Seals and starts an app of a tenant, as a deploy does. */
async function deploy(tenant: string, app: string, services: object, files: Record<string, string> = {}) {
  const folder = path.join(root, app);
  await mkdir(folder);
  const file = { services, networks: { cluster_default: { external: true }, back: {} } };
  await writeFile(path.join(folder, 'compose.yaml'), JSON.stringify(file));
  for (const [name, text] of Object.entries(files)) await writeFile(path.join(folder, name), text);
  const images = Object.fromEntries(Object.keys(services).map((name) => [name, TINY_IMAGE]));
  const before = await compose.config(folder, projectOf(app));
  await compose.seal(folder, projectOf(app), { images, logBounds: undefined, tenant: { name: tenant } });
  expect(await compose.config(folder, projectOf(app))).toEqual(before);
  stack.defer(() => compose.down(folder, projectOf(app)));
  await compose.up(folder, projectOf(app));
  return folder;
}

const inspect = async (name: string, format: string) =>
  (await run('docker', ['inspect', '--format', format, name])).stdout;

/**
 * What becomes of a connection from a container to a host, by name or address. Nobody listens: who
 * is reached refuses.
 */
const CONNECT = `
const resolver = new (require('node:dns').promises.Resolver)({ timeout: 5000, tries: 2 });
resolver.setServers(['127.0.0.11']);
const [host] = process.argv.slice(1);
const found = require('node:net').isIP(host) ? Promise.resolve([host]) : resolver.resolve4(host);
const say = (what) => { console.log(what); process.exit(); };
found.then(([address]) => {
  const socket = require('node:net').connect(9, address);
  socket.setTimeout(4000, () => say('silence')).on('connect', () => say('reached'));
  socket.on('error', ({ code }) => say(code === 'ECONNREFUSED' ? 'reached' : code));
}, () => say('no such name'));
`;

async function connect(from: string, host: string): Promise<string> {
  const pid = await inspect(from, '{{.State.Pid}}');
  const argv = ['--target', pid, '--net', process.execPath, '-e', CONNECT, host];
  return (await run('nsenter', argv)).stdout;
}

async function startCaddy(): Promise<void> {
  await run('docker', ['run', '--detach', '--name', caddy, TINY_IMAGE, '/bin/sleep', '3600']);
}

beforeAll(async () => {
  const { dockerConfig } = await dockerTools();
  compose = makeCompose({ dockerConfig, join: networks.join });
  root = await mkdtemp(path.join(tmpdir(), 'covey-tenants-'));
  stack.defer(() => rm(root, { recursive: true }));
  stack.defer(async () => {
    for (const tenant of [alice, bob]) await engine.removeNetwork(networkOf(tenant));
  });
  await startCaddy();
  stack.defer(() => engine.removeContainer(caddy, { force: true }));
  const watching = (async () => {
    for await (const now of engine.watchContainers({ signal })) containers.set(now);
  })();
  const tending = networks.tend(containers, signal);
  stack.defer(async () => {
    ending.abort();
    await Promise.all([watching, tending]);
  });
  await deploy(alice, 'shop', { web: service() });
  await deploy(alice, 'blog', { web: service() });
  await deploy(bob, 'wiki', { web: service() });
});
afterAll(() => stack.disposeAsync());

const web = (app: string) => `${projectOf(app)}-web-1`;

describe('on a node of two tenants', () => {
  it('an app reaches those of its tenant and no others, by address or name', async () => {
    const all = await engine.containers();
    const address = (app: string) =>
      Object.values(all.find(({ name }) => name === web(app))?.networks ?? {})[0] ?? '';
    expect(await connect(web('shop'), web('blog'))).toBe('reached');
    expect(await connect(web('shop'), address('blog'))).toBe('reached');
    expect(await connect(web('shop'), web('wiki'))).toBe('no such name');
    expect(await connect(web('shop'), address('wiki'))).toBe('silence');
    expect(await connect(web('wiki'), address('shop'))).toBe('silence');
  });

  it('Caddy reaches all by their names, also once its container was made anew', async () => {
    for (const app of ['shop', 'wiki']) expect(await connect(caddy, web(app))).toBe('reached');
    await engine.removeContainer(caddy, { force: true });
    await startCaddy();
    await expect.poll(() => connect(caddy, web('wiki')), { timeout: 30_000 }).toBe('reached');
    await expect.poll(() => connect(caddy, web('shop')), { timeout: 30_000 }).toBe('reached');
  });
});

it('a service that is called like the container of others is not taken for it', async () => {
  const name = `covey-test-${suffix}-wordpress`;
  await run('docker', ['run', '--detach', '--name', name, TINY_IMAGE, '/bin/sleep', '3600']);
  stack.defer(() => engine.removeContainer(name, { force: true }));
  await deploy(bob, 'mine', { web: service(), [name]: service() });
  await expect.poll(() => connect(caddy, name), { timeout: 30_000 }).toBe('no such name');
  // To lose the alias it leaves the network for a moment.
  for (const own of [name, `${projectOf('mine')}-${name}-1`])
    await expect.poll(() => connect(web('mine'), own), { timeout: 30_000 }).toBe('reached');
});

it('a tenant’s container has its limits, and ends where it takes more memory', async () => {
  // A word that doubles: 32 MB after 21 rounds.
  const eat = 'x=aaaaaaaaaaaaaaaa; while :; do x=$$x$$x; done';
  await deploy(bob, 'eater', {
    web: service({ mem_limit: '32m', mem_reservation: '64m', command: ['/bin/sh', '-c', eat] }),
  });
  const { HostConfig: host, NetworkSettings: on } = JSON.parse(await inspect(web('eater'), '{{json .}}'));
  expect(host).toMatchObject({
    Memory: 2 ** 25,
    MemorySwap: 2 ** 25,
    NanoCpus: 1e9,
    PidsLimit: 512,
    SecurityOpt: ['no-new-privileges:true'],
  });
  expect(Object.keys(on.Networks)).toEqual([networkOf(bob)]);
  expect(host.CapDrop.toSorted()).toEqual(['CAP_MKNOD', 'CAP_NET_RAW']);
  await expect.poll(() => inspect(web('eater'), '{{.State.OOMKilled}}'), { timeout: 60_000 }).toBe('true');
});

it('all networks of his apps have interfaces by which a firewall knows them', async () => {
  await deploy(alice, 'notes', { web: service({ networks: { cluster_default: {}, back: {} } }) });
  const networks = [networkOf(alice), `${projectOf('notes')}_back`];
  const format = '{{index .Options "com.docker.network.bridge.name"}}';
  const { stdout } = await run('docker', ['network', 'inspect', '--format', format, ...networks]);
  expect(stdout).toMatch(/^cvt-[0-9a-f]{8}\ncvt-[0-9a-f]{8}$/);
});

it('update.sh of a tenant runs in his container, with nothing of the node', async () => {
  const script = `cat
echo "$0 $* in $(cat /proc/1/comm), $OWN"
if [ -e /var/run/docker.sock ] || [ -n "$DOCKER_CONFIG$COMPOSE_PROJECT_NAME" ]; then echo "of the node"; fi
echo done >/made
exit 3
`;
  const services = { web: service({ environment: { OWN: 'its own' } }) };
  const folder = await deploy(alice, 'scripted', services, { 'update.sh': script });
  const said: string[] = [];
  const actions = actionsWith({ engine, compose } as unknown as StepFakes);
  const action = { kind: 'inside', folder, project: projectOf('scripted'), script: 'update.sh' } as const;
  const options = {
    signal,
    report: (_: number, line: string) => void said.push(line),
    mandate: { app: 'scripted', fence: 1, operation: 'o' },
  };
  await expect(actions.run({ ...action, args: ['-b', 'a b'] }, options)).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining('update.sh'),
  });
  expect(said).toEqual(['update.sh -b a b in sleep, its own']);
  expect(await run('docker', ['exec', web('scripted'), 'cat', '/made'])).toMatchObject({ stdout: 'done' });
});

it('the network of a tenant goes with his last container, and Caddy starts without it', async () => {
  for (const app of ['wiki', 'mine', 'eater']) await compose.down(path.join(root, app), projectOf(app));
  const looking = new AbortController();
  const later = createTenantNetworks({ engine, caddy, port: 9, logger, soon: 100 });
  const tending = later.tend(containers, looking.signal);
  await expect.poll(() => engine.networks(), { timeout: 30_000 }).not.toContain(networkOf(bob));
  looking.abort();
  await tending;
  expect(await engine.networks()).toContain(networkOf(alice));
  await run('docker', ['restart', '--time', '0', caddy]);
  expect(await connect(caddy, web('shop'))).toBe('reached');
});
