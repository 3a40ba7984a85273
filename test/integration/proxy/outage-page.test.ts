import { cp, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { run } from '../../../lab/run.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { openCaddyStorage } from '../../../src/proxy/certificates/storage.ts';
import { serveOutagePage } from '../../../src/proxy/outage-page.ts';
import { MAINTENANCE_TEXT } from '../../../src/render/haproxy/outage.ts';
import { requiredNodeTls } from '../../support/node-tls.ts';
import { type Scheme, visitAt } from './direct-client.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';
import { httpUpstream, listening, type Upstream } from './upstream.ts';

const PAGE = { status: 503, body: 'the page', headers: { 'retry-after': '60', 'cache-control': 'no-store' } };
const schemes = ['http', 'https'] as const;
const hangingRequest = Promise.withResolvers<void>();
const cache = new Map();
let entry: Node;
let master: Node;
let web: Upstream;
let hanging: Upstream;
let outagePage: Awaited<ReturnType<typeof serveOutagePage>>;
let viewWithUpOn: (node: string) => ReturnType<typeof viewOf>;
const appliers: Record<string, ReturnType<typeof nodeApplier>> = {};

const applyOn = async (node: string, masterOfUp: string) =>
  expect(await appliers[node]?.apply(viewWithUpOn(masterOfUp), AbortSignal.timeout(60_000))).toEqual([]);

const visit = (scheme: Scheme, app: string, path = '/') =>
  visitAt(entry.address, scheme, `${app}.test`, { path, timeoutMs: 20_000 });

beforeAll(async () => {
  entry = await startNode();
  master = await startNode();
  web = await httpUpstream('web');
  hanging = await listening(createServer(() => hangingRequest.resolve()));
  const sites = {
    up: `reverse_proxy ${web.address}`,
    hanging: `reverse_proxy ${hanging.address}`,
    stopped: 'reverse_proxy 127.0.0.1:1',
    php: 'reverse_proxy 127.0.0.1:1 {\ntransport fastcgi\n}',
    v1: 'proxy / 127.0.0.1:1',
    'other-handler': 'reverse_proxy 127.0.0.1:1\nhandle_errors 404 {\nrespond lost\n}',
    'own-handler':
      'reverse_proxy 127.0.0.1:1\nhandle_errors {\nrespond "{err.status_code} {err.status_text}"\n}',
  };
  const nodes = Object.entries({ entry, master });
  viewWithUpOn = (masterOfUp) =>
    viewOf({
      apps: Object.entries(sites).map(([name, lines]) => ({
        key: `app/${name}`,
        modifyIndex: masterOfUp === 'master' ? 1 : 2,
        value: JSON.stringify({
          repo_url: `https://git.example.com/${name}`,
          branch: 'master',
          master: name === 'up' ? masterOfUp : 'master',
          ip: master.address,
          domains: [`${name}.test`],
          caddyfile: `http://${name}.test, https://${name}.test {\n${lines}\n}`,
        }),
      })),
      maintenance: [],
      members: nodes.map(([name, { address }]) => ({ name, address })),
    });
  for (const [name, node] of nodes) {
    await writeFile(join(node.pages, 'index.html'), PAGE.body);
    const nodeTls = await requiredNodeTls(name, node.settings.state, join(entry.settings.state, 'ca'));
    appliers[name] = nodeApplier(name, node, node.settings.state, { nodeTls });
    await applyOn(name, 'master');
  }
  const storage = openCaddyStorage(join(entry.data, 'caddy'));
  outagePage = await serveOutagePage({
    ...entry,
    storage,
    cache,
    isPublic: (_, path) => path !== '/private',
    logger: createLogger({ level: 'silent' }),
  });
  // Caddy issues the certificates in the background.
  for (const app of Object.keys(sites).filter((name) => name !== 'hanging'))
    await vi.waitFor(() => visit('https', app), 15_000);
});
afterAll(async () => {
  await outagePage?.close();
  for (const node of [entry, master]) await node?.dispose();
  for (const upstream of [web, hanging]) upstream?.close();
});

describe.each(schemes)('while the master is up, a client over %s', (scheme) => {
  it.each(['stopped', 'php', 'v1', 'other-handler'])(
    'gets the page if the container of site %s is down',
    async (app) => {
      expect(await visit(scheme, app, '/some/path')).toMatchObject(PAGE);
    },
  );

  it('gets the page if the container stops during the request', async () => {
    expect(await visit(scheme, 'up', '/down')).toMatchObject(PAGE);
  });

  it("gets the app's own 502 and the response of the site's own error handler", async () => {
    expect(await visit(scheme, 'up', '/?status=502')).toMatchObject({
      status: 502,
      body: expect.stringContaining('"web"'),
    });
    expect(await visit(scheme, 'own-handler')).toMatchObject({ status: 502, body: '502 Bad Gateway' });
  });
});

it('Caddy logs why a container was unreachable', async () => {
  expect(await master.log('caddy')).toContain('"error":"dial tcp 127.0.0.1:1: connect: connection refused"');
});

it('requests wait for the handshake of an overloaded master, and do not add to its load with retries', async () => {
  await run(['docker', 'pause', master.settings.haproxyContainer]);
  const responses = Promise.allSettled(schemes.map((scheme) => visit(scheme, 'up')));
  await pause(14_000); // The stall outlasts all attempts to connect to a lost node.
  await run(['docker', 'unpause', master.settings.haproxyContainer]);
  expect(await responses).toMatchObject(schemes.map(() => ({ value: { status: 200 } })));
  const statistics = await entry.runtime('show stat typed', AbortSignal.timeout(5_000));
  expect(new Set(statistics.match(/(?<=\.wretr\.1:\w+:u64:)\d+/g))).toEqual(new Set(['0']));
});

/** Runs `work` while the master drops all packets to the entry node. */
async function whileMasterIsSilent(work: () => Promise<unknown>): Promise<void> {
  const pid = await run([
    'docker',
    'inspect',
    '--format',
    '{{.State.Pid}}',
    master.settings.haproxyContainer,
  ]);
  const route = (verb: string) =>
    run(['nsenter', '-t', pid.trim(), '-n', 'ip', 'route', verb, 'blackhole', entry.address]);
  await route('add');
  try {
    await work();
  } finally {
    await route('del');
  }
}

it('requests wait for a master that drops all packets for 9.5 s, as a paused VM does', async () => {
  let responses: Promise<unknown> | undefined;
  await whileMasterIsSilent(async () => {
    responses = Promise.allSettled(schemes.map((scheme) => visit(scheme, 'up')));
    await pause(9_500); // The duration of the pause.
  });
  expect(await responses).toMatchObject(schemes.map(() => ({ value: { status: 200 } })));
});

it('requests that wait for a lost master reach the new one after a failover', async () => {
  onTestFinished(() => applyOn('entry', 'master'));
  const waitingCount = async () => {
    const statistics = await entry.runtime('show stat', AbortSignal.timeout(5_000));
    return statistics.match(/^node-master-https?,BACKEND,\d+,\d+,1,/gm)?.length;
  };
  await whileMasterIsSilent(async () => {
    const responses = Promise.allSettled(schemes.map((scheme) => visit(scheme, 'up')));
    await expect.poll(waitingCount, { timeout: 5_000 }).toBe(2);
    await applyOn('entry', 'entry');
    expect(await responses).toMatchObject(schemes.map(() => ({ value: { status: 200 } })));
  });
});

it('another node serves the page, or plain text for a protected path, if the master keeps dropping all packets', async () => {
  await whileMasterIsSilent(async () => {
    const responses = await Promise.all([visit('http', 'up'), visit('http', 'up', '/private')]);
    expect(responses).toMatchObject([PAGE, { status: 503, body: MAINTENANCE_TEXT }]);
  });
  await entry.runtime('clear counters all', AbortSignal.timeout(5_000));
});

it('a request waits for a master that refuses connections briefly', async () => {
  const signal = AbortSignal.timeout(20_000);
  await master.runtime('disable frontend https-in', signal);
  const response = visit('http', 'up');
  const retries = async () =>
    /\.wretr\.1:\w+:u64:[1-9]/.test(await entry.runtime('show stat node-master-http 2 -1 typed', signal));
  await expect.poll(retries, { timeout: 5_000 }).toBe(true);
  await master.runtime('enable frontend https-in', signal);
  expect((await response).status).toBe(200);
});

it('another node serves the page while the master is down, over HTTPS if it has the certificate', async () => {
  const certificate = 'caddy/certificates/local/up.test';
  await cp(join(master.data, certificate), join(entry.data, certificate), { recursive: true });
  cache.set('master', await openCaddyStorage(join(master.data, 'caddy')).certificates(['php.test']));
  const inFlight = visit('http', 'hanging');
  await hangingRequest.promise;
  await master.kill('haproxy');
  expect(await inFlight).toMatchObject({ ...PAGE, body: 'This site is under maintenance.' });
  await Promise.all([
    expect(visit('http', 'up')).resolves.toMatchObject(PAGE),
    expect(entry.visit('up.test', '/', 'POST')).resolves.toMatchObject(PAGE),
    expect(visit('https', 'up')).resolves.toMatchObject(PAGE),
    expect(visit('https', 'php')).resolves.toMatchObject(PAGE),
    expect(visit('https', 'stopped')).rejects.toThrow(/before secure TLS|ECONNRESET/),
  ]);
});
