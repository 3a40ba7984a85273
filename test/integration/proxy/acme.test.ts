import { randomBytes } from 'node:crypto';
import { copyFile, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { run } from '../../../lab/run.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { caddySettingsOf } from '../../../src/peer/proxies/settings.ts';
import { type Applier, createApplier } from '../../../src/proxy/applier.ts';
import { openCaddyStorage } from '../../../src/proxy/certificates/storage.ts';
import { createGoodPartsStore } from '../../../src/proxy/good-parts.ts';
import { loadConfig } from '../../support/config.ts';
import { type AcmeCa, startAcmeCa } from './acme-ca.ts';
import { readStatistic } from './statistics.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(900_000);
const cleanup = new AsyncDisposableStack();
let ca: AcmeCa;
/** The directory for the peers' state. */
let state: string;
/** The cluster's nodes by name. DNS resolves every host to n1. */
let nodes: Record<'n1' | 'n2', Node>;
let appliers: Applier[];
const apps = new Map<string, object>();
const maintenance = new Set<string>();
/** The hosts that DNS does not resolve, and those of them that the CA has tried to resolve. */
const unresolvable = new Set<string>();
const failedLookups = new Set<string>();

beforeAll(async () => {
  const network = `covey-test-acme-${randomBytes(3).toString('hex')}`;
  const id = await run(['docker', 'network', 'create', network]);
  cleanup.defer(async () => {
    await run(['docker', 'network', 'rm', id]);
  });
  state = await mkdtemp(join(tmpdir(), 'covey-acme-'));
  cleanup.defer(() => rm(state, { recursive: true }));
  const start = async () => cleanup.adopt(await startNode({ network }), (node) => node.dispose());
  nodes = { n1: await start(), n2: await start() };
  ca = cleanup.adopt(
    await startAcmeCa(network, (name) => {
      if (!unresolvable.has(name)) return [nodes.n1.address];
      failedLookups.add(name);
      return 'none';
    }),
    (each) => each.dispose(),
  );
  for (const { acme } of Object.values(nodes)) await copyFile(ca.serverRoot, join(acme, 'root.pem'));
  appliers = [newApplier('n1'), newApplier('n2')];
});
afterAll(() => cleanup.disposeAsync());

/** Creates an applier from an operator's ACME settings, as the node's peer does. */
function newApplier(name: 'n1' | 'n2', root = '/etc/covey/acme/root.pem'): Applier {
  const env = {
    COVEY_NODE: name,
    COVEY_ACME_EMAIL: 'ops@example.com',
    COVEY_ACME_CA: ca.directory,
    COVEY_ACME_CA_ROOT: root,
  };
  return createApplier({
    node: name,
    caddy: nodes[name].caddy,
    haproxy: nodes[name].haproxy,
    settings: caddySettingsOf(loadConfig({ env, readFile: () => undefined })),
    goodParts: createGoodPartsStore(join(state, name), createLogger({ level: 'silent' })),
  });
}

const host = (app: string) => `${app}.example.com`;
/** Stores the record of an app with one HTTPS-only site that responds with the app's name. */
const put = (name: string, tls = '', more: object = {}) =>
  apps.set(name, {
    repo_url: `https://git.example.com/${name}`,
    branch: 'master',
    master: 'n2',
    ip: nodes.n2.address,
    domains: [host(name)],
    urls: `https://${host(name)}`,
    caddyfile: `https://${host(name)} {\n\t${tls}\n\trespond "${name}"\n}`,
    ...more,
  });
/** Applies the records on both nodes at the same time. */
async function apply(): Promise<void> {
  expect(await Promise.all(appliers.map((applier) => applier.apply(view(), signal)))).toEqual([[], []]);
}
const view = () =>
  viewOf({
    apps: [...apps].map(([name, record], index) => ({
      key: `app/${name}`,
      value: JSON.stringify(record),
      modifyIndex: index + 1,
    })),
    maintenance: [...maintenance].map((name) => `maintenance/${name}`),
    members: Object.entries(nodes).map(([name, { address }]) => ({ name, address })),
  });
/** Requests the app's site through each node, as a client that trusts only the ACME CA. */
const visitBothNodes = (app: string) =>
  Promise.all([nodes.n1, nodes.n2].map((node) => node.visitTls(host(app), [ca.root])));
const servedSerial = async (app: string) => {
  await expect
    .poll(() => visitBothNodes(app), { timeout: 60_000, interval: 100 })
    .toMatchObject([
      { status: 200, body: app },
      { status: 200, body: app },
    ]);
  return (await visitBothNodes(app))[0]?.serial;
};
/** Returns the number of connections that n1 has forwarded to n2. */
const forwardedCount = async (scheme: 'http' | 'https') =>
  (await readStatistic(nodes.n1, `node-n2-${scheme},BACKEND`, 'stot')) ?? 0;

const acme = (option: string) => `tls {\n\t\tissuer acme {\n\t\t\t${option}\n\t\t}\n\t}`;

it.each([
  { app: 'plain', tls: '' },
  { app: 'mail', tls: 'tls me@example.com' },
])(
  'obtains a certificate for $app through another node, with the second challenge if the first arrives too early',
  async ({ app, tls }) => {
    const issued = await ca.issued();
    const forwarded = (await forwardedCount('http')) + (await forwardedCount('https'));
    put(app, tls);
    await apply();
    // If a slow machine makes both challenges arrive too early, Caddy retries after a minute.
    await expect.poll(ca.issued, { timeout: 90_000, interval: 100 }).toBe(issued + 1);
    expect((await forwardedCount('http')) + (await forwardedCount('https'))).toBeGreaterThan(forwarded);
    expect(await servedSerial(app)).toMatch(/^[0-9A-F]+$/);
  },
);

it.each([
  { app: 'http', by: 'HTTP-01', tls: acme('disable_tlsalpn_challenge'), scheme: 'http' },
  { app: 'alpn', by: 'TLS-ALPN-01', tls: acme('disable_http_challenge'), scheme: 'https' },
] as const)('obtains a certificate by $by through another node', async ({ app, tls, scheme }) => {
  // Route the host on every node before the site exists. With only one challenge type, Caddy would
  // wait a minute before it retries a challenge that arrived too early.
  put(app, tls, { caddyfile: '' });
  await apply();
  const issued = await ca.issued();
  const forwarded = await forwardedCount(scheme);
  put(app, tls);
  await apply();
  await expect.poll(ca.issued, { timeout: 30_000, interval: 100 }).toBe(issued + 1);
  expect(await forwardedCount(scheme)).toBeGreaterThan(forwarded);
  expect(await servedSerial(app)).toMatch(/^[0-9A-F]+$/);
});

it('retains a certificate across a configuration change, maintenance mode and a restart of Caddy', async () => {
  const serial = await servedSerial('plain');
  const issued = await ca.issued();
  put('plain', '', { caddyfile: `https://${host('plain')} {\n\trespond "new"\n}` });
  await apply();
  expect(await visitBothNodes('plain')).toMatchObject([
    { body: 'new', serial },
    { body: 'new', serial },
  ]);

  maintenance.add('plain').add('mail');
  await apply();
  expect(await visitBothNodes('plain')).toMatchObject([
    { status: 503, serial },
    { status: 503, serial },
  ]);
  expect(await visitBothNodes('mail')).toMatchObject([{ status: 503 }, { status: 503 }]);
  maintenance.clear();
  put('plain');
  await apply();

  // Caddy saves its startup configuration only after the previous servers have shut down.
  await nodes.n2.caddy.idle();
  await nodes.n2.kill('caddy');
  await nodes.n2.start('caddy');
  expect(await servedSerial('plain')).toBe(serial);
  expect(await ca.issued()).toBe(issued);
});

it('serves all other sites while the challenge for one host cannot succeed', async () => {
  unresolvable.add(host('lost'));
  put('lost');
  put('found');
  await apply();
  expect(await servedSerial('found')).not.toBe(await servedSerial('plain'));
  await expect.poll(() => [...failedLookups], { timeout: 30_000 }).toEqual([host('lost')]);
  await expect(visitBothNodes('lost')).rejects.toMatchObject({ code: 'EPROTO' });
  expect(await servedSerial('mail')).toBeDefined();
});

it('uses the internal CA for a self-signed site, and requests no ACME certificate', async () => {
  const issued = await ca.issued();
  put('own', '', { caddyfile: `https://${host('own')} {\n\ttls self_signed\n\tstatus 204 /\n}` });
  await apply();
  const root = await readFile(join(nodes.n2.data, 'caddy/pki/authorities/local/root.crt'), 'utf8');
  await expect
    .poll(() => nodes.n1.visitTls(host('own'), [root]), { timeout: 30_000, interval: 100 })
    .toMatchObject({ status: 204 });
  await expect(visitBothNodes('own')).rejects.toMatchObject({ code: 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY' });
  expect(await servedSerial('plain')).toBeDefined();
  expect(await ca.issued()).toBe(issued);
});

it('serves a certificate that was copied to the new master, without issuing another', async () => {
  const before = await servedSerial('plain');
  const issued = await ca.issued();
  const [from, to] = [nodes.n2, nodes.n1].map(({ data }) => openCaddyStorage(join(data, 'caddy')));
  for (const each of (await from?.certificates([host('plain')])) ?? [])
    expect(await to?.store(each)).toBe('kept');
  put('plain', '', { master: 'n1', ip: nodes.n1.address });
  await apply();
  expect(await servedSerial('plain')).toBe(before);
  expect(await ca.issued()).toBe(issued);
});

it('obtains a new certificate on a new master that has no copy', async () => {
  const before = await servedSerial('mail');
  put('mail', '', { master: 'n1', ip: nodes.n1.address });
  await apply();
  expect(await servedSerial('mail')).not.toBe(before);
});

it('names a missing CA root file in the error, and continues to serve', async () => {
  const applier = newApplier('n2', '/etc/covey/acme/none.pem');
  await expect(applier.apply(view(), signal)).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringContaining('open /etc/covey/acme/none.pem: no such file'),
  });
  expect(await servedSerial('mail')).toBeDefined();
});
