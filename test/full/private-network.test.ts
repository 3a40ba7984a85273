// Follows docs/guides/private-network.md: node3 is the public server, and node1 and node2 are at home.
// The lab's cluster already exists, so its traffic is moved into the tunnel. The tests run in order.
import { createHash, randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { containerStatus, ensureNetwork } from '../../lab/containers.ts';
import { type DnsServer, startDnsServer } from '../../lab/dns-server.ts';
import { ensureImages } from '../../lab/host/images.ts';
import { requestSite, type SiteRequest } from '../../lab/http-client.ts';
import * as lab from '../../lab/lab.ts';
import { images, names, root } from '../../lab/settings.ts';
import {
  CA_ADDRESS,
  CLIENT_ADDRESS,
  createVpn,
  INTERNET,
  internetAddressOf,
  VPN_MTU,
  VPN_ROUND_TRIP_MS,
} from '../../lab/vpn.ts';
import type { StatusReply__Output as StatusReply } from '../../src/generated/covey/v1/StatusReply.ts';
import { records } from '../e2e/consul-keys.ts';
import { changePeerSettings, restorePeerSettings, waitForPeer } from '../e2e/peer-settings.ts';
import { covey, eventually, must, NODES, requestVia, runOn } from '../e2e/support.ts';
import { NOTES_TEMPLATE } from '../e2e/up/notes-project.ts';
import { type AcmeCa, startPebble } from '../integration/proxy/acme-ca.ts';
import { freePort } from '../support/free-port.ts';
import { POLL, waitForFailover, waitUntilAllReachable } from './failover/cluster-state.ts';
import { useProject } from './up/use-project.ts';

const APP = 'photos';
/** Unique, so that no certificates from earlier runs exist. */
const HOST = `p${Date.now().toString(36)}.covey.test`;
/** This host has a VPN address. */
const PRIVATE_HOST = `vpn-${HOST}`;
const CA_ROOT = '/etc/covey/acme/pebble.pem';
const TTL_SECONDS = 5;
const FRONT = 'node3';
const HOME = ['node1', 'node2'];
const PUBLIC_ADDRESS = internetAddressOf(FRONT);
const ECHO_CONTAINER = 'covey-test-echo';
const PORT = 9418;
const LARGE_BYTES = 16 * 1024 ** 2;
/** Longer than a lease, a failover, and `replicas.rebuildAfter`. */
const OUTAGE_MS = 50_000;

const COMPOSE_FILE = `services:
  web:
    build: .
    restart: unless-stopped
    ports: ["80:8000"]
    volumes: ["data:/data"]
volumes: { data: }
`;

const vpn = createVpn(FRONT, HOME);
const cleanup = new AsyncDisposableStack();
let dns: DnsServer;
let ca: AcmeCa;
let master: string;
let slave: string;
let notesDigest: string;

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex');
const visit = (path: string, request: Partial<SiteRequest> = {}) =>
  requestSite({ via: PUBLIC_ADDRESS, host: HOST, path, ca: ca.root, within: 60_000, ...request });
const visitPrivately = (node: string) =>
  requestVia(node, { host: PRIVATE_HOST, path: '/release', ca: ca.root, within: 60_000 });
const readNotesDigest = async () => digestOf((await visit('/notes')).body);
const placement = async () => (await records(slave)).get(APP);
const statusOn = async (node: string): Promise<StatusReply> =>
  JSON.parse((await covey(node, 'status', '--json')).stdout);
const containerOn = async (node: string) =>
  (
    await must(node, 'docker', 'ps', '--quiet', '--filter', `name=${APP}`, '--filter', 'status=running')
  ).trim();

/** Checks that the public server has no container, volume, snapshot or release of the app. */
async function expectNothingOnFront(): Promise<void> {
  const directories = '/var/lib/buttervolume/volumes /var/lib/buttervolume/snapshots /deploy';
  const script = `docker ps --all --format '{{.Names}}'; ls ${directories}`;
  expect(await must(FRONT, 'sh', '-ec', script)).not.toContain(APP);
}

/** Runs `work` while a client requests the public and the private host, and checks that none fails. */
async function expectNoFailedRequest(work: () => Promise<unknown>): Promise<void> {
  const outcomes: string[] = [];
  let isDone = false;
  const client = (async () => {
    while (!isDone)
      for (const request of [() => visit('/release'), () => visitPrivately(slave)])
        outcomes.push(await request().then(({ body }) => body, String));
  })();
  await work().finally(() => {
    isDone = true;
    return client;
  });
  expect([...new Set(outcomes)]).toEqual(['one\n']);
  console.log(`${outcomes.length} requests, none failed`);
}

beforeAll(async () => {
  await vpn.remove();
  cleanup.defer(waitUntilAllReachable);
  cleanup.defer(vpn.remove);
  await vpn.start();
  dns = await startDnsServer({ hostAddress: CLIENT_ADDRESS, loopbackPort: await freePort() });
  cleanup.defer(dns.remove);
  await ensureImages(() => undefined, undefined, images.pebble);
  ca = await startPebble({ network: INTERNET, address: CA_ADDRESS, dnsServer: dns.server });
  cleanup.defer(ca.dispose);
  const caRoot = await readFile(ca.serverRoot, 'utf8');
  for (const node of NODES) {
    cleanup.defer(async () => void (await must(node, 'rm', '-f', CA_ROOT)));
    await must(node, 'sh', '-c', 'echo "$2" > "$1" && sync', 'sh', CA_ROOT, caRoot);
  }
  cleanup.defer(restorePeerSettings);
  await changePeerSettings((node) => ({
    certificates: 'acme',
    acme: { ca: ca.directory, caRoot: CA_ROOT, nameServers: [dns.server] },
    // `covey cluster init` stores this setting.
    ...(node === FRONT && { publicAddresses: [PUBLIC_ADDRESS] }),
  }));
  cleanup.defer(async () => {
    await covey(FRONT, 'cluster', 'dns', 'remove', dns.zone); // It need not be set.
    await must(FRONT, 'covey', 'node', 'uncordon', FRONT);
  });
  await waitUntilAllReachable();
});
afterAll(() => cleanup.disposeAsync());
const project = useProject(APP);
// The app can only be removed while all nodes are up.
afterAll(async () => {
  await vpn.setInterrupted(false);
  for (const node of HOME)
    if ((await containerStatus(names.machine(node))) !== 'running') await vpn.powerOn(node);
  await waitUntilAllReachable();
});
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const script =
    'covey status; covey cluster dns show; covey domain certificates; docker logs --tail 25 covey-peer 2>&1';
  for (const node of NODES) console.log(node, (await runOn(node, ['sh', '-c', script])).stdout);
});

it('connects the nodes only through the tunnel, and clients only to the public server', async () => {
  const connect = (node: string, url: string, ...options: string[]) =>
    runOn(node, ['curl', '-sm', '2', '-o', '/dev/null', '-w', '%{time_connect}', ...options, url]);
  const front = await lab.address(FRONT);
  for (const node of HOME) {
    expect(await must(node, 'ip', 'route', 'get', front)).toContain('dev vpn0');
    expect(await must(node, 'cat', '/sys/class/net/vpn0/mtu')).toBe(`${VPN_MTU}\n`);
    const { stdout: seconds } = await connect(node, `http://${front}/`);
    expect(Number(seconds) * 1_000).toBeGreaterThanOrEqual(VPN_ROUND_TRIP_MS);
    expect((await connect(node, `http://${front}/`, '--interface', 'eth0')).exitCode).not.toBe(0);
    await expect(requestSite({ via: internetAddressOf(node), host: HOST, within: 1_000 })).rejects.toThrow();
  }
  expect((await requestSite({ via: PUBLIC_ADDRESS, host: HOST })).status).toBe(503);
  expect(await must(FRONT, 'covey', 'node', 'doctor', '--all')).toContain('All is well.');
});

it('publishes only the public server in DNS', async () => {
  await project.write({ 'compose.yaml': COMPOSE_FILE, release: 'one\n' }, NOTES_TEMPLATE);
  await project.covey('node', 'cordon', FRONT);
  const zone = ['--provider', 'rfc2136', '--server', dns.server, '--name', HOST, '--ttl', `${TTL_SECONDS}`];
  const { exitCode, stdout, stderr } = await runOn(
    FRONT,
    ['covey', 'cluster', 'dns', 'set', dns.zone, ...zone],
    {
      input: dns.credentialsText,
    },
  );
  expect(exitCode, stderr).toBe(0);
  expect(await dns.query(HOST)).toEqual([PUBLIC_ADDRESS]);
  expect(stdout + stderr).not.toContain('warning');
});

it('places an app and its replica at home, and gives it the address of the client', async () => {
  await project.covey('up', '--domain', HOST, '--yes');
  ({ master, slave } = (await records()).get(APP) as { master: string; slave: string });
  expect([master, slave].sort()).toEqual(HOME);
  const { body } = await eventually(
    () => visit('/peer', { headers: { 'x-forwarded-for': '192.0.2.1' } }),
    ({ status }) => status === 200,
  );
  expect(body).toContain(`x-forwarded-for: ${CLIENT_ADDRESS}\n`);
  expect(body).toContain(`x-real-ip: ${CLIENT_ADDRESS}\n`);
  await expectNothingOnFront();
});

it('obtains a certificate for a host with a VPN address, and admits only the VPN', async () => {
  const address = await lab.address(slave);
  await dns.update(`update add ${PRIVATE_HOST}. 5 A ${address}`);
  const protection = ['--protect', PRIVATE_HOST, '--protect-from', `${await ensureNetwork()}.0/24`];
  await project.covey('domain', 'add', APP, PRIVATE_HOST, ...protection, '--yes');
  await expect.poll(() => visitPrivately(slave), POLL).toMatchObject({ status: 200 });
  await expect
    .poll(
      async () =>
        JSON.parse((await covey(FRONT, 'domain', 'certificates', APP, '--json')).stdout).certificates,
      POLL,
    )
    .toMatchObject([
      { host: HOST, state: 'valid', dnsChallenge: false },
      { host: PRIVATE_HOST, state: 'valid', dnsChallenge: true },
    ]);
  expect(await dns.query(PRIVATE_HOST)).toEqual([address]);
  expect((await visit('/release', { host: PRIVATE_HOST })).status).toBe(403);
  await expect
    .poll(async () => (await statusOn(FRONT)).details.map(({ reason }) => reason), POLL)
    .toEqual(['node-cordoned']);
  // The failover must find the certificates on the slave.
  const find = ['docker', 'exec', 'covey-caddy', 'find', '/data/caddy', '-name', `*${HOST}.key`];
  await expect.poll(async () => (await must(slave, ...find)).trim().split('\n'), POLL).toHaveLength(2);
});

// Both containers use the larger MTU, so each side depends on its host's ICMP messages.
it("carries a container's own upload and download through the smaller MTU", async () => {
  const server = ['perl', '-e', await readFile(join(root, NOTES_TEMPLATE, 'server.pl'), 'utf8')];
  const options = ['--name', ECHO_CONTAINER, '--publish', `${PORT}:8000`, '--tmpfs', '/data'];
  await must(FRONT, 'docker', 'run', '--detach', ...options, images.trixie, ...server);
  onTestFinished(async () => void (await must(FRONT, 'docker', 'rm', '--force', ECHO_CONTAINER)));
  const via = await lab.address(FRONT);
  await expect.poll(() => requestSite({ via, port: PORT, host: HOST }), POLL).toMatchObject({ status: 404 });
  const script = `exec 3<> /dev/tcp/${via}/${PORT}
head -c 1500000 /dev/urandom | base64 -w0 > /tmp/sent
{ printf 'POST /notes HTTP/1.1\\r\\nContent-Length: 2000000\\r\\n\\r\\n'; cat /tmp/sent; } >&3
tail -n 1 <&3 | tr -d '\\n' | cmp - /tmp/sent
cat /sys/class/net/eth0/mtu`;
  const container = await containerOn(master);
  const mtu = await must(master, 'docker', 'exec', container, 'timeout', '30', 'bash', '-ec', script);
  expect(Number(mtu)).toBeGreaterThan(VPN_MTU);
});

it('delivers a large upload and a large download intact', async () => {
  const before = (await visit('/notes')).body;
  const text = randomBytes(LARGE_BYTES / 2).toString('hex');
  const startedAt = performance.now();
  expect((await visit('/notes', { body: Buffer.from(text) })).status).toBe(201);
  notesDigest = digestOf(`${before}${text}\n`);
  expect(await readNotesDigest()).toBe(notesDigest);
  console.log(`one upload and two downloads took ${Math.round(performance.now() - startedAt)} ms`);
});

it('fails no request in a move between the servers at home', async () => {
  await expectNoFailedRequest(() => project.covey('move', APP, '--to', slave));
  [master, slave] = [slave, master];
  expect(await placement()).toMatchObject({ master, slave });
  expect(await readNotesDigest()).toBe(notesDigest);
});

it('moves nothing to the public server in a drain', async () => {
  const { all } = await project.attempt('node', 'drain', master, '--replicas', '--plan');
  expect(all).toContain(`${FRONT} is cordoned`);
});

it('stops no app at home while the tunnel is down', async () => {
  await waitForFailover(APP, 'automatic');
  const container = await containerOn(master);
  await vpn.setInterrupted(true);
  for (const endsAt = Date.now() + OUTAGE_MS; Date.now() < endsAt;) {
    for (const node of HOME)
      expect(
        (await requestVia(node, { host: HOST, path: '/release', ca: ca.root, within: 5_000 })).body,
      ).toBe('one\n');
    await pause(500); // The interval between requests.
  }
  expect(await containerOn(master)).toBe(container);
  expect(await must(master, 'covey', 'app', 'history', APP)).not.toContain('lease expired');
  expect(await dns.query(HOST)).toEqual([PUBLIC_ADDRESS]);
});

it('publishes no home address if the peers at home restart without the tunnel', async () => {
  await Promise.all(HOME.map((node) => must(node, 'docker', 'restart', 'covey-peer')));
  await Promise.all(HOME.map(waitForPeer));
  // This exits with 1, because no serving node has a public address.
  const zone = async () => JSON.parse((await covey(master, 'cluster', 'dns', 'show', '--json')).stdout);
  await eventually(
    zone,
    ({ nodes }) => nodes.filter(({ health }: { health: string }) => health === 'serving').length === 2,
  );
  // This waits until a writer at home has compared the records with the serving nodes.
  const { stdout, stderr } = await covey(
    master,
    'cluster',
    'dns',
    'set',
    dns.zone,
    '--ttl',
    `${TTL_SECONDS + 1}`,
  );
  expect(stdout + stderr).toContain('so they are left unchanged');
  expect(await dns.query(HOST)).toEqual([PUBLIC_ADDRESS]);
});

it('serves clients again when the tunnel returns', async () => {
  await vpn.setInterrupted(false);
  const since = Date.now();
  await expect.poll(() => visit('/release', { within: 2_000 }), POLL).toMatchObject({ status: 200 });
  console.log(`served ${Date.now() - since} ms after the tunnel returned`);
  await waitUntilAllReachable();
  expect(await placement()).toMatchObject({ master, slave });
});

it('fails over to the other server at home, and creates no replica on the public server', async () => {
  await waitForFailover(APP, 'automatic');
  await lab.kill(master);
  const since = Date.now();
  await expect.poll(() => visit('/release', { within: 1_000 }), POLL).toMatchObject({ status: 200 });
  console.log(`served ${Date.now() - since} ms after the power cut`);
  expect(await readNotesDigest()).toBe(notesDigest);
  expect([(await visitPrivately(slave)).status, await ca.issued()]).toEqual([200, 2]);
  await expect
    .poll(
      async () => (await statusOn(slave)).details.find(({ reason }) => reason === 'slave-lost')?.message,
      POLL,
    )
    .toContain(`${FRONT} is cordoned`);
  expect(await placement()).toMatchObject({ master: slave });
  await expectNothingOnFront();
  expect(await dns.query(HOST)).toEqual([PUBLIC_ADDRESS]);
});

it('rebuilds the replica at home when the server returns', async () => {
  await vpn.powerOn(master);
  await expect.poll(placement, { ...POLL, timeout: 150_000 }).toMatchObject({ master: slave, slave: master });
  await waitForFailover(APP, 'automatic');
  await expectNothingOnFront();
  expect(await dns.query(HOST)).toEqual([PUBLIC_ADDRESS]);
});
