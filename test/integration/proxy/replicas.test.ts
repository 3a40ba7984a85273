import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { createServed } from '../../../src/cluster/served.ts';
import { type Compose, makeCompose } from '../../../src/docker/compose/compose.ts';
import { makeEngine } from '../../../src/docker/engine.ts';
import { run } from '../../../src/lib/command.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { addressesOf, lookUp, serveNames } from '../../../src/proxy/haproxy/dns.ts';
import { createRoutes } from '../../../src/proxy/routes.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { dockerTools } from '../../support/docker-tools.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

const HOST = 'shop.example.com';
const suffix = crypto.randomUUID().slice(0, 6);
/** Of the app `shop<suffix>`, whose project has the same name. */
const project = `shop${suffix}`;
const network = `covey-test-${suffix}-net`;
/** Ports of HAPROXY. */
const PORTS = { tcp: 2222, http: 2223 };
/**
 * Says which container it is, also while that is ill; to one request nothing, as nginx does by 444,
 * and one ends it. One that is slow runs, and does not listen yet.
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
const look = () => require('node:fs').existsSync('/tmp/slow') ? setTimeout(look, 20) : listen();
look();`;
const service = {
  image: 'node:24-trixie-slim',
  entrypoint: ['node', '-e', SERVER],
  networks: ['cluster'],
  stop_grace_period: '0s',
  healthcheck: { test: ['CMD', 'test', '!', '-e', '/tmp/ill'], interval: '1s', retries: 1 },
  deploy: { replicas: 3 },
};

const engine = makeEngine();
const ending = new AbortController();
const { signal } = ending;
let compose: Compose;
let dockerConfig: string;
let folder: string;
let node: Node;
/** All that was made, each of which goes whatever becomes of the others. */
const started = new AsyncDisposableStack();

beforeAll(async () => {
  ({ dockerConfig } = await dockerTools());
  compose = makeCompose({ dockerConfig });
  folder = await mkdtemp(join(tmpdir(), 'covey-replicas-'));
  started.defer(() => rm(folder, { recursive: true }));
  await run('docker', ['network', 'create', network]);
  started.defer(async () => {
    await run('docker', ['network', 'rm', network]);
  });
  node = await startNode({ network, leaving: 500, publish: Object.values(PORTS) });
  started.defer(() => node.dispose());
  const networks = { cluster: { external: true, name: network } };
  await writeFile(join(folder, 'compose.yaml'), JSON.stringify({ services: { web: service }, networks }));
  started.defer(() => compose.down(folder, project));
  await compose.up(folder, project);

  const served = createServed();
  const format = '{{(index .IPAM.Config 0).Gateway}}';
  const gateway = (await run('docker', ['network', 'inspect', '--format', format, network])).stdout.trim();
  let addresses: ReturnType<typeof addressesOf> | undefined;
  const dns = await serveNames({ host: gateway, port: 0 }, (name) => lookUp(name, addresses, routes.view()));
  started.defer(() => dns.close());
  const haproxySettings = { ...haproxyDefaults, nameserver: `${gateway}:${dns.port}` };
  const routes = createRoutes({
    node: 'n1',
    served,
    signal,
    logger: createLogger({ level: 'silent' }),
    applier: nodeApplier('n1', node, folder, { haproxySettings }),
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
  // What it is about to write may come to its end: it is in folders that go.
  started.defer(() => routes.idle());
  const following = (async () => {
    for await (const containers of engine.watchContainers({ signal })) {
      addresses = addressesOf(containers, network);
      routes.containers(containers);
    }
  })().catch((thrown) => {
    if (!signal.aborted) throw thrown; // the end of the tests ends it
  });
  started.defer(async () => {
    ending.abort();
    await following;
  });
  expect(await served.await(project, 1, signal)).toBe('');
}, 300_000);
afterAll(() => started.disposeAsync());

const port = (mode: keyof typeof PORTS, to: number) => ({
  frontend: { mode, bind: [`*:${PORTS[mode]}`] },
  backends: [{ name: mode, port: to, peer_port: PORTS[mode], ct: `${project}-web-1` }],
});

const names = (...numbers: number[]) => numbers.map((number) => `${project}-web-${number}`);

/** Who answers so many visitors, one after the other; or what they got instead. */
async function answering(visits = 40): Promise<string[]> {
  const containers = await engine.containers({ project });
  const said = new Set<string>();
  for (let count = 0; count < visits; count++) {
    const { status, body } = await node.visit(HOST);
    const by = containers.find(({ id }) => status === 200 && id.startsWith(body));
    said.add(by?.name ?? `${status} ${body}`);
  }
  return [...said].sort();
}

/** The same of so many connections to one of the app's own ports. */
async function answeringAt(mode: keyof typeof PORTS, visits = 20): Promise<string[]> {
  const containers = await engine.containers({ project });
  const said = new Set<string>();
  const at = await node.port(PORTS[mode]);
  for (let count = 0; count < visits; count++) {
    const by = await (mode === 'tcp' ? heard(at) : fetch(`http://127.0.0.1:${at}`).then((it) => it.text()));
    said.add(containers.find(({ id }) => by !== '' && id.startsWith(by))?.name ?? `"${by}"`);
  }
  return [...said].sort();
}

/** All that is said there to whoever connects. */
const heard = async (at: number): Promise<string> =>
  (await connect(at, '127.0.0.1').setEncoding('utf8').toArray()).join('');

/** How many ask at the same time while something happens. */
const VISITORS = 2;

/** What Caddy has said of requests that it could not serve. */
async function reasons(): Promise<string[]> {
  const lines = (await node.log('caddy')).split('\n').filter((line) => line.includes('"http.log.error'));
  return lines.map((line) => (JSON.parse(line) as { msg: string }).msg);
}

/**
 * Visits all the while and for a moment longer. Tells what else than an answer came, and what Caddy
 * says of it.
 */
async function visitedWhile(work: () => Promise<unknown>): Promise<{ failed: number[]; why: string[] }> {
  const before = (await reasons()).length;
  const failed: number[] = [];
  let left = Number.POSITIVE_INFINITY;
  const visiting = Array.from({ length: VISITORS }, async () => {
    for (; left > 0; left--) {
      const { status } = await node.visit(HOST);
      if (status !== 200) failed.push(status);
    }
  });
  await work().finally(() => {
    left = 40;
  });
  await Promise.all(visiting);
  return { failed, why: (await reasons()).slice(before) };
}

/**
 * So Caddy says that a container took a request and gave no answer. One that it does not reach is
 * none that took any.
 */
const TAKEN = /^(?!dial ).*(connection reset by peer|EOF)$/;

/**
 * Whoever ends at once takes along what he was doing, one request of each visitor at most; nobody
 * else notices.
 */
function expectOnlyTaken({ failed, why }: { failed: number[]; why: string[] }, ended = 1): void {
  expect(why.filter((reason) => !TAKEN.test(reason))).toEqual([]);
  expect(failed).toEqual(why.map(() => 502));
  expect(why.length).toBeLessThanOrEqual(VISITORS * ended);
}

const scale = (count: number) =>
  run('docker', ['compose', '--project-name', project, 'up', '--detach', '--scale', `web=${count}`], {
    cwd: folder,
    env: { DOCKER_CONFIG: dockerConfig },
  });

const eventually = (expected: string[]) =>
  expect.poll(() => answering(), { timeout: 60_000, interval: 100 }).toEqual(expected);

// Whatever became of them in the test before. While only some are known to be well, the others are
// not asked.
beforeEach(async () => {
  await scale(3);
  const health = async () => (await engine.containers({ project })).map((each) => each.health);
  await expect.poll(health, { timeout: 60_000 }).toEqual(['healthy', 'healthy', 'healthy']);
  await eventually(names(1, 2, 3));
}, 90_000);

it('all containers of a service answer for its site', async () => {
  expect(await answering()).toEqual(names(1, 2, 3));
});

it('who gives no answer to some is there for all others', async () => {
  for (let count = 0; count < 3; count++) expect((await node.visit(HOST, '/silence')).status).toBe(502);
  expect(await answering()).toEqual(names(1, 2, 3));
});

it.each([
  ['restarted', ['restart', '--time', '0']],
  ['killed', ['kill']],
])('only what a container has taken ends with it when it is %s', async (_, strike) => {
  expectOnlyTaken(await visitedWhile(() => run('docker', [...strike, ...names(2)])));
});

it('a request that ends its container reaches one more at most', async () => {
  expect((await node.visit(HOST, '/end')).status).toBe(502);
  const left = await answering();
  expect(left.length).toBeGreaterThan(0);
  expect(names(1, 2, 3)).toEqual(expect.arrayContaining(left));
});

it.each(['tcp', 'http'] as const)(
  'all containers answer at a port of the app too (%s), and who is gone is missed by nobody',
  async (mode) => {
    await expect.poll(() => answeringAt(mode), { timeout: 10_000 }).toEqual(names(1, 2, 3));
    await run('docker', ['kill', ...names(1)]);
    expect(await answeringAt(mode)).toEqual(names(2, 3));
  },
);

it.each(['tcp', 'http'] as const)(
  'who comes to a port while all containers come up waits until one listens (%s)',
  async (mode) => {
    const all = names(1, 2, 3);
    const tell = (...argv: string[]) => Promise.all(all.map((name) => engine.exec(name, argv)));
    await tell('touch', '/tmp/slow');
    await run('docker', ['restart', '--time', '0', ...all]);
    const visit = answeringAt(mode, 1);
    await pause(500); // time itself is meant: by then HAProxy has tried them
    await tell('rm', '/tmp/slow');
    expect(all).toEqual(expect.arrayContaining(await visit));
  },
);

it('who is ill is not asked, as long as others are well', async () => {
  const [ill = ''] = names(1);
  await engine.exec(ill, ['touch', '/tmp/ill']);
  try {
    await eventually(names(2, 3));
  } finally {
    await engine.exec(ill, ['rm', '/tmp/ill']);
  }
  await eventually(names(1, 2, 3));
});

it('more of them, or fewer, are asked as soon as they are there', async () => {
  expect(await visitedWhile(() => scale(4))).toEqual({ failed: [], why: [] });
  await eventually(names(1, 2, 3, 4));
  expectOnlyTaken(await visitedWhile(() => scale(1)), 3);
  await eventually(names(1));
});
