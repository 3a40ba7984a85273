import { X509Certificate } from 'node:crypto';
import { rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { createCertificateReissuer } from '../../../src/handlers/certificates/reissue.ts';
import { probeServedCertificate } from '../../../src/handlers/certificates/served.ts';
import { type CaddyStorage, openCaddyStorage } from '../../../src/proxy/certificates/storage.ts';
import { proxyPathsOf } from '../../../src/proxy/paths.ts';
import { renderCaddy } from '../../../src/render/caddy.ts';
import { renderHaproxy } from '../../../src/render/haproxy/config.ts';
import { logger } from '../peer/support.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(900_000);
const HOST = 'a.example.com';
const names = ['n1', 'n2'] as const;
type Name = (typeof names)[number];
let nodes: Record<Name, Node>;
let storages: Record<Name, CaddyStorage>;
/** The root certificate that n2 had before it adopted the root of n1. */
let previousRoot: string;

beforeAll(async () => {
  // Clients use n2 during its reloads, so its old servers stay up as long as on a real node.
  nodes = { n1: await startNode(), n2: await startNode({ leaving: 500 }) };
  const storageOf = (name: Name) => openCaddyStorage(path.join(nodes[name].data, 'caddy'));
  storages = { n1: storageOf('n1'), n2: storageOf('n2') };
  for (const name of names) {
    const members = [{ name, address: '192.0.2.7' }];
    const config = renderHaproxy({ node: name, members, apps: [] });
    const map = new Map(['a', 'b', 'c'].map((each) => [`${each}.example.com`, `node-${name}`] as const));
    await nodes[name].haproxy.apply({ config, map }, signal);
    // Load the configuration of a node without apps, which makes Caddy create a root.
    await nodes[name].caddy.load(
      renderCaddy({ node: name, apps: [], settings: { internalCa: true } }),
      signal,
    );
  }
});
afterAll(async () => {
  for (const node of Object.values(nodes ?? {})) await node.dispose();
});

/** Makes the node serve these hosts over HTTPS. Each responds with its own and the node's name. */
const serve = async (name: Name, ...hosts: string[]) => {
  const apps = hosts.map((host) => {
    const caddyfile = `https://${host} {\n\trespond "${host} at ${name}"\n}`;
    return { name: host, master: name, caddyfile, maintenance: false };
  });
  await nodes[name].caddy.load(renderCaddy({ node: name, apps, settings: { internalCa: true } }), signal);
};
const rootOf = async (name: Name) => {
  const root = await storages[name].root();
  if (root === undefined) throw new Error(`the Caddy of ${name} has no root`);
  return root;
};
const visit = async (name: Name, host: string, root: Name = name) =>
  nodes[name].visitTls(host, [(await rootOf(root)).certificate]);
const servedSerial = async (name: Name, host: string, root?: Name) => {
  await expect
    .poll(() => visit(name, host, root), { timeout: 30_000, interval: 50 })
    .toMatchObject({ status: 200, body: `${host} at ${name}` });
  return (await visit(name, host, root)).serial;
};
const issuedCount = async (name: Name, host: string) =>
  (await nodes[name].log('caddy')).split('\n').filter((line) => {
    return line.includes('certificate obtained successfully') && line.includes(`"${host}"`);
  }).length;

it("each node's Caddy creates its own root before it has any site", async () => {
  expect((await rootOf('n1')).fingerprint).not.toBe((await rootOf('n2')).fingerprint);
  expect(await storages.n1.isConsistent()).toBe(true);
});

it('a site that moves to another node is served with the copied certificate, and none is issued', async () => {
  await serve('n1', HOST);
  const serial = await servedSerial('n1', HOST);
  const copied = await storages.n1.certificates([HOST]);
  expect(copied.map(({ issuer, host }) => [issuer, host])).toEqual([['local', HOST]]);
  for (const each of copied) expect(await storages.n2.store(each)).toBe('kept');

  await serve('n2', HOST);
  // The certificate still chains to the root of n1, which issued it.
  expect(await servedSerial('n2', HOST, 'n1')).toBe(serial);
  expect([await issuedCount('n1', HOST), await issuedCount('n2', HOST)]).toEqual([1, 0]);
});

it('the copied certificate is still served after Caddy restarts', async () => {
  const serial = await servedSerial('n2', HOST, 'n1');
  await nodes.n2.caddy.idle();
  await nodes.n2.kill('caddy');
  await nodes.n2.start('caddy');
  expect(await servedSerial('n2', HOST, 'n1')).toBe(serial);
  expect(await issuedCount('n2', HOST)).toBe(0);
});

it('a copied certificate has the same modes and owner as one that Caddy stores', async () => {
  const modes = async (name: Name) => {
    const dir = path.join(nodes[name].data, 'caddy/certificates/local');
    const paths = [dir, path.join(dir, HOST), path.join(dir, HOST, `${HOST}.key`)];
    const stats = await Promise.all(paths.map((each) => stat(each)));
    return stats.map(({ mode, uid, gid }) => [mode & 0o777, uid, gid]);
  };
  expect(await modes('n2')).toEqual(await modes('n1'));
  expect((await modes('n2')).map(([mode]) => mode)).toEqual([0o700, 0o700, 0o600]);
});

it("a node adopts another node's root while serving, and new certificates chain to that root", async () => {
  await serve('n2', 'b.example.com');
  previousRoot = (await rootOf('n2')).certificate;
  const serial = await servedSerial('n2', 'b.example.com');
  const root = await rootOf('n1');
  await storages.n2.installRoot(root);
  await storages.n2.removeFromOtherRoots(root, 'https://b.example.com {\n}');
  expect(await storages.n2.isConsistent()).toBe(true);

  await serve('n2', 'b.example.com', 'c.example.com');
  await servedSerial('n2', 'c.example.com', 'n1');
  expect(await storages.n2.isConsistent()).toBe(true);
  expect(await rootOf('n2')).toEqual(root);
  // A certificate that is already in use is still served.
  const page = await nodes.n2.visitTls('b.example.com', [previousRoot]);
  expect(page).toMatchObject({ status: 200, serial });
  // For hosts that n2 does not serve, only certificates that chain to the new root remain.
  expect(await storages.n2.certificates([HOST, 'b.example.com'])).toHaveLength(2);
});

/**
 * Reissues the certificates of n2, and expects no failure for clients that trust both roots.
 * Returns the outcome and the number of configuration loads.
 * @param failsAt the number of the load that fails, counted from 1. By default none fails.
 */
async function reissueUnderLoad(failsAt = 0): Promise<{ outcome: unknown; loads: number }> {
  const { n2 } = nodes;
  const root = await rootOf('n2');
  let loads = 0;
  const reissue = createCertificateReissuer({
    storage: storages.n2,
    detour: (work) =>
      n2.caddy.detour((live, go) =>
        work(live, async (to) => {
          if (++loads === failsAt) throw new Error('it fails');
          await go(to);
        }),
      ),
    reload: () => undefined,
    logger,
  });
  const finished = new AbortController();
  const runClient = async (host: string) => {
    const failed: unknown[] = [];
    for (let count = 1; ; count++) {
      const page = await n2
        .visitTls(host, [previousRoot, root.certificate])
        .catch((error: Error) => error.message);
      if (typeof page === 'string' || page.status !== 200) failed.push(page);
      if (finished.signal.aborted) return { count, failed };
    }
  };
  const clients = Promise.all(
    ['b.example.com', 'c.example.com'].flatMap((host) => [runClient(host), runClient(host)]),
  );
  const outcome = await reissue(root, signal).catch((error: Error) => error.message);
  finished.abort();
  for (const { count, failed } of await clients) {
    expect(count).toBeGreaterThan(loads > 0 ? 5 : 0);
    expect(failed).toEqual([]);
  }
  // No private key from the temporary configuration remains in Caddy.
  expect(JSON.stringify(await n2.caddyConfig())).not.toContain('PRIVATE KEY');
  return { outcome, loads };
}

it('a failed reissue leaves the old certificates in use', async () => {
  expect(await reissueUnderLoad(2)).toEqual({ outcome: 'it fails', loads: 2 });
  await nodes.n2.visitTls('b.example.com', [previousRoot]);
  expect(await storages.n2.certificates(['b.example.com'])).toHaveLength(1);
});

it('certificates from the previous root are reissued without failing any request', async () => {
  const before = await servedSerial('n2', 'c.example.com', 'n1');
  expect(await reissueUnderLoad()).toEqual({ outcome: true, loads: 2 });
  await servedSerial('n2', 'b.example.com', 'n1');
  // A certificate from the new root is unchanged, and a second run has nothing to do.
  expect(await servedSerial('n2', 'c.example.com', 'n1')).toBe(before);
  expect(await reissueUnderLoad()).toEqual({ outcome: true, loads: 0 });
});

it('after adopting the root, Caddy signs with its own intermediate under that root', async () => {
  const [one] = await storages.n1.certificates([HOST]);
  const [other] = await storages.n2.certificates(['c.example.com']);
  const signer = (chain = '') =>
    new X509Certificate(chain.slice(chain.indexOf('-----END CERTIFICATE-----') + 25).trim());
  expect(signer(one?.certificate).serialNumber).not.toBe(signer(other?.certificate).serialNumber);
  expect(signer(other?.certificate).issuer).toBe(signer(one?.certificate).issuer);
});

it('Caddy creates a new root on restart if its root was removed, and still serves its certificates', async () => {
  const before = await rootOf('n2');
  await nodes.n2.caddy.idle();
  await rm(path.join(nodes.n2.data, 'caddy/pki/authorities/local'), { recursive: true });
  await nodes.n2.kill('caddy');
  await nodes.n2.start('caddy');
  expect((await rootOf('n2')).fingerprint).not.toBe(before.fingerprint);
  expect(await nodes.n2.visitTls('c.example.com', [before.certificate])).toMatchObject({ status: 200 });
});

it('the certificate that Caddy serves for a host can be read, and a missing one is detected', async () => {
  const link = proxyPathsOf(nodes.n1.settings).haproxy.caddyHttps;
  const read = (host: string, directory = nodes.n1.run) =>
    probeServedCertificate({ directory, link }, host, signal);
  await serve('n1', HOST);
  await expect.poll(() => read(HOST), { timeout: 30_000 }).not.toBeNull();
  const { issuedAt = 0, expiresAt = 0 } = (await read(HOST)) ?? {};
  expect(Math.round((expiresAt - issuedAt) / 3_600_000)).toBe(12);
  expect(await read('other.example.com')).toBeNull();
  await expect(read(HOST, '/nonexistent')).rejects.toMatchObject({ code: 'unavailable' });
});
