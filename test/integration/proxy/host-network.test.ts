import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import { createServer as createH2cServer } from 'node:http2';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo, Server, Socket } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { run } from '../../../lab/run.ts';
import { images } from '../../../lab/settings.ts';
import { type Container, createDockerEngine } from '../../../src/docker/engine.ts';
import { countInFlightRequests, waitUntilDrained } from '../../../src/engine/actions/drain.ts';
import { requestUpstreams } from '../../../src/engine/actions/readiness/baseline.ts';
import { closeUpstreamConnections } from '../../../src/handlers/routes/site-protection/upstream-connections.ts';
import { createOffloadCertificate } from '../../../src/proxy/caddy/offloaded.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import type { StepFakes } from '../../support/steps.ts';
import { openEvents, openSlow } from './streams.ts';
import { type Node, startNode } from './support.ts';

const HOST = 'home.example.com';
const name = 'home-web-1';
const network = `covey-test-${randomBytes(3).toString('hex')}-net`;
/** The servers of this process stand for a container on the host network. */
const container = {
  id: 'c',
  name,
  project: 'home',
  service: 'web',
  state: 'running',
  hostNetwork: true,
  networks: {},
} as Container;
const signal = AbortSignal.timeout(600_000);
let node: Node;

beforeAll(async () => {
  await run(['docker', 'network', 'create', network]);
  node = await startNode({ network });
  const config = renderHaproxy({ node: 'n1', members: [{ name: 'n1', address: '192.0.2.7' }], apps: [] });
  await node.haproxy.apply({ config, map: new Map([[HOST, 'node-n1']]) }, signal);
}, 300_000);
afterAll(async () => {
  await node?.dispose();
  await run(['docker', 'network', 'rm', network]);
});

async function listen(server: Server, address = '0.0.0.0'): Promise<number> {
  await once(server.listen(0, address), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

async function serve(server: Server, scheme = '', options = ''): Promise<void> {
  const upstream = `${scheme}${name}.host.covey:${await listen(server)}`;
  const caddyfile = `# caddy v2\nhttp://${HOST} {\n reverse_proxy ${upstream} ${options}\n}`;
  const apps = [
    { name: 'home', master: 'n1', caddyfile, maintenance: false, containers: [name], hasSettings: true },
  ];
  await node.caddy.load(renderCaddy({ node: 'n1', apps, settings: { internalCa: true } }), signal);
  await node.caddy.idle();
}

it("proxies to the node's port, and a drain waits for its requests but not for its streams", async () => {
  let slow: ServerResponse | undefined;
  await serve(
    createServer(({ url, headers }, response) => {
      if (url === '/host') return void response.end(headers.host);
      response.write(url === '/slow' ? 'first half' : 'ready');
      if (url === '/slow') slow = response;
    }),
  );
  expect(await node.visit(HOST, '/host')).toMatchObject({ status: 200, body: HOST });
  const port = await node.port(80);
  for (const wire of [await openEvents(port, HOST, false, 'ready'), await openSlow(port, HOST, false)])
    onTestFinished(() => wire.close());
  expect(countInFlightRequests([name], await node.caddy.requests(signal))).toBe(1);
  expect(countInFlightRequests(['other-web-1'], await node.caddy.requests(signal))).toBe(0);

  const deps = {
    engine: { ...createDockerEngine(), containers: async () => [container] },
    caddyRequests: node.caddy.requests,
    caddyContainer: node.settings.caddyContainer,
    cutover: { drain: 20_000 },
  } as unknown as StepFakes;
  const report = vi.fn(() => void slow?.end());
  await waitUntilDrained(deps, { project: 'home', network }, { signal, report });
  expect(report.mock.calls).toEqual([['1 in flight']]);
});

it('closes the streams to the port of a service, and lets its requests and other streams continue', async () => {
  const peerContainer = `${network}-peer`;
  await run(['docker', 'create', '--name', peerContainer, images.peerDeps]);
  onTestFinished(async () => void (await run(['docker', 'rm', peerContainer])));
  const responses = new Map<string | undefined, ServerResponse>();
  const server = createServer(({ url }, response) => {
    response.write(url === '/slow' ? 'first half' : 'ready');
    responses.set(url === '/slow' ? 'request' : 'stream', response);
  });
  await serve(server);
  const port = await node.port(80);
  for (const wire of [await openEvents(port, HOST, false, 'ready'), await openSlow(port, HOST, false)])
    onTestFinished(() => wire.close());
  const deps = {
    engine: createDockerEngine(),
    caddyContainer: node.settings.caddyContainer,
    peerContainer,
    graceMs: 1_000,
    closeIdle: async () => {
      responses.get('request')?.end();
      await node.caddy.closeIdle([name], signal);
    },
  };
  const close = (hostPort: number) =>
    closeUpstreamConnections(deps, { containers: [container], hostPorts: [hostPort] }, signal);
  expect([await close(1), responses.get('stream')?.closed]).toEqual([0, false]);
  expect(await close((server.address() as AddressInfo).port)).toBe(1);
  await expect.poll(() => responses.get('stream')?.closed).toBe(true);
  await expect
    .poll(async () => (await node.caddy.requests(signal)).filter(({ count }) => count > 0))
    .toEqual([]);
});

it("closes Caddy's idle connections by the container's name", async () => {
  const sockets: Socket[] = [];
  await serve(createServer((_, response) => response.end()).on('connection', (each) => sockets.push(each)));
  await node.visit(HOST);
  await node.caddy.closeIdle([name], signal);
  await vi.waitUntil(() => sockets[0]?.closed, 2_000);
});

it('proxies with h2c and with TLS', async () => {
  await serve(
    createH2cServer((_, response) => response.end('h2c')),
    'h2c://',
  );
  expect(await node.visit(HOST)).toMatchObject({ body: 'h2c' });
  const { certificate: cert, key } = await createOffloadCertificate();
  const options = `{\n header_up Host {http.request.hostport}\n transport http {\n tls_insecure_skip_verify\n tls_server_name ${HOST}\n}\n}`;
  await serve(
    createTlsServer({ cert, key }, (_, response) => response.end('tls')),
    'https://',
    options,
  );
  expect(await node.visit(HOST)).toMatchObject({ body: 'tls' });
});

it.each([
  ['0.0.0.0', [200]],
  ['127.0.0.1', []],
])('a readiness probe of a server on %s gets the statuses %j', async (address, statuses) => {
  const port = await listen(
    createServer((_, response) => response.end()),
    address,
  );
  const sites = [{ container: name, port, http: true, onHost: true }];
  expect(Object.values(await requestUpstreams([container], { sites, network }, signal))).toEqual(statuses);
});
