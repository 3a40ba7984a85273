import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import { parseInternalRoot } from '../../../../src/app/internal-root.ts';
import { INTERNAL_ROOT_KEY } from '../../../../src/app/keys.ts';
import type { KvEntry } from '../../../../src/consul/kv.ts';
import type { Member } from '../../../../src/consul/members.ts';
import { runInternalRootSync } from '../../../../src/handlers/certificates/root.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import type { SiteCertificate } from '../../../../src/proxy/certificates/names.ts';
import { openCaddyStorage } from '../../../../src/proxy/certificates/storage.ts';
import { createSiteCa, type SiteCa } from '../../../support/certificates.ts';

let first: SiteCa;
let second: SiteCa;
beforeAll(async () => {
  first = await createSiteCa();
  second = await createSiteCa();
});

/** A fake cluster: the Consul key of the root CA, and the root that each node can send. */
function cluster() {
  const kv: { entry: KvEntry | undefined } = { entry: undefined };
  const lost = new Set<string>();
  const asked: string[] = [];
  const roots = new Map<string, () => Promise<SiteCa['root'] | undefined>>();
  const live = { caddyfile: '' };

  async function start(
    node: string,
    { own, path, keeps = [] }: { own?: SiteCa; path?: string; keeps?: SiteCertificate[] } = {},
  ) {
    const directory = await mkdtemp(join(tmpdir(), 'covey-root-'));
    const storage = openCaddyStorage(path ?? directory);
    if (own) await storage.installRoot(own.root);
    for (const each of keeps) await storage.store(each);
    roots.set(node, storage.root);
    const logLines: string[] = [];
    const logger = createLogger({ level: 'info' }, { write: (line: string) => logLines.push(line) });
    const stop = new AbortController();
    let reloads = 0;
    const reissued: string[] = [];
    const running = runInternalRootSync(
      {
        node,
        kv: {
          get: async () => kv.entry,
          cas: async (key, value, index) => {
            expect([key, index]).toEqual([INTERNAL_ROOT_KEY, 0]);
            if (kv.entry) return undefined;
            kv.entry = { key, value, modifyIndex: 1, createIndex: 1 };
            return 1;
          },
        },
        members: async () => [...roots.keys()].map((name) => ({ name, state: 'alive' }) as Member),
        storage,
        client: {
          root: async (name, fingerprint) => {
            asked.push(name);
            if (lost.has(name)) throw new CoveyError('unavailable', 'it is off');
            const root = await roots.get(name)?.();
            if (root?.fingerprint === fingerprint) return root;
            throw new CoveyError('not-found', 'another root');
          },
        },
        live: async () => live.caddyfile,
        reissue: async (root) => {
          reissued.push(root.fingerprint);
          return true;
        },
        reload: () => {
          reloads++;
        },
        logger,
        times: { again: 10, first: 2 },
      },
      stop.signal,
    );
    const end = async () => {
      stop.abort();
      await running;
    };
    onTestFinished(async () => {
      await end();
      await rm(directory, { recursive: true });
    });
    return { directory, storage, logLines, end, reissued, reloads: () => reloads };
  }
  return { kv, lost, asked, live, start };
}
const publishedRoot = ({ kv }: ReturnType<typeof cluster>) => parseInternalRoot(kv.entry?.value ?? '');
const expectRoot = (node: { storage: ReturnType<typeof openCaddyStorage> }, authority: SiteCa) =>
  expect.poll(() => node.storage.root(), { interval: 5 }).toEqual(authority.root);

it("the first node publishes its root as the cluster's, without the private key", async () => {
  const world = cluster();
  const node = await world.start('node1', { own: first });
  await expect.poll(() => world.kv.entry, { interval: 5 }).toBeDefined();
  const { fingerprint, certificate } = first.root;
  expect(publishedRoot(world)).toMatchObject({ fingerprint, certificate, node: 'node1' });
  expect(world.kv.entry?.value).not.toContain('PRIVATE KEY');
  expect([node.reloads(), world.asked]).toEqual([0, []]);
});

it("another node replaces its root with the cluster's and reloads Caddy once", async () => {
  const world = cluster();
  await world.start('node1', { own: first });
  await expect.poll(() => world.kv.entry, { interval: 5 }).toBeDefined();
  world.live.caddyfile = 'https://served.example.com {\n}\n';
  const keeps = [
    await second.certificate('served.example.com'),
    await second.certificate('gone.example.com'),
  ];
  const node = await world.start('node2', { own: second, keeps });
  await expectRoot(node, first);
  await expect.poll(() => node.reloads(), { interval: 5 }).toBe(1);
  const remaining = await node.storage.certificates(['served.example.com', 'gone.example.com']);
  expect(remaining.map(({ host }) => host)).toEqual(['served.example.com']);
  expect(node.logLines.join('')).toContain("now issues internal certificates with the cluster's root CA");
  // The reissue runs immediately, and again on each poll.
  await expect.poll(() => node.reissued.length, { interval: 5 }).toBeGreaterThan(1);
  expect(new Set(node.reissued)).toEqual(new Set([first.root.fingerprint]));
  expect(node.logLines.join('')).not.toMatch(/PRIVATE KEY|redacted/);
  const { length } = world.asked;
  // Later polls do not query other nodes.
  await world.start('node3', { own: first });
  expect([world.asked.length, node.reloads()]).toEqual([length, 1]);
});

it("a node keeps its own root and warns once while no node can send the cluster's", async () => {
  const world = cluster();
  const publisher = await world.start('node1', { own: first });
  await expect.poll(() => world.kv.entry, { interval: 5 }).toBeDefined();
  await publisher.end();
  world.lost.add('node1');
  await world.start('node3', { own: second });
  const node = await world.start('node2', { own: second });
  await expect.poll(() => world.asked.filter((name) => name === 'node3').length).toBeGreaterThan(2);
  expect(await node.storage.root()).toEqual(second.root);
  expect(node.logLines.filter((line) => line.includes("Cannot fetch the cluster's root CA"))).toHaveLength(1);
  expect(node.logLines.join('')).toContain(
    "Cannot fetch the cluster's root CA from another node. node1: it is off. node3: another root.",
  );
  // The node that published the root is queried first.
  expect(world.asked[0]).toBe('node1');
  world.lost.clear();
  await expectRoot(node, first);
});

it("a node logs that it cannot fetch the cluster's root if no other node is alive", async () => {
  const world = cluster();
  await (await world.start('node1', { own: first })).end();
  await expect.poll(() => world.kv.entry, { interval: 5 }).toBeDefined();
  const { kv } = world;
  const alone = cluster();
  alone.kv.entry = kv.entry;
  const node = await alone.start('node2', { own: second });
  await expect
    .poll(() => node.logLines.join(''), { interval: 5 })
    .toContain("Cannot fetch the cluster's root CA from another node. No other node is alive.");
});

it('an intermediate certificate that another root has signed is removed', async () => {
  const world = cluster();
  const node = await world.start('node1', { own: first });
  await expect.poll(() => world.kv.entry, { interval: 5 }).toBeDefined();
  const intermediate = join(node.directory, 'pki/authorities/local/intermediate.crt');
  await writeFile(intermediate, (await second.certificate('x')).certificate);
  await expect.poll(() => node.reloads(), { interval: 5 }).toBe(1);
  expect([world.asked, existsSync(intermediate)]).toEqual([[], false]);
});

it('a node without a root publishes one once its Caddy has created it', async () => {
  const world = cluster();
  const node = await world.start('node1');
  await node.storage.installRoot(first.root);
  await expect.poll(() => world.kv.entry, { interval: 5 }).toBeDefined();
  expect(publishedRoot(world).fingerprint).toBe(first.root.fingerprint);
});

it("an invalid value of the root's Consul key is logged", async () => {
  const world = cluster();
  world.kv.entry = { key: INTERNAL_ROOT_KEY, value: '{}', modifyIndex: 1, createIndex: 1 };
  const node = await world.start('node1', { own: first });
  await expect
    .poll(() => node.logLines.join(''), { interval: 5 })
    .toContain('The Consul key covey/internal-root has an invalid value.');
});

it("a peer that cannot access Caddy's directory logs a warning and publishes no root", async () => {
  const world = cluster();
  const node = await world.start('node1', { path: '/no/such/folder' });
  await expect
    .poll(() => node.logLines.join(''), { interval: 5 })
    .toContain(
      "Internal certificates may not chain to the cluster's root CA: The peer cannot access Caddy's certificate directory.",
    );
  expect(world.kv.entry).toBeUndefined();
});
