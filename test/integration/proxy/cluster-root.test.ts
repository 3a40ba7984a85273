import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { viewOf } from '../../../src/cluster/view.ts';
import { createKv } from '../../../src/consul/kv.ts';
import type { ConsulMembers } from '../../../src/consul/members.ts';
import {
  createSiteCertificates,
  type SiteCertificates,
} from '../../../src/handlers/certificates/certificates.ts';
import {
  certificatesHandler,
  internalRootHandler,
  rootCertificateHandler,
} from '../../../src/handlers/certificates/handlers.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { createApplier } from '../../../src/proxy/applier.ts';
import { createGoodPartsStore } from '../../../src/proxy/good-parts.ts';
import { createPeerChannels } from '../../../src/rpc/channels.ts';
import { startConsul, type TestConsul } from '../../support/consul.ts';
import { createCertificates as createTls, logger, startServer } from '../peer/support.ts';
import { type Node, startNode } from './support.ts';

/**
 * The peers of one cluster, each with its own Caddy. Their servers share a port, and each has its
 * own address.
 */
const ADDRESSES = { n1: '127.0.0.1', n2: '127.0.0.2' };
type Name = keyof typeof ADDRESSES;
const names = Object.keys(ADDRESSES) as Name[];
const { signal } = new AbortController();
const cleanup = new AsyncDisposableStack();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as const;

let consul: TestConsul;
let tls: Awaited<ReturnType<typeof createTls>>;
let state: string;
let nodes: Record<Name, Node>;
let peers: Record<Name, { certificates: SiteCertificates; apply: () => Promise<unknown> }>;
/** The master of the app `moving`. The app does not exist at first. */
let master: Name | undefined;

beforeAll(async () => {
  consul = cleanup.adopt(await startConsul(), (each) => each.stop());
  tls = cleanup.adopt(await createTls(), (each) => each.remove());
  state = cleanup.adopt(await mkdtemp(join(tmpdir(), 'covey-cluster-root-')), (each) =>
    rm(each, { recursive: true }),
  );
  const start = async () => cleanup.adopt(await startNode(), (node) => node.dispose());
  nodes = { n1: await start(), n2: await start() };
  const n1 = await startPeer('n1', 0);
  const n2 = await startPeer('n2', n1.port);
  peers = { n1, n2 };
  // Each Caddy creates its own root.
  for (const { apply } of Object.values(peers)) await apply();
}, 180_000);
afterAll(() => cleanup.disposeAsync());

/** Returns a view with one site on each node, plus the app `moving` once it has a master. */
const view = () => {
  const app = (name: string, at: string) => ({
    key: `app/${name}`,
    modifyIndex: 1,
    value: JSON.stringify({
      repo_url: name,
      branch: 'b',
      master: at,
      ip: '192.0.2.7',
      domains: [host(name)],
      urls: `https://${host(name)}`,
      caddyfile: `https://${host(name)} {\n\trespond "${name}"\n}`,
    }),
  });
  const members = names.map((name) => ({ name, address: '192.0.2.7' }));
  const apps = [...names.map((name) => app(`at-${name}`, name)), ...(master ? [app('moving', master)] : [])];
  return viewOf({ apps, maintenance: [], members });
};
const host = (app: string) => `${app}.example.com`;

/**
 * Starts the certificate components of a peer, wired as in a real peer. Routes are applied only
 * when a test calls `apply` or when Caddy must reload.
 */
async function startPeer(name: Name, port: number) {
  const { caddy, haproxy, data } = nodes[name];
  const goodParts = createGoodPartsStore(join(state, name), logger);
  const applier = createApplier({ node: name, caddy, haproxy, settings: { internalCa: true }, goodParts });
  const apply = () => applier.apply(view(), signal);
  const material = await tls.of(name);
  const channels = cleanup.adopt(createPeerChannels({ tls: material }), (each) => each.close());
  let own: SiteCertificates | undefined;
  const here = () => {
    if (own === undefined) throw new Error('not yet');
    return own.here;
  };
  const server = await startServer(
    material,
    {
      Peer: {
        Certificates: (request, context) => certificatesHandler(here())(request, context),
        InternalRoot: (request, context) => internalRootHandler(here())(request, context),
      },
    },
    { config: { listen: { host: ADDRESSES[name], port }, insecure: false } },
  );
  cleanup.defer(() => server.stop(0));
  own = createSiteCertificates({
    missing: createWatched(new Map()),
    config: {
      node: name,
      caddyStorage: join(data, 'caddy'),
      state: join(state, name),
      certificates: 'internal',
    },
    acme: createWatched({ nameServers: [] as string[] }),
    zones: createWatched([]),
    tenantDomains: async () => undefined,
    encrypted: true,
    channels,
    port: server.port,
    address: async (node) => ADDRESSES[node as Name],
    kv: createKv(consul.client),
    members: {
      list: async () => names.map((each) => ({ name: each, state: 'alive' })),
    } as unknown as ConsulMembers,
    proxies: {
      waitForView: async () => view(),
      show: () => applier.show(view()),
      detour: caddy.detour,
      reload: () => {
        applier.invalidate();
        apply().catch(() => undefined); // A failed load shows up in the responses that the tests check.
      },
    },
    logger,
  });
  return { certificates: own, apply, port: server.port };
}

/** Runs a node's certificate synchronization until all tests have finished. */
function run(name: Name): void {
  const stop = new AbortController();
  const running = peers[name].certificates.run(stop.signal);
  cleanup.defer(async () => {
    stop.abort();
    await running;
  });
}
const root = async () =>
  (await rootCertificateHandler({ kv: createKv(consul.client) })({}, call)).certificate ?? '';
const servedSerial = async (at: Name, app: string) => {
  const visit = async () => nodes[at].visitTls(host(app), [await root()]);
  await expect.poll(visit, { timeout: 30_000, interval: 50 }).toMatchObject({ status: 200, body: app });
  return (await visit()).serial;
};
const roots = async (name: Name) => peers[name].certificates.roots?.(signal);

it('both nodes converge on one root, and all certificates then chain to it', async () => {
  await expect(root()).rejects.toMatchObject({ code: 'not-found' });
  run('n1');
  await expect.poll(() => roots('n1').then((status) => status?.own === status?.agreed)).toBe(true);
  const own = (await roots('n2'))?.own;
  run('n2');
  await expect.poll(() => roots('n2').then((status) => status?.own === status?.agreed)).toBe(true);
  expect(await roots('n2')).toEqual(await roots('n1'));
  expect((await roots('n2'))?.own).not.toBe(own);
  // The certificate that n2 issued under its previous root is no longer served.
  await servedSerial('n2', 'at-n2');
  master = 'n2';
  for (const { apply } of Object.values(peers)) expect(await apply()).toEqual([]);
  await servedSerial('n1', 'at-n1');
  await servedSerial('n2', 'moving');
});

it('a site that moves to the other node is served with the same certificate', async () => {
  const serial = await servedSerial('n2', 'moving');
  const copied = await peers.n1.certificates.take('n2', [host('moving'), host('nowhere')], signal);
  expect(copied).toEqual([{ host: host('moving'), issuer: 'local', outcome: 'kept' }]);
  master = 'n1';
  for (const { apply } of Object.values(peers)) expect(await apply()).toEqual([]);
  expect(await servedSerial('n1', 'moving')).toBe(serial);
});
