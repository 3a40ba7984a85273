import { once } from 'node:events';
import { type RequestOptions, request } from 'node:https';
import { networkInterfaces } from 'node:os';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { authenticateCaller, parseAccessData } from '../../../../src/access/authenticate.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { connectToPeer } from '../../../../src/rpc/connection.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { populatedState } from '../../../unit/handlers/metrics/scrape-states.ts';
import { createCertificates, startServer } from '../../peer/support.ts';
import { cleanup, createRecordingLogger, startMetricsServer } from './servers.ts';

let certificates: Awaited<ReturnType<typeof createCertificates>>;
let otherCa: typeof certificates;
let node1: TlsMaterial;
let alice: TlsMaterial;
let mallory: TlsMaterial;

beforeAll(async () => {
  certificates = await createCertificates();
  otherCa = await createCertificates();
  node1 = await certificates.of('node1');
  alice = await certificates.of('alice', 'operator');
  mallory = await otherCa.of('mallory', 'operator');
});
afterEach(() => cleanup.run());
afterAll(async () => {
  await certificates.remove();
  await otherCa.remove();
});

/** A non-loopback address of this machine. */
const externalAddress = Object.values(networkInterfaces())
  .flatMap((each) => each ?? [])
  .find(({ internal, family }) => !internal && family === 'IPv4')?.address;

describe('the metrics server on loopback', () => {
  test('serves the metrics in the Prometheus text format', async () => {
    const { url } = await startMetricsServer();
    const response = await fetch(`${url}/metrics`);
    expect(response.status).toBe(200);
    expect(response.headers.get('content-type')).toMatch(/^text\/plain; version=0\.0\.4/);
    expect(await response.text()).toContain('\ncovey_served_generation 7\n');
  });

  test('responds to /healthz with 200', async () => {
    const { url } = await startMetricsServer();
    const response = await fetch(`${url}/healthz`);
    expect([response.status, await response.json()]).toEqual([200, { healthy: true }]);
  });

  test('is ready without Consul, and reports the failed Consul check', async () => {
    const { url } = await startMetricsServer();
    const response = await fetch(`${url}/readyz`);
    expect([response.status, await response.json()]).toEqual([
      200,
      { ready: true, checks: populatedState.checks },
    ]);
    expect(populatedState.checks.consul.ok).toBe(false);
  });

  test('is not ready while a check fails, and names the check', async () => {
    const records = { ok: false, says: 'The app records are not loaded yet.' };
    const { url } = await startMetricsServer({
      picture: { ...populatedState, checks: { ...populatedState.checks, records } },
    });
    const response = await fetch(`${url}/readyz`);
    expect([response.status, await response.json()]).toMatchObject([
      503,
      { ready: false, checks: { records } },
    ]);
  });

  test.each([
    ['GET', '/', 404],
    ['GET', '/metrics?name=x', 200],
    ['HEAD', '/readyz', 200],
    ['POST', '/metrics', 405],
  ])('responds to %s %s with %i', async (method, path, status) => {
    const { url } = await startMetricsServer();
    expect((await fetch(`${url}${path}`, { method })).status).toBe(status);
  });

  test('responds with 500 and logs an error if the metrics cannot be collected', async () => {
    const { logLines, logger } = createRecordingLogger();
    const broken = { ...populatedState, facts: undefined as never };
    const { url } = await startMetricsServer({ picture: broken, logger });
    expect((await fetch(`${url}/metrics`)).status).toBe(500);
    expect((await fetch(`${url}/healthz`)).status).toBe(200);
    expect(logLines).toHaveLength(1);
  });
});

describe('the metrics server on an external address', () => {
  const get = async (port: number | undefined, options: RequestOptions) => {
    const sent = request({
      host: externalAddress,
      port,
      path: '/readyz',
      servername: 'node1',
      ...options,
    }).end();
    const [response] = await once(sent, 'response');
    return { status: response.statusCode, body: await text(response) };
  };

  test('serves HTTPS only to clients with a certificate of the cluster', async () => {
    const { port } = await startMetricsServer({ metrics: { host: externalAddress ?? '' }, tls: node1 });
    const { ca, cert, key } = alice;
    expect(await get(port, { ca, cert, key })).toMatchObject({
      status: 200,
      body: expect.stringContaining('"ready": true'),
    });
    await expect(get(port, { ca })).rejects.toThrow(/certificate required|ECONNRESET/i);
    await expect(get(port, { ca, cert: mallory.cert, key: mallory.key })).rejects.toThrow(
      /alert|ECONNRESET|socket hang up/i,
    );
    await expect(fetch(`http://${externalAddress}:${port}/metrics`)).rejects.toThrow('fetch failed');
  });

  test('denies tenants and blocked users, and serves other users', async () => {
    const accessData = parseAccessData({
      users: {
        alice: '{"role": "tenant"}',
        prometheus: '{"role": "monitor"}',
        bert: '{"role": "admin", "blocked": true}',
      },
      tokens: {},
    });
    const { port } = await startMetricsServer({
      metrics: { host: externalAddress ?? '' },
      tls: node1,
      recognise: (credentials) => authenticateCaller(accessData, credentials, Date.now()),
    });
    const scrapeAs = async (name: string) => {
      const { ca, cert, key } = await certificates.of(name, 'operator');
      return await get(port, { ca, cert, key, path: '/metrics' });
    };
    expect(await scrapeAs('prometheus')).toMatchObject({ status: 200 });
    expect(await scrapeAs('carl')).toMatchObject({ status: 200 });
    expect(await scrapeAs('bert')).toMatchObject({
      status: 403,
      body: expect.stringContaining('bert is blocked.'),
    });
    const { ca, cert, key } = alice;
    expect(await get(port, { ca, cert, key, path: '/metrics' })).toMatchObject({
      status: 403,
      body: expect.stringContaining('alice has the role tenant and may not read metrics'),
    });
  });

  test('serves plain HTTP with `insecure`', async () => {
    const { port } = await startMetricsServer({ metrics: { host: externalAddress ?? '' }, insecure: true });
    expect((await fetch(`http://${externalAddress}:${port}/healthz`)).status).toBe(200);
  });

  test('listens only on loopback without TLS, and logs a warning', async () => {
    const { logLines, logger } = createRecordingLogger();
    const { port, url } = await startMetricsServer({ metrics: { host: externalAddress ?? '' }, logger });
    expect((await fetch(`${url}/healthz`)).status).toBe(200);
    await expect(fetch(`http://${externalAddress}:${port}/healthz`)).rejects.toThrow('fetch failed');
    expect(logLines).toEqual([
      ['warn', `Serving metrics on loopback instead of ${externalAddress} because TLS is off`],
    ]);
  });
});

test('the metrics server logs an error instead of throwing if its port is in use', async () => {
  const { port } = await startMetricsServer();
  const { logLines, logger } = createRecordingLogger();
  const second = await startMetricsServer({ metrics: { port: port ?? 0 }, logger });
  expect(second.port).toBeUndefined();
  expect(logLines).toEqual([
    [
      'error',
      expect.stringMatching(`^Cannot serve metrics on 127.0.0.1 port ${port}: .*EADDRINUSE`),
      'Free the port or change `metrics.port`, then run `docker restart covey-peer`.',
    ],
  ]);
});

test('the metrics server does not listen if it is disabled', async () => {
  expect((await startMetricsServer({ metrics: { enabled: false } })).port).toBeUndefined();
});

test('gRPC calls are counted and timed, including failed ones', async () => {
  const { metrics, url } = await startMetricsServer();
  const served = await startServer(
    node1,
    {
      Cluster: {
        Apps: async () => ({ apps: [] }),
        Status: async () => {
          throw new CoveyError('not-found', 'There is no app.');
        },
      },
    },
    { watchCall: metrics.watchCall },
  );
  cleanup.add(() => served.stop(0));
  const connection = connectToPeer({ host: '127.0.0.1', port: served.port }, { tls: alice });
  cleanup.add(() => connection.close());
  await connection.call(clusterMethods.Apps, {});
  await connection.call(clusterMethods.Apps, {});
  await expect(connection.call(clusterMethods.Status, {})).rejects.toMatchObject({ code: 'not-found' });
  const scraped = async () => (await fetch(`${url}/metrics`)).text();
  const labelsOf = (method: string) => `service="covey.v1.Cluster",method="${method}"`;
  for (const line of [
    `covey_rpc_calls_total{${labelsOf('Apps')},code="OK"} 2`,
    `covey_rpc_calls_total{${labelsOf('Status')},code="NOT_FOUND"} 1`,
    `covey_rpc_duration_seconds_count{${labelsOf('Apps')}} 2`,
    `covey_rpc_running{${labelsOf('Apps')}} 0`,
  ])
    await expect.poll(scraped).toContain(line);
});
