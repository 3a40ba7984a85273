import { once } from 'node:events';
import { createServer as createH2c, createSecureServer } from 'node:http2';
import { createServer as createHttps } from 'node:https';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { Container, Engine } from '../../../../../src/docker/engine.ts';
import { waitUntilUp } from '../../../../../src/engine/actions/health.ts';
import { requestStatus } from '../../../../../src/engine/actions/readiness/probes.ts';
import { createStartupChecks } from '../../../../../src/engine/actions/readiness/startup-checks.ts';
import { createSiteCa } from '../../../../support/certificates.ts';

const { signal } = new AbortController();
const options = { signal, report: () => undefined };

/** Starts a server that passes each request's text to `respond`. */
async function listen(respond: (request: string, socket: Socket) => void) {
  const server = createServer((socket) =>
    socket.on('error', () => undefined).once('data', (data) => respond(`${data}`, socket)),
  );
  return start(server);
}

async function start(server: Server) {
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
}

const reply = (status: number) => `HTTP/1.1 ${status} Status\r\nContent-Length: 0\r\n\r\n`;

function depsWith(names: readonly string[], timeout = 60_000) {
  const containers = names.map((name) => ({
    id: name,
    name,
    service: name,
    state: 'running',
    health: 'none',
    startedAt: new Date(),
    networks: { cluster_default: '127.0.0.1' },
  }));
  const engine = { containers: async () => containers as unknown as Container[], logs: async () => 'log\n' };
  return { engine: engine as unknown as Engine, health: { timeout, steady: 0 } };
}

it('a port that accepts only WebSockets responds, and one that closes every connection does not', async () => {
  const switching = 'HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n\r\n';
  const broker = await listen((request, socket) => socket.end(/websocket/.test(request) ? switching : ''));
  expect(await requestStatus(broker, signal)).toBe(101);
  expect(await requestStatus(await listen((_, socket) => socket.end()), signal)).toBeUndefined();
});

it.each([
  ['waits until a site that had no server error has none again', true, 0],
  ['accepts a server error from a site that had one before', false, 2],
])('the health step %s', async (_, wasServing, remaining) => {
  const statuses = [500, 503, 404];
  const { port } = await listen((_, socket) => socket.end(reply(statuses.shift() ?? 200)));
  const baseline = { serving: wasServing ? [`web:${port}`] : [], databases: {} };
  const sites = [{ container: 'web', port, http: true }];
  await waitUntilUp(depsWith(['web']), { project: 'shop', sites, baseline }, options);
  expect(statuses).toHaveLength(remaining);
});

const { certificate: cert, key } = await (await createSiteCa()).certificate('web');

type Respond = (request: unknown, response: { statusCode: number; end(): unknown }) => void;
const SERVERS: [string, 'https' | 'h2c', (respond: Respond) => Server][] = [
  ['TLS with HTTP/1.1', 'https', (respond) => createHttps({ cert, key }, respond)],
  ['TLS with only HTTP/2', 'https', (respond) => createSecureServer({ cert, key }, respond)],
  ['h2c', 'h2c', (respond) => createH2c(respond)],
];

const respondWith =
  (statuses: number[]): Respond =>
  (_, response) => {
    response.statusCode = statuses.shift() ?? 200;
    response.end();
  };

it.each(SERVERS)('waits until a site that uses %s has no server error', async (_, protocol, create) => {
  const statuses = [500, 503, 404];
  const { port } = await start(create(respondWith(statuses)));
  const baseline = { serving: [`web:${port}`], databases: {} };
  const sites = [{ container: 'web', port, http: false, protocol }];
  await waitUntilUp(depsWith(['web']), { project: 'shop', sites, baseline }, options);
  expect(statuses).toEqual([]);
});

it('a TLS port that requires a client certificate is ready once it accepts connections', async () => {
  const { port } = await start(createHttps({ cert, key, requestCert: true, rejectUnauthorized: true }));
  const sites = [{ container: 'web', port, http: false, protocol: 'https' as const }];
  expect(await waitUntilUp(depsWith(['web']), { project: 'shop', sites }, options)).toHaveLength(1);
});

it.each(SERVERS)(
  'a plain site whose port uses %s is ready and reported, unless it served plain HTTP before',
  async (_, protocol, create) => {
    const { port } = await start(create(respondWith([])));
    const reported: string[] = [];
    const target = {
      project: 'shop',
      sites: [{ container: 'web', port, http: true }],
      onOtherProtocol: (_site: unknown, found: string) => reported.push(found),
    };
    await waitUntilUp(depsWith(['web']), target, options);
    expect(reported).toEqual([protocol]);
    const baseline = { serving: [`web:${port}`], databases: {} };
    await expect(waitUntilUp(depsWith(['web'], 200), { ...target, baseline }, options)).rejects.toThrow(
      'did not respond',
    );
  },
);

const withoutSockets = { exec: async () => ({ exitCode: 0, stdout: '', stderr: '' }) };

it.each([
  ['waits for a new database server', 'none', true, 0, 'database'],
  [
    'waits for a server that Docker reports as healthy during its initialization',
    'healthy',
    true,
    0,
    'database',
  ],
  ['does not wait for a job that uses the image of a database', 'none', undefined, 0, undefined],
  ['stops waiting for a server that never listens', 'none', true, 61_000, undefined],
])('without a baseline, the startup check %s', async (_, health, runsDatabaseServer, ageMs, expected) => {
  const container = {
    id: 'db',
    service: 'db',
    health,
    runsDatabaseServer,
    startedAt: new Date(Date.now() - ageMs),
    exposedPorts: [26257],
    networks: { default: '127.0.0.77' },
  };
  const checks = createStartupChecks(
    { ...withoutSockets, checkHealthNow: async () => false },
    undefined,
    signal,
  );
  expect(await checks(container as unknown as Container)).toBe(expected);
});

it.each([
  ['waits in a first start', {}, undefined, 'healthcheck'],
  ['runs after five seconds', { startedAt: new Date(Date.now() - 5_000) }, undefined, undefined],
  ['runs at once if the app ran before', {}, { serving: [], databases: {} }, undefined],
  ['runs at once if it exposes no port', { exposedPorts: undefined }, undefined, undefined],
  ['does not take a web port for ClickHouse', { exposedPorts: [8123] }, undefined, 'healthcheck'],
])('the health check of a container that does not listen %s', async (_, fields, baseline, expected) => {
  const container = {
    id: 'worker',
    state: 'running',
    health: 'starting',
    startedAt: new Date(),
    exposedPorts: [3000],
    networks: { default: '127.0.0.77' },
    ...fields,
  };
  const checks = createStartupChecks(
    { ...withoutSockets, checkHealthNow: async () => true },
    baseline,
    signal,
  );
  expect(await checks(container as unknown as Container)).toBe(expected);
});

it('a timeout names the container that does not respond, and not one whose last probe it aborted', async () => {
  let hasResponded = false;
  const auth = await listen((_, socket) => {
    if (!hasResponded) socket.end(reply(200));
    hasResponded = true;
  });
  const web = await listen((_, socket) => socket.end());
  const sites = [
    { container: 'auth', port: auth.port, http: true },
    { container: 'web', port: web.port, http: true },
  ];
  await expect(
    waitUntilUp(depsWith(['auth', 'web'], 2_000), { project: 'shop', sites }, options),
  ).rejects.toThrow(`Container web did not respond on port ${web.port}`);
});

it('a response with large or many headers is a response', async () => {
  const cookies = Array.from({ length: 200 }, (_, index) => `c${index}=${'x'.repeat(200)}`);
  const lines = cookies.map((cookie) => `Set-Cookie: ${cookie}\r\n`).join('');
  const http1 = await listen((_, socket) => socket.end(`HTTP/1.1 200 OK\r\n${lines}\r\n`));
  const h2c = await start(
    createH2c((_, response) => response.writeHead(200, { 'set-cookie': cookies }).end()),
  );
  expect(await requestStatus(http1, signal)).toBe(200);
  expect(await requestStatus({ ...h2c, protocol: 'h2c' }, signal)).toBe(200);
});
