import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:tls';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { ensureNetwork } from '../../lab/containers.ts';
import { type DnsServer, startDnsServer } from '../../lab/dns-server.ts';
import { ensureImages } from '../../lab/host/images.ts';
import * as lab from '../../lab/lab.ts';
import { images, names } from '../../lab/settings.ts';
import { sleep } from '../../src/lib/sleep.ts';
import { changePeerSettings, restorePeerSettings, waitForPeer } from '../e2e/peer-settings.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from '../e2e/support.ts';
import { type AcmeCa, startPebble } from '../integration/proxy/acme-ca.ts';

/** Unique, so that no certificates from earlier runs exist for it. */
const DOMAIN = `w${Date.now().toString(36)}.apps.covey.test`;
const CA_ROOT = '/etc/covey/acme/pebble.pem';

/** The lab uses the internal CA for sites without a `tls` directive. */
const siteFile = (host: string) =>
  composeFile(host).replace(/ +reverse_proxy/, '            tls ops@covey.test\n$&');

const cleanup = new AsyncDisposableStack();
let dns: DnsServer;
let ca: AcmeCa;
let app: PublishedApp;
let serial: string;

beforeAll(async () => {
  await ensureImages(() => undefined, undefined, images.pebble);
  dns = await startDnsServer();
  cleanup.defer(dns.remove);
  ca = await startPebble({
    network: names.network,
    address: `${await ensureNetwork()}.6`,
    dnsServer: dns.server,
  });
  cleanup.defer(ca.dispose);
  const root = await readFile(ca.serverRoot, 'utf8');
  for (const node of NODES) {
    cleanup.defer(async () => void (await must(node, 'rm', '-f', CA_ROOT)));
    await must(node, 'sh', '-c', 'echo "$2" > "$1"', 'sh', CA_ROOT, root);
  }
  cleanup.defer(restorePeerSettings);
  await changePeerSettings(() => ({
    acme: { ca: ca.directory, caRoot: CA_ROOT, nameServers: [dns.server] },
  }));
  await dns.update(`update add *.apps.covey.test. 5 A ${await lab.address('node1')}`);
  app = await publish('wildcard-certificates', { compose: siteFile(`*.${DOMAIN}`) });
  cleanup.defer(() => dropSnapshots(app));
  cleanup.defer(() => destroy(app.http));
  await deploy('node1', app.http, '--master', 'node1', '--replica', 'node2');
});
afterAll(() => cleanup.disposeAsync());
beforeEach(({ onTestFailed }) =>
  onTestFailed(async () => {
    for (const node of NODES) {
      const { stdout, stderr } = await runOn(node, ['docker', 'logs', '--tail', '15', 'covey-peer']);
      process.stderr.write(`${node}:\n${stdout}${stderr}\n`);
    }
  }),
);

/** Returns the certificate of a host under the wildcard, as a client that trusts only the CA. */
async function presented(label: string) {
  const socket = connect({
    host: await lab.address('node2'),
    port: 443,
    servername: `${label}.${DOMAIN}`,
    ca: ca.root,
  });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(20_000) });
    const { subjectaltname, serialNumber } = socket.getPeerCertificate();
    return { names: subjectaltname, serial: serialNumber };
  } finally {
    socket.destroy();
  }
}

const waitForState = (state: string) =>
  eventually(
    () => covey('node2', 'domain', 'certificates', app.name),
    ({ stdout }) => stdout.includes(`  ${state}  `),
    45_000,
    1_000,
  );

/** Runs `work` while a client requests a host, and returns the distinct statuses and errors. */
async function resultsDuring(label: string, work: () => Promise<unknown>): Promise<unknown[]> {
  const results = new Set<unknown>();
  let isDone = false;
  const client = async () => {
    const request = { host: `${label}.${DOMAIN}`, path: '/release', ca: ca.root };
    while (!isDone) {
      results.add(await requestVia('node2', request).then(({ status }) => status, String));
      await sleep(50); // limits the request rate
    }
  };
  await Promise.all([
    client(),
    work().finally(() => {
      isDone = true;
    }),
  ]);
  return [...results];
}

it('without a DNS zone, each host gets its own certificate', async () => {
  await eventually(
    () => presented('early'),
    (found) => found.names === `DNS:early.${DOMAIN}`,
    30_000,
  );
  expect((await waitForState('on-demand')).exitCode).toBe(0);
});

it('a failed order appears in `covey domain certificates` and `covey status`', async () => {
  cleanup.defer(async () => void (await must('node1', 'covey', 'cluster', 'dns', 'remove', dns.zone)));
  const set = ['covey', 'cluster', 'dns', 'set', dns.zone, '--provider', 'rfc2136', '--server', dns.server];
  expect(await runOn('node2', set, { input: dns.credentialsText })).toMatchObject({ exitCode: 0 });
  expect(await waitForState('failed')).toMatchObject({
    exitCode: 1,
    stdout: expect.stringContaining('resolves only through *.apps.covey.test'),
  });
  expect((await covey('node3', 'status', '--json')).stdout).toContain('certificate-order-failed');
});

it('after the fix and a retry, new hosts get the wildcard certificate and no request fails', async () => {
  await dns.update(`update add *.${DOMAIN}. 5 A ${await lab.address('node1')}`);
  await must('node3', 'covey', 'domain', 'certificates', '--retry');
  expect(await resultsDuring('early', () => waitForState('valid'))).toEqual([200]);
  ({ serial } = await presented('a'));
  expect(await presented('b')).toEqual({ names: `DNS:*.${DOMAIN}`, serial });
  expect((await covey('node3', 'status', '--json')).stdout).not.toMatch(
    /"problems":\s*\[[^\]]*wildcard certificate/,
  );
  expect(await dns.query(`_acme-challenge.${DOMAIN}`, 'TXT')).toEqual([]);
});

it('a preview on another node uses the wildcard certificate without an order', async () => {
  const compose = siteFile(DOMAIN);
  const site = await publish('wildcard-site', { compose });
  const preview = await publish('wildcard-site', { compose, branch: 'cart', release: 'cart' });
  onTestFinished(async () => {
    for (const branch of ['cart', 'master']) await destroy(site.http, branch);
    await dropSnapshots(site);
  });
  await deploy('node1', site.http, '--master', 'node1');
  await must('node1', 'covey', 'app', 'preview', site.name, 'cart', '--master', 'node3', '--public');
  expect(await record(preview.name)).toMatchObject({ master: 'node3' });
  const request = { host: `cart.${DOMAIN}`, path: '/release', ca: ca.root };
  await eventually(
    () => requestVia('node2', request),
    ({ body }) => body.trim() === 'cart',
    45_000,
  );
  expect(await presented('cart')).toEqual({ names: `DNS:*.${DOMAIN}`, serial });
});

it('a move retains the certificate, and no request fails', async () => {
  const move = () => must('node2', 'covey', 'move', app.name, '--to', 'node3', '--replica', 'node2');
  expect(await resultsDuring('c', move)).toEqual([200]);
  expect((await presented('d')).serial).toBe(serial);
});

it('after a failover, the replica serves its copy without a new order', async () => {
  const find = ['docker', 'exec', 'covey-caddy', 'find', '/data/caddy', '-name', `wildcard_.${DOMAIN}.key`];
  await eventually(
    () => must('node2', ...find),
    (found) => found.trim() !== '',
    45_000,
    1_000,
  );
  cleanup.defer(async () => {
    await lab.start('node3');
    await waitForPeer('node3');
  });
  // The power cut must not damage the build cache, which later test files use.
  await must('node3', 'sync');
  await lab.kill('node3');
  await eventually(
    () => must('node2', 'consul', 'members'),
    (members) => /node3 .* failed/.test(members),
  );
  await eventually(
    () => deploy('node2', app.http, '--master', 'node2', '--from-replica', '--yes'),
    () => true,
    45_000,
    2_000,
  );
  expect((await presented('e')).serial).toBe(serial);
  await waitForState('valid');
  expect(await ca.issued()).toBe(2);
});
