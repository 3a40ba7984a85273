import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { formatHold, type HoldState } from '../../../src/app/hold.ts';
import { MAINTENANCE_PREFIX } from '../../../src/app/keys.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import type { Applier } from '../../../src/proxy/applier.ts';
import { createDiversions } from '../../../src/proxy/cutover/diversions.ts';
import { serveHoldSubrequests } from '../../../src/proxy/cutover/hold-server.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { IDLE_APP_LIMITS } from '../../support/held-request-limits.ts';
import { NODE_SECRET } from '../../support/node-secret.ts';
import { requiredNodeTls } from '../../support/node-tls.ts';
import { type Scheme, upgrade, type VisitOptions, visitAt } from './direct-client.ts';
import { type HeldApp, startHeldApp } from './held-app.ts';
import { nodeApplier } from './node-applier.ts';
import { type Node, startNode } from './support.ts';

const HOST = 'shop.example.com';
const CONTAINER = 'app.web-1';
const NODES = ['n1', 'n2'] as const;
const SCHEMES = ['http', 'https'] as const;
type NodeName = (typeof NODES)[number];
type AppName = 'front' | 'api';

/** The longer host must not make Caddy prefer the site of `front` to the path of `api`. */
const ADDRESSES = { front: [HOST, `www.${HOST}`], api: [`${HOST}/echo`, `${HOST}/echo/*`] };

const cleanup = new AsyncDisposableStack();
const appliers = new Map<NodeName, Applier>();
let nodes: Record<NodeName, Node>;
let apps: Record<AppName, HeldApp>;
let index = 0;
/** The number of requests that the peers were asked to hold. */
let heldCount = 0;

beforeAll(async () => {
  const state = await mkdtemp(join(tmpdir(), 'covey-relay-'));
  cleanup.defer(() => rm(state, { recursive: true, force: true }));
  const start = async () =>
    cleanup.adopt(await startNode({ hosts: { [CONTAINER]: 'host-gateway' } }), (node) => node.dispose());
  nodes = { n1: await start(), n2: await start() };
  const startApp = async (name: AppName) => {
    const app = cleanup.adopt(await startHeldApp(), (each) => each.stop());
    await app.stop();
    await app.start(name);
    return app;
  };
  apps = { front: await startApp('front'), api: await startApp('api') };
  for (const name of NODES) {
    const diversions = createDiversions(nodes[name].run, IDLE_APP_LIMITS);
    const register: typeof diversions.register = (id, release) => {
      heldCount += 1;
      return diversions.register(id, release);
    };
    const { host } = apps.front;
    const server = cleanup.adopt(await serveHoldSubrequests({ register }, { host, port: 0 }), (each) =>
      each.close(),
    );
    const haproxySettings = { ...haproxyDefaults, proof: NODE_SECRET, questions: `${host}:${server.port}` };
    const nodeTls = await requiredNodeTls(name, nodes[name].settings.state, join(state, 'ca'));
    appliers.set(name, nodeApplier(name, nodes[name], state, { haproxySettings, nodeTls, diversions }));
  }
});
afterAll(() => cleanup.disposeAsync());

interface ApplyOptions {
  hold?: { app: AppName; from: NodeName; node: NodeName; state: HoldState };
  maintenance?: AppName[];
  /** The nodes that receive the change, in order. */
  on?: readonly NodeName[];
}

async function apply(
  masters: Partial<Record<AppName, NodeName>>,
  { hold, maintenance = [], on = NODES }: ApplyOptions = {},
): Promise<void> {
  index += 1;
  const records = (Object.entries(masters) as [AppName, NodeName][]).map(([name, master]) => {
    const own = ADDRESSES[name];
    const addresses = SCHEMES.flatMap((scheme) => own.map((address) => `${scheme}://${address}`));
    const record = {
      repo_url: `covey://apps/${name}`,
      branch: 'covey-up',
      master,
      ip: nodes[master].address,
      domains: [...new Set(own.map((address) => address.replace(/\/.*/, '')))],
      caddyfile: `${addresses.join(', ')} {\n\treverse_proxy http://${CONTAINER}:${apps[name].sitePort}\n}`,
      ...(name === 'api' && { settings: {} }),
    };
    return { key: `app/${name}`, value: JSON.stringify(record), modifyIndex: index };
  });
  const view = viewOf({
    apps: records,
    members: NODES.map((name) => ({ name, address: nodes[name].address })),
    maintenance: maintenance.map((name) => MAINTENANCE_PREFIX + name),
    holds: hold
      ? [
          {
            key: `covey/hold/${hold.app}`,
            value: formatHold({ ...hold, operation: 'r' }),
            modifyIndex: index,
          },
        ]
      : [],
  });
  for (const name of on) {
    expect(await appliers.get(name)?.apply(view, AbortSignal.timeout(120_000))).toEqual([]);
    await nodes[name].caddy.idle();
  }
}

/** Returns the name of the app that responded, or the error status. */
async function responder(node: NodeName, scheme: Scheme, path: string): Promise<string | number> {
  const { status, body } = await visitAt(nodes[node].address, scheme, HOST, { path, timeoutMs: 60_000 });
  return status === 200 ? JSON.parse(body).by : status;
}

const respondersOf = (path: string, through: readonly NodeName[] = NODES) =>
  Promise.all(through.flatMap((node) => SCHEMES.map((scheme) => responder(node, scheme, path))));

/** Expects the responders of `/` and `/echo/x`, once certificates and health checks are ready. */
async function expectResponders(root: string | number, api: string | number, through?: NodeName[]) {
  const distinct = async (path: string) => [...new Set(await respondersOf(path, through))];
  await expect
    .poll(() => Promise.all([distinct('/'), distinct('/echo/x')]), { timeout: 30_000 })
    .toEqual([[root], [api]]);
}

async function echo(scheme: Scheme, options: VisitOptions = {}) {
  const { body } = await visitAt(nodes.n1.address, scheme, HOST, { path: '/echo/a%2Fb?c', ...options });
  return JSON.parse(body);
}

it('a relayed request reaches the app exactly as it does if both apps share a node', async () => {
  const forged = { 'X-Forwarded-For': '203.0.113.9', 'X-Forwarded-Proto': 'ftp', 'X-Real-IP': '203.0.113.9' };
  const requests = () =>
    Promise.all(SCHEMES.flatMap((scheme) => [echo(scheme), echo(scheme, { headers: forged })]));
  await apply({ front: 'n1', api: 'n1' });
  await expectResponders('front', 'api');
  const direct = await requests();
  expect(direct.map(({ proto, client }) => `${proto} ${client}`)).toEqual(
    ['http', 'http', 'https', 'https'].map((scheme) => `${scheme} ${apps.api.host}`),
  );
  await apply({ front: 'n1', api: 'n2' });
  await expectResponders('front', 'api');
  expect(await requests()).toEqual(direct);
});

it.each(SCHEMES)(
  'the headers that nodes use give a client no control over the relay (%s)',
  async (scheme) => {
    const headers = {
      'Covey-Relay': 'other.relay.covey',
      'Covey-Passed-On': '1',
      'X-Forwarded-For': '203.0.113.9',
    };
    expect(await echo(scheme, { headers })).toMatchObject({
      by: 'api',
      proto: scheme,
      client: apps.api.host,
    });
  },
);

it.each(SCHEMES)('a relayed WebSocket survives a reload of the relaying Caddy (%s)', async (scheme) => {
  await apply({ front: 'n1', api: 'n2' });
  await expectResponders('front', 'api');
  const socket = await upgrade(nodes.n1.address, scheme, HOST, '/echo/socket');
  await apply({ front: 'n1', api: 'n2' }, { maintenance: ['front'] });
  await expectResponders(503, 'api');
  expect(await socket.echo('hello')).toContain('hello');
  socket.close();
});

it.each([
  ['api', 'n2', 'n2', { front: 'n1', api: 'n2' }],
  ['front', 'n1', 'n1', { front: 'n1', api: 'n2' }],
  ['api', 'n2', 'n1', { front: 'n1', api: 'n2' }],
  ['front', 'n1', 'n2', { front: 'n1', api: 'n1' }],
] as const)('a cutover of %s from %s to %s holds only its own requests', async (app, from, node, masters) => {
  const [path, otherPath, other] = app === 'api' ? ['/echo/x', '/', 'front'] : ['/', '/echo/x', 'api'];
  await apply(masters);
  await expectResponders('front', 'api');
  if (from !== node) await apply(masters, { hold: { app, from, node, state: 'preparing' } });
  await apply(masters, { hold: { app, from, node, state: 'held' } });
  await apps[app].stop();
  heldCount = 0;
  const held = respondersOf(path);
  await expect.poll(() => heldCount, { timeout: 20_000 }).toBe(4);
  expect(await respondersOf(otherPath)).toEqual(Array(4).fill(other));
  await apps[app].start(app);
  const moved = { ...masters, [app]: node };
  await apply(moved, { hold: { app, from, node, state: 'open' } });
  expect(await held).toEqual(Array(4).fill(app));
  await apply(moved);
  await expectResponders('front', 'api');
});

it('a request gets 503 instead of looping if each node expects its app on the other', async () => {
  await apply({ front: 'n1', api: 'n2' }, { on: ['n1'] });
  await apply({ front: 'n2', api: 'n1' }, { on: ['n2'] });
  expect(await respondersOf('/echo/x')).toEqual(Array(4).fill(503));
});

it('an app stays reachable when the other app of its host is destroyed', async () => {
  await apply({ front: 'n1', api: 'n2' });
  await expectResponders('front', 'api');
  await apply({ api: 'n2' });
  expect(await respondersOf('/echo/x')).toEqual(Array(4).fill('api'));
});

it('an app stays reachable when the node of the other app dies', async () => {
  await apply({ front: 'n1', api: 'n2' });
  await expectResponders('front', 'api');
  // Until its first check, a new backend sends everything to the first node.
  for (const { runtime } of Object.values(nodes)) {
    const upServers = async () =>
      (await runtime('show stat', AbortSignal.timeout(5_000))).match(/^app-shared[^,]*,n\d,.*,UP,/gm);
    await expect.poll(upServers, { timeout: 30_000 }).toHaveLength(4);
  }
  await nodes.n1.kill('caddy');
  await expect.poll(() => respondersOf('/echo/x'), { timeout: 30_000 }).toEqual(Array(4).fill('api'));
  await nodes.n1.kill('haproxy');
  expect(await respondersOf('/echo/x', ['n2'])).toEqual(['api', 'api']);
});
