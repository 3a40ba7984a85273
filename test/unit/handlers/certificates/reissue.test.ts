import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { createCertificateReissuer } from '../../../../src/handlers/certificates/reissue.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { CaddyConfig } from '../../../../src/proxy/caddy/config-schema.ts';
import { openCaddyStorage } from '../../../../src/proxy/certificates/storage.ts';
import { createSiteCa, type SiteCa } from '../../../support/certificates.ts';

const { signal } = new AbortController();
let ours: SiteCa;
let other: SiteCa;
beforeAll(async () => {
  ours = await createSiteCa();
  other = await createSiteCa();
});

const certificates = z.object({
  certificates: z.object({ automate: z.array(z.string()), load_pem: z.array(z.unknown()) }),
});

/**
 * Returns a Caddy configuration in which the internal CA issues the certificates of these hosts.
 */
const internal = (...subjects: string[]): CaddyConfig => ({
  apps: { tls: { automation: { policies: [{ subjects, issuers: [{ module: 'internal' }] }] } } },
});

/**
 * Sets up a node with a fake Caddy that has loaded `live`. It issues each automated certificate
 * that is not in its storage.
 */
async function start(live: CaddyConfig | undefined, { retry = 60_000, longest = 20_000 } = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'covey-reissue-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const storage = openCaddyStorage(directory);
  const steps: { automate: string[]; given: number }[] = [];
  const logLines: string[] = [];
  let reloads = 0;
  const caddy = { issues: true, refuses: false };
  // One second newer than the certificate that it replaces, so that restoring the old one does not
  // overwrite it.
  const issued = await ours.certificate('x.org', { age: -1_000 });
  const load = async ({ apps }: CaddyConfig) => {
    if (caddy.refuses) throw new CoveyError('unavailable', 'Caddy is off.');
    const { automate, load_pem } = certificates.parse(apps?.tls).certificates;
    steps.push({ automate, given: load_pem.length });
    for (const host of caddy.issues ? automate : []) {
      const isStored = (await storage.certificates([host])).some((each) => each.issuer === 'local');
      if (!isStored) await storage.store({ ...issued, host, metadata: JSON.stringify({ sans: [host] }) });
    }
  };
  const reissue = createCertificateReissuer({
    storage,
    detour: async (work) => {
      if (live === undefined) return false;
      await work(live, load);
      return true;
    },
    reload: () => {
      reloads++;
    },
    logger: createLogger({ level: 'info' }, { write: (line: string) => logLines.push(line) }),
    times: { every: 2, longest, retry },
  });
  const issuer = async (host: string) => {
    const [found] = await storage.certificates([host]);
    const others = (await storage.listFromOtherRoots(ours.root)).map(({ name }) => name);
    return found === undefined ? undefined : others.includes(host) ? 'other' : 'ours';
  };
  return { storage, reissue, steps, logLines, caddy, issuer, reloads: () => reloads };
}

it('reissues only the served internal certificates that chain to another root', async () => {
  const node = await start(internal('a.org', 'b.org'));
  for (const host of ['a.org', 'gone.org']) await node.storage.store(await other.certificate(host));
  await node.storage.store(await ours.certificate('b.org'));
  await node.storage.store(await other.certificate('a.org', { issuer: 'acme.example.com' }));
  expect(await node.reissue(ours.root, signal)).toBe(true);
  expect(node.steps).toEqual([
    { automate: [], given: 1 },
    { automate: ['a.org'], given: 1 },
  ]);
  expect(await node.issuer('b.org')).toBe('ours');
  expect(await node.issuer('gone.org')).toBe('other');
  const stored = await node.storage.certificates(['a.org']);
  expect(stored.map(({ issuer }) => issuer)).toEqual(['acme.example.com', 'local']);
  expect(node.logLines.join('')).toContain('Reissued internal certificates');
  expect(node.logLines.join('')).not.toContain('PRIVATE KEY');
});

it('does nothing if no served certificate chains to another root', async () => {
  const node = await start(internal('a.org'));
  await node.storage.store(await ours.certificate('a.org'));
  expect(await node.reissue(ours.root, signal)).toBe(true);
  await node.storage.store(await other.certificate('x.org'));
  expect(await node.reissue(ours.root, signal)).toBe(true);
  expect([node.steps, node.reloads()]).toEqual([[], 0]);
});

it('reissues more than 200 certificates in batches', async () => {
  const hosts = Array.from({ length: 201 }, (_, index) => `h${index}.org`);
  const node = await start(internal(...hosts));
  const template = await other.certificate('h.org');
  for (const host of hosts)
    await node.storage.store({ ...template, host, metadata: JSON.stringify({ sans: [host] }) });
  expect(await node.reissue(ours.root, signal)).toBe(false);
  expect(await node.storage.listFromOtherRoots(ours.root)).toHaveLength(1);
  expect(await node.reissue(ours.root, signal)).toBe(true);
  expect(await node.storage.listFromOtherRoots(ours.root)).toEqual([]);
});

it('reports remaining work if Caddy has not loaded any sites yet', async () => {
  const node = await start(undefined);
  await node.storage.store(await other.certificate('a.org'));
  expect(await node.reissue(ours.root, signal)).toBe(false);
});

it('restores the certificates, reloads Caddy and backs off if Caddy does not reissue them', async () => {
  const node = await start(internal('a.org'), { longest: 20 });
  await node.storage.store(await other.certificate('a.org'));
  node.caddy.issues = false;
  await expect(node.reissue(ours.root, signal)).rejects.toMatchObject({
    code: 'failed',
    message: 'Caddy did not reissue the certificates of a.org.',
  });
  expect([await node.issuer('a.org'), node.reloads(), node.steps.length]).toEqual(['other', 1, 2]);
  expect(await node.reissue(ours.root, signal)).toBe(true);
  expect(node.steps).toHaveLength(2);
});

it('keeps the certificates and retries later if Caddy rejects the temporary configuration', async () => {
  const node = await start(internal('a.org'), { retry: 0 });
  await node.storage.store(await other.certificate('a.org'));
  node.caddy.refuses = true;
  await expect(node.reissue(ours.root, signal)).rejects.toMatchObject({ message: 'Caddy is off.' });
  expect([await node.issuer('a.org'), node.reloads()]).toEqual(['other', 1]);
  node.caddy.refuses = false;
  expect(await node.reissue(ours.root, signal)).toBe(true);
  expect(await node.issuer('a.org')).toBe('ours');
});

it('restores the certificates if the peer stops during a reissue', async () => {
  const node = await start(internal('a.org'));
  await node.storage.store(await other.certificate('a.org'));
  node.caddy.issues = false;
  const stop = new AbortController();
  const running = node.reissue(ours.root, stop.signal);
  await expect.poll(() => node.steps.length, { interval: 2 }).toBe(2);
  stop.abort();
  await expect(running).rejects.toThrow();
  expect(await node.issuer('a.org')).toBe('other');
});
