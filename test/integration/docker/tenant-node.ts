import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect } from 'vitest';
import { tenantNetworkOf } from '../../../src/access/people.ts';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { type Container, createDockerEngine } from '../../../src/docker/engine.ts';
import { createManagedNetworks } from '../../../src/handlers/tenants/managed-networks.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { dockerTools, TINY_IMAGE } from '../../support/docker-tools.ts';
import { SUBNETS_FROM_POOLS } from '../../support/proxy-subnets.ts';

export const suffix = crypto.randomUUID().slice(0, 5);
export const caddy = `covey-test-${suffix}-caddy`;
export const alice = `alice-${suffix}`;
export const bob = `bob-${suffix}`;
/** Returns a project name that ends in five hex digits, like that of a real app. */
export const projectOf = (app: string) => `coveytest${app}${suffix}`;
export const web = (app: string) => `${projectOf(app)}-web-1`;
export const logger = { warn: (text: unknown) => process.stderr.write(`${text}\n`) };

export const service = (more: object = {}) => ({
  image: TINY_IMAGE,
  command: ['/bin/sleep', '3600'],
  stop_grace_period: '0s',
  networks: { cluster_default: {} },
  ...more,
});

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

export type TenantNode = Awaited<ReturnType<typeof startTenantNode>>;

/**
 * Starts a container in Caddy's role, the tenant networks, and three apps: Alice's `shop` and `blog`,
 * and Bob's `wiki`. Disposing of `stack` removes them.
 */
export async function startTenantNode(stack: AsyncDisposableStack, socket = '/var/run/docker.sock') {
  const { dockerConfig } = await dockerTools();
  const engine = createDockerEngine({ socket });
  const networks = createManagedNetworks({ engine, caddy, subnets: SUBNETS_FROM_POOLS, logger });
  const compose = createCompose({ dockerConfig, socket, joinNetwork: networks.join });
  const containers = createWatched<readonly Container[]>([]);
  const root = await mkdtemp(path.join(tmpdir(), 'covey-tenants-'));
  stack.defer(() => rm(root, { recursive: true }));

  const docker = async (...args: string[]) =>
    (await runCommand('docker', ['--host', `unix://${socket}`, ...args])).stdout;
  const inspect = (name: string, format: string) => docker('inspect', '--format', format, name);
  const startCaddy = () => docker('run', '--detach', '--name', caddy, TINY_IMAGE, '/bin/sleep', '3600');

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

  async function connect(from: string, host: string): Promise<string> {
    const pid = await inspect(from, '{{.State.Pid}}');
    const argv = ['--target', pid, '--net', process.execPath, '-e', CONNECT_SCRIPT, host];
    return (await runCommand('nsenter', argv)).stdout;
  }

  stack.defer(async () => {
    for (const tenant of [alice, bob]) await engine.removeNetwork(tenantNetworkOf(tenant));
  });
  await startCaddy();
  stack.defer(() => engine.removeContainer(caddy, { force: true }));
  const shutdown = new AbortController();
  const { signal } = shutdown;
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
  return { engine, compose, containers, root, inspect, startCaddy, deploy, connect };
}
