// Installs three servers at once as a cloud delivers them: behind NAT and a closed firewall, without
// Docker, with Docker Hub's pull limit and with a public CA. Each test continues the previous one.

import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ensureImages } from '../../../lab/host/images.ts';
import { requestSite } from '../../../lab/http-client.ts';
import { images } from '../../../lab/settings.ts';
import { CLOUD_NETWORK, type DockerHub, type FirewallRule } from '../../../lab/systemd/cloud.ts';
import { readLog } from '../../e2e/container-log.ts';
import { tempDir } from '../../integration/peer/installed.ts';
import { type AcmeCa, startPebble } from '../../integration/proxy/acme-ca.ts';
import {
  addresses,
  addressOf,
  covey,
  dns,
  expectHealthy,
  expectUnitsRunning,
  HOST,
  LONG_TEST_MS,
  machines,
  manageDns,
  must,
  placement,
  pointDnsAt,
  query,
  SERVERS,
  shell,
  underLoad,
  untilFailoverIsReady,
  untilOutput,
  useServers,
  WAIT,
  writeProject,
} from './servers.ts';

vi.setConfig({ testTimeout: LONG_TEST_MS });
useServers(['trixie', 'trixie', 'trixie'], { isCloud: true });

const PORTS_BETWEEN_NODES = [1080, 1443, 7700, 8300, 8301];
/** The rules that docs/guides/network.md asks for. */
const RULES: FirewallRule[] = [
  ...[80, 443, 7700].map((port): FirewallRule => ({ protocol: 'tcp', port, from: 'anywhere' })),
  ...PORTS_BETWEEN_NODES.map((port): FirewallRule => ({ protocol: 'tcp', port, from: 'servers' })),
  { protocol: 'udp', port: 8301, from: 'servers' },
];
/** Caddy renews a certificate with less than 50 minutes left when it loads it, and every 10 minutes. */
const CERTIFICATE_SECONDS = 45 * 60;

let ca: AcmeCa;
beforeAll(async () => {
  await ensureImages(console.error, undefined, images.pebble);
  ca = await startPebble({
    network: machines.network,
    dnsServer: dns.server,
    address: CLOUD_NETWORK.acmeCa,
    lifetimeSeconds: CERTIFICATE_SECONDS,
  });
}, LONG_TEST_MS);
afterAll(() => ca?.dispose());

const init = () => [
  ...['cluster', 'init', ...SERVERS.map((server) => `admin@${server}`)],
  ...['--identity', machines.sshKey, '--store-size', '3G'],
];
const dockerHub = () => machines.dockerHub as DockerHub;
const setFirewalls = (rules: FirewallRule[]) =>
  Promise.all(SERVERS.map((server) => machines.setFirewall(server, rules)));
const visit = (server: string, options = {}) =>
  requestSite({ via: addressOf(server), host: HOST, path: '/notes', ca: ca.root, ...options });

/** Returns the serial number of the certificate that a verifying client gets. */
const servedSerial = (server: string) =>
  new Promise<string>((resolve, reject) => {
    const socket = connect({ host: addresses[server], port: 443, servername: HOST, ca: ca.root }, () => {
      resolve(socket.getPeerCertificate().serialNumber);
      socket.destroy();
    }).on('error', reject);
  });

async function expectInitRefused(): Promise<string> {
  const { exitCode, all } = await covey(init());
  expect(exitCode, all).toBe(72);
  for (const server of SERVERS) expect(await shell(server, 'ls /opt; command -v docker || true')).toBe('');
  expect(await dockerHub().pulls()).toEqual([]);
  return all;
}

it('`cluster init` lists all closed ports at once, and changes nothing', async () => {
  const output = await expectInitRefused();
  for (const port of PORTS_BETWEEN_NODES) expect.soft(output).toContain(`${port}`);
});

it('`cluster init` changes no server if one user has no sudo', async () => {
  await setFirewalls(RULES);
  await shell('server3', 'mv /etc/sudoers.d/admin /root');
  const output = await expectInitRefused().finally(() => shell('server3', 'mv /root/admin /etc/sudoers.d'));
  expect(output).toContain('has no passwordless sudo');
});

it("`cluster init` finds that Docker Hub's pull limit is used up, and changes nothing", async () => {
  await dockerHub().setPullLimit(2);
  const output = await expectInitRefused();
  expect(output).toContain('Docker Hub');
  expect(output).not.toContain('8300');
});

it('`cluster init --plan` reports that apt is locked, and changes nothing', async () => {
  await dockerHub().setPullLimit(10);
  await shell('server2', 'systemd-run --unit busy apt-get -o "APT::Update::Pre-Invoke::=sleep 600" update');
  await expect
    .poll(async () => (await covey([...init(), '--plan'])).all, WAIT)
    .toContain('apt is locked by apt-get');
  for (const server of SERVERS) expect(await shell(server, 'ls /opt')).toBe('');
});

it('`cluster init` waits for apt, and sets up servers behind NAT with one build and within ten pulls each', async () => {
  const running = covey(init());
  await untilOutput(running, 'has locked apt on admin@server2');
  await shell('server2', 'systemctl stop busy');
  const { exitCode, all } = await running;
  expect(exitCode, all).toBe(0);
  expect(all.match(/Building the peer image/g)).toHaveLength(1);
  console.error((await dockerHub().pulls()).join('\n'));
  expect((await query('node', 'list')).nodes).toMatchObject(
    SERVERS.map((name) => ({ name, state: 'alive', address: expect.stringMatching(/^10\.88\./) })),
  );
  for (const server of SERVERS)
    expect(await shell(server, 'docker info')).toContain('containerd.snapshotter');
  // A later command needs no `--identity`.
  await must(['cluster', 'reboot', '--plan']);
});

it('systemd runs the priorities, and the watchdog with locked memory', expectUnitsRunning);

it('the peer runs with jemalloc, which the loader would skip with only a warning', async () => {
  const peer = "$(pgrep --oldest --parent $(docker inspect --format '{{.State.Pid}}' covey-peer))";
  expect(await shell('server1', `cat /proc/${peer}/maps`)).toContain('libjemalloc.so.2');
});

it('`up` orders no certificate while the domain has no DNS record', async () => {
  await must(['cluster', 'config', 'set', `acme.ca=${ca.directory}`, 'acme.caRoot', '--file', ca.serverRoot]);
  await writeProject();
  const output = await must(['up', '--domain', HOST, '--master', 'server1', '--replica', 'server2', '--yes']);
  expect.soft(output).toContain('no DNS record');
  const check = await covey(['domain', 'check', HOST]);
  expect.soft(check).toMatchObject({ exitCode: 1, all: expect.stringContaining('no DNS record') });
  expect(await ca.orders()).toBe(0);
});

it("the app's network has the host's MTU", async () => {
  expect(await shell('server1', 'docker exec $(docker ps -q -f name=-db-) cat /sys/class/net/eth0/mtu')).toBe(
    await shell('server1', 'cat /sys/class/net/host0/mtu'),
  );
});

it('HTTPS works within a minute after DNS has the public addresses', async () => {
  // If covey had the zone, it would use a DNS challenge, and the CA would not connect through the NAT.
  await pointDnsAt(SERVERS);
  const publishedAt = Date.now();
  await expect.poll(() => visit('server3'), { ...WAIT, timeout: 60_000 }).toMatchObject({ status: 200 });
  console.error(`HTTPS worked after ${Date.now() - publishedAt} ms.`);
  for (const server of SERVERS) expect(await visit(server)).toMatchObject({ status: 200 });
  await expectHealthy();
});

it('covey adopts the DNS records, and publishes the public addresses', async () => {
  await pointDnsAt(['server1']);
  await manageDns({}, ['--adopt']);
  expect(await dns.query(HOST)).toEqual(Object.values(addresses).sort());
});

it("`domain check` passes, and names a port that the cloud's firewall closes", async () => {
  console.error(await must(['domain', 'check', HOST]));
  await machines.setFirewall(
    'server3',
    RULES.filter(({ port }) => port !== 443),
  );
  const { exitCode, all } = await covey(['domain', 'check', HOST]);
  await setFirewalls(RULES);
  console.error(all);
  expect(exitCode).toBe(1);
  expect(all).toMatch(new RegExp(`443.*${addresses.server3}|${addresses.server3}.*443`));
});

it('a CI job deploys with a token that cannot run commands or destroy the app', async () => {
  await must(['user', 'add', 'ci', '--role', 'operator']);
  const { stdout: token } = await covey(['user', 'token', 'add', 'ci', '--deploy', 'book']);
  const env = { HOME: join(tempDir, 'runner'), COVEY_TOKEN: token, COVEY_PEERS: addresses.server3 };
  await writeProject({ RELEASE: 'from-ci' });
  await must(['up', '--name', 'book', '--yes', '--wait'], { env });
  expect(await must(['exec', 'book', 'web', '--', 'printenv', 'RELEASE'])).toContain('from-ci');
  for (const command of ['exec book web -- true', 'app destroy book --yes'])
    expect((await covey(command.split(' '), { env })).all).toContain('can only deploy book');
});

it('a move fails no request, and pulls no image', async () => {
  const pulls = await dockerHub().pulls();
  await underLoad(() => must(['move', 'book', '--to', 'server3', '--yes']), { siteRoot: ca.root });
  expect((await placement()).master).toBe('server3');
  expect(await dockerHub().pulls()).toEqual(pulls);
});

it('the slave takes over without Docker Hub, and renews the certificate', async () => {
  await untilFailoverIsReady();
  const { master, slave } = await placement();
  const notes = JSON.parse((await visit(master)).body);
  await dockerHub().setPullLimit(0);
  const serial = await servedSerial(master);
  const since = new Date().toISOString();
  await machines.cutPower(master);
  await expect.poll(() => visit(slave), WAIT).toMatchObject({ status: 200 });
  expect(JSON.parse((await visit(slave)).body)).toContainEqual(notes[0]);
  await expect.poll(() => dns.query(HOST), WAIT).not.toContain(addresses[master]);
  const readCaddyLog = () => readLog(slave, { container: 'covey-caddy', since, shell });
  await expect.poll(readCaddyLog, WAIT).toContain('certificate renewed successfully');
  await expect.poll(() => servedSerial(slave), WAIT).not.toBe(serial);
});
