import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { tenantNetworkOf } from '../../../src/access/people.ts';
import { type Compose, createCompose } from '../../../src/docker/compose/compose.ts';
import { type Container, createDockerEngine } from '../../../src/docker/engine.ts';
import { createTenantNetworks } from '../../../src/handlers/tenants/networks.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';

// Starting or stopping a container takes seconds on a busy two-core machine.
vi.setConfig({ testTimeout: 120_000, hookTimeout: 300_000 });

const suffix = crypto.randomUUID().slice(0, 5);
const caddy = `covey-test-${suffix}-caddy`;
const alice = `alice-${suffix}`;
const bob = `bob-${suffix}`;
/** Returns a project name that ends in five hex digits, like that of a real app. */
const projectOf = (app: string) => `coveytest${app}${suffix}`;
const engine = createDockerEngine();
const containers = createWatched<readonly Container[]>([]);
const shutdown = new AbortController();
const { signal } = shutdown;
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

/** Pins and starts a tenant's app, as a deploy does. */
async function deploy(tenant: string, app: string, services: object, files: Record<string, string> = {}) {
  const dir = path.join(root, app);
  await mkdir(dir);
  const file = { services, networks: { cluster_default: { external: true }, back: {} } };
  await writeFile(path.join(dir, 'compose.yaml'), JSON.stringify(file));
  for (const [name, text] of Object.entries(files)) await writeFile(path.join(dir, name), text);
  const images = Object.fromEntries(Object.keys(services).map((name) => [name, TINY_IMAGE]));
  const before = await compose.config(dir, projectOf(app));
  await compose.pin(dir, projectOf(app), { images, logLimits: undefined, tenant: { name: tenant } });
  expect(await compose.config(dir, projectOf(app))).toEqual(before);
  stack.defer(() => compose.down(dir, projectOf(app)));
  await compose.up(dir, projectOf(app));
  return dir;
}

const inspect = async (name: string, format: string) =>
  (await runCommand('docker', ['inspect', '--format', format, name])).stdout;

/**
 * Connects from a container to a host name or address, and prints the outcome. Nothing listens on
 * the port, so ECONNREFUSED means that the host is reachable.
 */
const CONNECT_SCRIPT = `
const resolver = new (require('node:dns').promises.Resolver)({ timeout: 5000, tries: 2 });
resolver.setServers(['127.0.0.11']);
const [host] = process.argv.slice(1);
const found = require('node:net').isIP(host) ? Promise.resolve([host]) : resolver.resolve4(host);
const say = (outcome) => { console.log(outcome); process.exit(); };
found.then(([address]) => {
  const socket = require('node:net').connect(9, address);
  socket.setTimeout(4000, () => say('silence')).on('connect', () => say('reached'));
  socket.on('error', ({ code }) => say(code === 'ECONNREFUSED' ? 'reached' : code));
}, () => say('no such name'));
`;

async function connect(from: string, host: string): Promise<string> {
  const pid = await inspect(from, '{{.State.Pid}}');
  const argv = ['--target', pid, '--net', process.execPath, '-e', CONNECT_SCRIPT, host];
  return (await runCommand('nsenter', argv)).stdout;
}

async function startCaddy(): Promise<void> {
  await runCommand('docker', ['run', '--detach', '--name', caddy, TINY_IMAGE, '/bin/sleep', '3600']);
}

beforeAll(async () => {
  const { dockerConfig } = await dockerTools();
  compose = createCompose({ dockerConfig, joinNetwork: networks.join });
  root = await mkdtemp(path.join(tmpdir(), 'covey-tenants-'));
  stack.defer(() => rm(root, { recursive: true }));
  stack.defer(async () => {
    for (const tenant of [alice, bob]) await engine.removeNetwork(tenantNetworkOf(tenant));
  });
  await startCaddy();
  stack.defer(() => engine.removeContainer(caddy, { force: true }));
  const watching = (async () => {
    for await (const now of engine.watchContainers({ signal })) containers.set(now);
  })();
  const reconciling = networks.reconcile(containers, signal);
  stack.defer(async () => {
    shutdown.abort();
    await Promise.all([watching, reconciling]);
  });
  await deploy(alice, 'shop', { web: service() });
  await deploy(alice, 'blog', { web: service() });
  await deploy(bob, 'wiki', { web: service() });
});
afterAll(() => stack.disposeAsync());

const web = (app: string) => `${projectOf(app)}-web-1`;

describe('a node with two tenants', () => {
  it('lets an app reach only the apps of the same tenant, by address or by name', async () => {
    const all = await engine.containers();
    const address = (app: string) =>
      Object.values(all.find(({ name }) => name === web(app))?.networks ?? {})[0] ?? '';
    expect(await connect(web('shop'), web('blog'))).toBe('reached');
    expect(await connect(web('shop'), address('blog'))).toBe('reached');
    expect(await connect(web('shop'), web('wiki'))).toBe('no such name');
    expect(await connect(web('shop'), address('wiki'))).toBe('silence');
    expect(await connect(web('wiki'), address('shop'))).toBe('silence');
  });

  it("lets Caddy reach all apps by name, also after Caddy's container is recreated", async () => {
    for (const app of ['shop', 'wiki']) expect(await connect(caddy, web(app))).toBe('reached');
    await engine.removeContainer(caddy, { force: true });
    await startCaddy();
    await expect.poll(() => connect(caddy, web('wiki')), { timeout: 30_000 }).toBe('reached');
    await expect.poll(() => connect(caddy, web('shop')), { timeout: 30_000 }).toBe('reached');
  });
});

it("Caddy does not resolve another container's name to a tenant's service of the same name", async () => {
  const name = `covey-test-${suffix}-wordpress`;
  await runCommand('docker', ['run', '--detach', '--name', name, TINY_IMAGE, '/bin/sleep', '3600']);
  stack.defer(() => engine.removeContainer(name, { force: true }));
  await deploy(bob, 'mine', { web: service(), [name]: service() });
  await expect.poll(() => connect(caddy, name), { timeout: 30_000 }).toBe('no such name');
  // The container leaves the network briefly while its alias is removed.
  for (const own of [name, `${projectOf('mine')}-${name}-1`])
    await expect.poll(() => connect(web('mine'), own), { timeout: 30_000 }).toBe('reached');
});

it("a tenant's container has its limits, and is killed if it exceeds its memory limit", async () => {
  // The string doubles in each iteration, and reaches 32 MB after 21 of them.
  const exhaustMemory = 'x=aaaaaaaaaaaaaaaa; while :; do x=$$x$$x; done';
  await deploy(bob, 'eater', {
    web: service({ mem_limit: '32m', mem_reservation: '64m', command: ['/bin/sh', '-c', exhaustMemory] }),
  });
  const { HostConfig: host, NetworkSettings: on } = JSON.parse(await inspect(web('eater'), '{{json .}}'));
  expect(host).toMatchObject({
    Memory: 2 ** 25,
    MemorySwap: 2 ** 25,
    NanoCpus: 1e9,
    PidsLimit: 512,
    SecurityOpt: ['no-new-privileges:true'],
  });
  expect(Object.keys(on.Networks)).toEqual([tenantNetworkOf(bob)]);
  expect(host.CapDrop.toSorted()).toEqual(['CAP_MKNOD', 'CAP_NET_RAW']);
  await expect.poll(() => inspect(web('eater'), '{{.State.OOMKilled}}'), { timeout: 60_000 }).toBe('true');
});

it("all networks of a tenant's apps have a cvt- interface name for firewall rules", async () => {
  await deploy(alice, 'notes', { web: service({ networks: { cluster_default: {}, back: {} } }) });
  const networks = [tenantNetworkOf(alice), `${projectOf('notes')}_back`];
  const format = '{{index .Options "com.docker.network.bridge.name"}}';
  const { stdout } = await runCommand('docker', ['network', 'inspect', '--format', format, ...networks]);
  expect(stdout).toMatch(/^cvt-[0-9a-f]{8}\ncvt-[0-9a-f]{8}$/);
});

it("a tenant's update.sh runs in the app's container, without access to the node's Docker", async () => {
  const script = `cat
echo "$0 $* in $(cat /proc/1/comm), $OWN"
if [ -e /var/run/docker.sock ] || [ -n "$DOCKER_CONFIG$COMPOSE_PROJECT_NAME" ]; then echo "of the node"; fi
echo done >/made
exit 3
`;
  const services = { web: service({ environment: { OWN: 'its own' } }) };
  const dir = await deploy(alice, 'scripted', services, { 'update.sh': script });
  const progress: string[] = [];
  const actions = actionsWith({ engine, compose } as unknown as StepFakes);
  const action = {
    kind: 'inside',
    folder: dir,
    project: projectOf('scripted'),
    script: 'update.sh',
  } as const;
  const options = {
    signal,
    report: (_: number, line: string) => void progress.push(line),
    mandate: { app: 'scripted', fence: 1, operation: 'o' },
  };
  await expect(actions.run({ ...action, args: ['-b', 'a b'] }, options)).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining('update.sh'),
  });
  expect(progress).toEqual(['update.sh -b a b in sleep, its own']);
  expect(await runCommand('docker', ['exec', web('scripted'), 'cat', '/made'])).toMatchObject({
    stdout: 'done',
  });
});

it("a tenant's network is removed after its last container, and Caddy restarts without it", async () => {
  for (const app of ['wiki', 'mine', 'eater']) await compose.down(path.join(root, app), projectOf(app));
  const controller = new AbortController();
  const eager = createTenantNetworks({ engine, caddy, port: 9, logger, soon: 100 });
  const reconciling = eager.reconcile(containers, controller.signal);
  await expect.poll(() => engine.networks(), { timeout: 30_000 }).not.toContain(tenantNetworkOf(bob));
  controller.abort();
  await reconciling;
  expect(await engine.networks()).toContain(tenantNetworkOf(alice));
  await runCommand('docker', ['restart', '--time', '0', caddy]);
  expect(await connect(caddy, web('shop'))).toBe('reached');
});
