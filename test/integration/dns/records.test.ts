import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { createDnsRecords } from '../../../src/handlers/ingress/dns/dns-records.ts';
import { runZoneWriter } from '../../../src/handlers/ingress/dns/writer.ts';
import { loadDnsZones } from '../../../src/handlers/ingress/dns/zones.ts';
import type { IngressNode } from '../../../src/handlers/ingress/serving-nodes.ts';
import { generateSecretKey } from '../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../src/handlers/secrets/vault/vault.ts';
import { createWatched } from '../../../src/lib/watched.ts';
import { kv, useConsul } from '../../support/consul-fixture.ts';
import { fakeContext } from '../../support/context.ts';
import { startLoopbackDnsServer, type TestDnsServer } from '../../support/dns-server.ts';
import { ingressNode, partitionableKv, setDnsRequest } from '../../support/ingress.ts';

const WAIT = { timeout: 25_000, interval: 200 };
const ALL = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
const { signal } = new AbortController();
const { logger } = fakeContext({});
const call = { signal, caller: { name: 'anna', role: 'admin' } } as const;
const key = generateSecretKey();
const faults = { reach: async () => undefined };

let dns: TestDnsServer;
let directory: string;
let nodes: IngressNode[];
let name: string;
let stop: AbortController;
const running: Promise<unknown>[] = [];
let nodeAddresses: { node: string; address: string; isDefault: boolean }[];

useConsul();
beforeAll(async () => {
  dns = await startLoopbackDnsServer();
  directory = await mkdtemp(join(tmpdir(), 'covey-dns-'));
}, 300_000);
afterAll(async () => {
  await dns?.remove();
  await rm(directory, { recursive: true });
});
beforeEach(() => {
  nodes = [ingressNode(1), ingressNode(2), ingressNode(3)];
  nodeAddresses = [{ node: 'n1', address: '127.0.0.1', isDefault: true }];
  name = `${crypto.randomUUID()}.covey.test`;
  stop = new AbortController();
});
afterEach(async () => {
  await stopPeers();
  for (const entry of await kv.list('covey/')) await kv.remove(entry.key);
});

async function stopPeers(): Promise<void> {
  stop.abort();
  await Promise.all(running.splice(0));
  stop = new AbortController();
}

const ingress = {
  nodes: () => nodes,
  refresh: async () => undefined,
  addMethod: () => undefined,
  assertSupported: () => undefined,
  publicAddresses: () => nodeAddresses,
};

function startPeer(node: string) {
  const link = partitionableKv(kv);
  const vault = createVault({
    node,
    kv,
    keys: { of: async () => key, make: async () => key, spread: async () => [] },
  });
  const core = {
    consul: link,
    cluster: { node, logger },
    engine: { faults },
    watched: { memory: createWatched(undefined) },
  };
  const { tasks, handlers, problems } = createDnsRecords(core as never, { vault } as never, ingress);
  running.push(...Object.values(tasks).map((task) => task(stop.signal)));
  const change = async (request: object) => handlers.Cluster?.SetDns?.(setDnsRequest(request), call);
  const { server, credentials } = dns;
  return {
    link,
    change,
    set: (request = {}) =>
      change({ provider: 'rfc2136', server, credentials, addNames: [name], ttl: 5, ...request }),
    reasons: () =>
      problems({} as never)
        .flat()
        .map(({ reason }) => reason),
  };
}

const published = () => dns.query(name);
const setDown = (...numbers: number[]) => {
  nodes = [1, 2, 3].map((number) => ingressNode(number, numbers.includes(number) ? { health: 'down' } : {}));
};

test('publishes A and AAAA records, repairs drift, and never empties a set', async () => {
  nodes[0] = ingressNode(1, { addresses: ['127.0.0.1', '::1'] });
  await dns.update(`update add ${name}. 60 TXT "foreign"`);
  const peer = startPeer('n1');
  await peer.set({ addNames: [name, `*.${name}`] });
  expect([await published(), await dns.query(`a.${name}`, 'AAAA')]).toEqual([ALL, ['::1']]);

  await dns.update(`update delete ${name}. A 127.0.0.2`, `update add ${name}. 5 A 127.0.0.9`);
  await expect.poll(published, WAIT).toEqual(ALL);
  setDown(3);
  await expect.poll(published, WAIT).toEqual(ALL.slice(0, 2));
  setDown(1, 2, 3);
  await expect.poll(peer.reasons, WAIT).toEqual(['dns-records-stale', 'dns-records-stale']);
  expect([await published(), await dns.query(name, 'TXT')]).toEqual([ALL.slice(0, 2), ['foreign']]);
}, 60_000);

test('stores nothing for a wrong key or foreign records, and adopts records on request', async () => {
  const peer = startPeer('n1');
  await expect(peer.set({ credentials: { ...dns.credentials, TSIG_SECRET: 'd3Jvbmc=' } })).rejects.toThrow(
    'BADSIG',
  );
  await dns.update(`update add ${name}. 60 A 192.0.2.1`);
  await expect(peer.set()).rejects.toThrow('does not own');
  await expect(peer.set({ adopt: true })).rejects.toThrow('replaced by private ones');
  expect(await kv.list('covey/')).toEqual([]);

  await dns.update(`update delete ${name}. A`, `update add ${name}. 60 A 127.0.0.9`);
  await peer.set({ adopt: true });
  await peer.change({ ttl: 7 });
  expect(await dns.provider.read([{ name, type: 'A' }], signal)).toMatchObject([{ values: ALL, ttl: 7 }]);
  await peer.change({ remove: true });
  expect(await published()).toEqual(ALL);
  expect(`${await dns.query('_covey.covey.test', 'TXT')}`).not.toContain(name);
  expect([...(await kv.list('covey/dns/')), ...(await kv.list('covey/secrets/'))]).toEqual([]);
}, 60_000);

test('adopts public records without a warning if a public node is in front of private ones', async () => {
  nodeAddresses.push({ node: 'n2', address: '192.0.2.2', isDefault: false });
  nodes = [ingressNode(1, { addresses: [] }), ingressNode(2, { addresses: ['192.0.2.2'] })];
  await dns.update(`update add ${name}. 60 A 192.0.2.1`);
  expect(await startPeer('n1').set({ adopt: true })).toMatchObject({ warnings: [] });
  expect(await published()).toEqual(['192.0.2.2']);
}, 60_000);

test('a writer without Consul changes nothing, and another node replaces it', async () => {
  const first = startPeer('n1');
  await first.set();
  first.link.isPartitioned = true;
  setDown(2, 3);
  await expect.poll(() => first.link.rejected, WAIT).toContain('transaction');
  expect(await published()).toEqual(ALL);
  setDown(1);
  startPeer('n2');
  await expect.poll(published, WAIT).toEqual(ALL.slice(1));
}, 60_000);

test("the server rejects a deposed writer's late update, even if the successor changed no address", async () => {
  await startPeer('n1').set();
  await stopPeers();
  const [zone] = await loadDnsZones(kv, signal);
  const link = partitionableKv(kv);
  const delayed = Promise.withResolvers<() => Promise<boolean> | undefined>();
  const replaceIf: typeof dns.provider.replaceIf = async (expected, sets) => {
    link.isPartitioned = true;
    delayed.resolve(() => dns.provider.replaceIf?.(expected, sets, signal));
    throw new Error('timed out');
  };
  setDown(2, 3);
  const openProvider = async () => ({ ...dns.provider, replaceIf });
  running.push(
    runZoneWriter(
      { node: 'n1', kv: link.kv, logger, faults, ingress, openProvider },
      zone as never,
      stop.signal,
    ),
  );
  const deliver = await delayed.promise;

  const registry = () => dns.query('_covey.covey.test', 'TXT');
  const before = await registry();
  setDown();
  startPeer('n2');
  await expect.poll(registry, WAIT).not.toEqual(before);
  expect(await deliver()).toBe(false);
  expect(await published()).toEqual(ALL);
}, 60_000);

test('a late removal by a deposed writer cannot empty a set at a provider without transactions', async () => {
  setDown(2, 3);
  await startPeer('n1').set();
  await stopPeers();
  const [zone] = await loadDnsZones(kv, signal);
  const startWriter = (node: string, store: typeof kv, change: typeof dns.provider.change) => {
    const openProvider = async () => ({ read: dns.provider.read, change });
    const deps = { node, kv: store, logger, faults, ingress, openProvider };
    running.push(runZoneWriter(deps, zone as never, stop.signal));
  };
  const link = partitionableKv(kv);
  const delayed = Promise.withResolvers<() => Promise<void>>();
  setDown(1, 3);
  startWriter('n2', link.kv, async (changes) => {
    if (changes.every(({ action }) => action === 'add')) return dns.provider.change(changes, signal);
    link.isPartitioned = true;
    delayed.resolve(() => dns.provider.change(changes, signal));
    throw new Error('timed out');
  });
  const deliverRemoval = await delayed.promise;

  // The only serving node is now the one whose removal is still on its way.
  nodes = [ingressNode(1), ingressNode(2, { health: 'down', isWithdrawn: true })];
  startWriter('n1', kv, dns.provider.change);
  await expect.poll(async () => (await loadDnsZones(kv, signal))[0]?.state.withdrawn, WAIT).toEqual(['n2']);
  await deliverRemoval();
  expect(await published()).toContain('127.0.0.2');

  setDown(2);
  await expect.poll(published, WAIT).toEqual(['127.0.0.1', '127.0.0.3']);
}, 60_000);

test('a provider that is down is a problem, and other nodes retry until it is back', async () => {
  const peer = startPeer('n1');
  await peer.set();
  startPeer('n2');
  await dns.stop();
  setDown(3);
  await expect.poll(peer.reasons, WAIT).toEqual(['dns-update-failed']);
  await expect.poll(async () => (await loadDnsZones(kv, signal))[0]?.state.writer, WAIT).toBe('n2');
  await dns.start();
  await expect.poll(peer.reasons, WAIT).toEqual([]);
  expect(await published()).toEqual(ALL.slice(0, 2));
}, 90_000);

test('a hook adds before it removes, and its errors do not reveal credentials', async () => {
  const hook = join(directory, 'hook');
  const script = `#!/bin/sh
[ "$TOKEN" = correct ] || { echo "bad token $TOKEN" >&2; exit 1; }
cd ${directory} && touch "$3.$4"
case $1 in
  list) cat "$3.$4"; exit ;;
  add) echo "$6 $5" >> "$3.$4" ;;
  remove) grep -vxF "$6 $5" "$3.$4" > rest; mv rest "$3.$4" ;;
esac
echo "$1 $5" >> "$4.log"`;
  await writeFile(hook, script, { mode: 0o755 });
  const peer = startPeer('n1');
  const set = (TOKEN: string) => peer.set({ provider: 'hook', server: '', hook, credentials: { TOKEN } });
  await expect(set('mistaken')).rejects.toThrow('bad token [redacted]');
  setDown(2, 3);
  await set('correct');
  setDown(1, 3);
  const log = () => readFile(join(directory, 'A.log'), 'utf8');
  await expect.poll(log, WAIT).toBe('add 127.0.0.1\nadd 127.0.0.2\nremove 127.0.0.1\n');
  // The removal was confirmed, so that address may be the only one again.
  setDown(2, 3);
  await expect.poll(log, WAIT).toMatch(/add 127.0.0.1\nremove 127.0.0.2\n$/);
}, 60_000);
