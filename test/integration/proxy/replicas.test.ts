import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { createServedRoutes } from '../../../src/cluster/served.ts';
import { type Compose, createCompose } from '../../../src/docker/compose/compose.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import {
  containerAddresses,
  resolveContainerName,
  serveContainerDns,
} from '../../../src/proxy/haproxy/dns.ts';
import { createProxyRoutes } from '../../../src/proxy/routes.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

const HOST = 'shop.example.com';
const suffix = crypto.randomUUID().slice(0, 6);
/** The name of both the app and its compose project. */
const project = `shop${suffix}`;
const network = `covey-test-${suffix}-net`;
/** The app's HAPROXY ports. */
const PORTS = { tcp: 2222, http: 2223 };
/**
 * A server that responds with its container's host name, even while the container is unhealthy.
 * `/silence` closes the connection without a response, like nginx's status 444, and `/end` exits
 * the process. While `/tmp/slow` exists, the server runs but does not start to listen.
 */
const SERVER = `
const listen = () => {
require('node:http').createServer((request, response) => {
  if (request.url === '/end') process.exit();
  if (request.url === '/silence') request.destroy();
  else response.end(process.env.HOSTNAME);
}).listen(8000);
require('node:net').createServer((socket) => socket.end(process.env.HOSTNAME)).listen(9000);
};
const listenWhenReady = () => require('node:fs').existsSync('/tmp/slow') ? setTimeout(listenWhenReady, 20) : listen();
listenWhenReady();`;
const service = {
  image: 'node:26-trixie-slim',
  entrypoint: ['node', '-e', SERVER],
  networks: ['cluster'],
  stop_grace_period: '0s',
  healthcheck: { test: ['CMD', 'test', '!', '-e', '/tmp/ill'], interval: '1s', retries: 1 },
  deploy: { replicas: 3 },
};

const engine = createDockerEngine();
const shutdown = new AbortController();
const { signal } = shutdown;
let compose: Compose;
let dockerConfig: string;
let dir: string;
let node: Node;
/** Removes every resource that the tests created, even if one of the removals fails. */
const cleanup = new AsyncDisposableStack();

beforeAll(async () => {
  ({ dockerConfig } = await dockerTools());
  compose = createCompose({ dockerConfig });
  dir = await mkdtemp(join(tmpdir(), 'covey-replicas-'));
  cleanup.defer(() => rm(dir, { recursive: true }));
  await runCommand('docker', ['network', 'create', network]);
  cleanup.defer(async () => {
    await runCommand('docker', ['network', 'rm', network]);
  });
  node = await startNode({ network, leaving: 500, publish: Object.values(PORTS) });
  cleanup.defer(() => node.dispose());
  const networks = { cluster: { external: true, name: network } };
  await writeFile(join(dir, 'compose.yaml'), JSON.stringify({ services: { web: service }, networks }));
  cleanup.defer(() => compose.down(dir, project));
  await compose.up(dir, project);

  const served = createServedRoutes();
  const format = '{{(index .IPAM.Config 0).Gateway}}';
  const gateway = (
    await runCommand('docker', ['network', 'inspect', '--format', format, network])
  ).stdout.trim();
  let addresses: ReturnType<typeof containerAddresses> | undefined;
  const dns = await serveContainerDns({ host: gateway, port: 0 }, (name) =>
    resolveContainerName(name, addresses, routes.view()),
  );
  cleanup.defer(() => dns.close());
  const haproxySettings = { ...haproxyDefaults, nameserver: `${gateway}:${dns.port}` };
  const routes = createProxyRoutes({
    node: 'n1',
    served,
    signal,
    logger: createLogger({ level: 'silent' }),
    applier: nodeApplier('n1', node, dir, { haproxySettings }),
    lastKnown: { load: async () => undefined, save: async () => undefined },
  });
  const record = {
    repo_url: 'https://git.example.com/shop',
    branch: 'master',
    master: 'n1',
    ip: '192.0.2.7',
    domains: [HOST],
    urls: `http://${HOST}`,
    ct: { web: `${project}-web-1` },
    caddyfile: `http://${HOST} {\n\treverse_proxy ${project}-web-1:8000\n}`,
    haproxy: { tcp: port('tcp', 9000), http: port('http', 8000) },
  };
  routes.update({
    apps: [{ key: `app/${project}`, value: JSON.stringify(record), modifyIndex: 1 }],
    maintenance: [],
    members: [{ name: 'n1', address: '192.0.2.7' }],
  });
  // Let pending writes finish before their directories are removed.
  cleanup.defer(() => routes.idle());
  const following = (async () => {
    for await (const containers of engine.watchContainers({ signal })) {
      addresses = containerAddresses(containers, network);
      routes.containers(containers);
    }
  })().catch((thrown) => {
    if (!signal.aborted) throw thrown; // The watch is aborted when the tests finish.
  });
  cleanup.defer(async () => {
    shutdown.abort();
    await following;
  });
  expect(await served.await(project, 1, signal)).toBe('');
}, 300_000);
afterAll(() => cleanup.disposeAsync());

const port = (mode: keyof typeof PORTS, to: number) => ({
  frontend: { mode, bind: [`*:${PORTS[mode]}`] },
  backends: [{ name: mode, port: to, peer_port: PORTS[mode], ct: `${project}-web-1` }],
});

const names = (...numbers: number[]) => numbers.map((number) => `${project}-web-${number}`);

/**
 * Sends requests one after the other. Returns the names of the containers that responded, or the
 * status and body of any other response.
 */
async function responders(visits = 40): Promise<string[]> {
  const containers = await engine.containers({ project });
  const results = new Set<string>();
  for (let count = 0; count < visits; count++) {
    const { status, body } = await node.visit(HOST);
    const by = containers.find(({ id }) => status === 200 && id.startsWith(body));
    results.add(by?.name ?? `${status} ${body}`);
  }
  return [...results].sort();
}

/** Like `responders`, but for connections to one of the app's own ports. */
async function portResponders(mode: keyof typeof PORTS, visits = 20): Promise<string[]> {
  const containers = await engine.containers({ project });
  const results = new Set<string>();
  const at = await node.port(PORTS[mode]);
  for (let count = 0; count < visits; count++) {
    const by = await (mode === 'tcp' ? readTcp(at) : fetch(`http://127.0.0.1:${at}`).then((it) => it.text()));
    results.add(containers.find(({ id }) => by !== '' && id.startsWith(by))?.name ?? `"${by}"`);
  }
  return [...results].sort();
}

/** Connects to a TCP port and returns everything that the server sends. */
const readTcp = async (at: number): Promise<string> =>
  (await connect(at, '127.0.0.1').setEncoding('utf8').toArray()).join('');

/** The number of clients that send requests concurrently during a change. */
const CLIENTS = 2;

/** Returns the errors that Caddy has logged for requests that it could not serve. */
async function caddyErrors(): Promise<string[]> {
  const lines = (await node.log('caddy'))
    .split('\n')
    .filter((line) => line.includes('"error":"') && line.includes('"http.log.access'));
  return lines.map((line) => (JSON.parse(line) as { error: string }).error);
}

/**
 * Sends requests during `work` and briefly after it. Returns the statuses of the failed requests
 * and the errors that Caddy logged for them.
 */
async function underLoad(work: () => Promise<unknown>): Promise<{ failed: number[]; why: string[] }> {
  const before = (await caddyErrors()).length;
  const failed: number[] = [];
  let remaining = Number.POSITIVE_INFINITY;
  const clients = Array.from({ length: CLIENTS }, async () => {
    for (; remaining > 0; remaining--) {
      const { status } = await node.visit(HOST);
      if (status !== 200) failed.push(status);
    }
  });
  await work().finally(() => {
    remaining = 40;
  });
  await Promise.all(clients);
  return { failed, why: (await caddyErrors()).slice(before) };
}

/**
 * Matches Caddy's error for a request that a container accepted but did not respond to. It excludes
 * dial errors, where no container accepted the request.
 */
const IN_FLIGHT_ERROR = /^(?!dial ).*(connection reset by peer|EOF)$/;

/**
 * Expects that only requests in flight on the stopped containers failed, at most one per client and
 * container.
 */
function expectOnlyInFlightFailed(
  { failed, why }: { failed: number[]; why: string[] },
  stoppedContainers = 1,
): void {
  expect(why.filter((reason) => !IN_FLIGHT_ERROR.test(reason))).toEqual([]);
  expect(failed).toEqual(why.map(() => 503));
  expect(why.length).toBeLessThanOrEqual(CLIENTS * stoppedContainers);
}

const scale = (count: number) =>
  runCommand('docker', ['compose', '--project-name', project, 'up', '--detach', '--scale', `web=${count}`], {
    cwd: dir,
    env: { DOCKER_CONFIG: dockerConfig },
  });

const eventually = (expected: string[]) =>
  expect.poll(() => responders(), { timeout: 60_000, interval: 100 }).toEqual(expected);

// Undo the changes of the previous test. Wait until all containers are healthy, because the others
// receive no requests while only some are.
beforeEach(async () => {
  await scale(3);
  const health = async () => (await engine.containers({ project })).map((each) => each.health);
  await expect.poll(health, { timeout: 60_000 }).toEqual(['healthy', 'healthy', 'healthy']);
  await eventually(names(1, 2, 3));
}, 90_000);

it('all containers of a service serve its site', async () => {
  expect(await responders()).toEqual(names(1, 2, 3));
});

it('a container that drops some requests still receives other requests', async () => {
  for (let count = 0; count < 3; count++) expect((await node.visit(HOST, '/silence')).status).toBe(503);
  expect(await responders()).toEqual(names(1, 2, 3));
});

it.each([
  ['restarted', ['restart', '--time', '0']],
  ['killed', ['kill']],
])('only the in-flight requests of a container fail when it is %s', async (_, command) => {
  expectOnlyInFlightFailed(await underLoad(() => runCommand('docker', [...command, ...names(2)])));
});

it('a request that crashes its container is retried on at most one other container', async () => {
  expect((await node.visit(HOST, '/end')).status).toBe(503);
  const remaining = await responders();
  expect(remaining.length).toBeGreaterThan(0);
  expect(names(1, 2, 3)).toEqual(expect.arrayContaining(remaining));
});

it.each(['tcp', 'http'] as const)(
  'all containers serve an app port in %s mode, and a killed container causes no failure',
  async (mode) => {
    await expect.poll(() => portResponders(mode), { timeout: 10_000 }).toEqual(names(1, 2, 3));
    await runCommand('docker', ['kill', ...names(1)]);
    expect(await portResponders(mode)).toEqual(names(2, 3));
  },
);

it.each(['tcp', 'http'] as const)(
  'a connection to an app port waits until one of the restarting containers listens (%s)',
  async (mode) => {
    const all = names(1, 2, 3);
    const execInAll = (...argv: string[]) => Promise.all(all.map((name) => engine.exec(name, argv)));
    await execInAll('touch', '/tmp/slow');
    await runCommand('docker', ['restart', '--time', '0', ...all]);
    const visit = portResponders(mode, 1);
    await pause(500); // The delay is intended: after it, HAProxy has tried to connect to them.
    await execInAll('rm', '/tmp/slow');
    expect(all).toEqual(expect.arrayContaining(await visit));
  },
);

it('sends no requests to an unhealthy replica while a healthy one exists', async () => {
  const [unhealthy = ''] = names(1);
  await engine.exec(unhealthy, ['touch', '/tmp/ill']);
  try {
    await eventually(names(2, 3));
  } finally {
    await engine.exec(unhealthy, ['rm', '/tmp/ill']);
  }
  await eventually(names(1, 2, 3));
});

it('requests follow the containers as the service is scaled up and down', async () => {
  expect(await underLoad(() => scale(4))).toEqual({ failed: [], why: [] });
  await eventually(names(1, 2, 3, 4));
  expectOnlyInFlightFailed(await underLoad(() => scale(1)), 3);
  await eventually(names(1));
});
