// The tests run in order, on one app. The machine that runs them is a client outside the cluster.
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { must, NODES, record, runOn } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'callers';
const HOST = 'callers.up.lab';
const PORTS = { plain: 7111, internal: 7112, host: 7113 };
const SUBSTITUTE = '192.88.99.99';
const ELSEWHERE = '192.0.2.0/24';
const WAIT = { timeout: 60_000, interval: 500 };

/** Responds with the client's address. The path `/stream` never finishes. */
const SERVER = String.raw`use IO::Socket::INET;
$SIG{CHLD} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => $ARGV[0], Listen => 64, ReuseAddr => 1) or die $!;
while (1) {
  my $client = $server->accept or next;
  next if fork;
  my $request = <$client>;
  while (<$client>) { last if /^\r?$/ }
  print $client "HTTP/1.0 200 OK\r\nContent-Type: text/event-stream\r\n\r\nclient=", $client->peerhost, "\n";
  print $client "data\n" and sleep 1 while $request =~ /stream/;
  exit;
}
`;
const service = (port: number, keys: string) =>
  `{ build: ., restart: unless-stopped, init: true, command: [perl, /server.pl, "${port}"], ${keys} }`;
const COMPOSE = `services:
  plain: ${service(8000, `ports: ["${PORTS.plain}:8000"], volumes: ["data:/data"]`)}
  internal: ${service(8000, `ports: ["${PORTS.internal}:8000"], networks: [back]`)}
  home: ${service(PORTS.host, 'network_mode: host')}
networks:
  back: { internal: true }
volumes:
  data:
`;
const { covey, write } = useProject(APP);

let ownAddress: string;

/** Returns the address that the server has seen, or `closed`. */
async function addressSeenVia(node: string, port: number): Promise<string> {
  const socket = connect({ host: await lab.address(node), port, signal: AbortSignal.timeout(3_000) });
  socket.write('GET / HTTP/1.0\r\n\r\n');
  const text = await socket.toArray().then((chunks) => chunks.join(''), String);
  return /client=(\S+)/.exec(text)?.[1] ?? 'closed';
}

/** Like `addressSeenVia`, for a program that `prefix` starts on the node. */
async function addressSeenFrom(node: string, prefix: string[], host: string, port: number): Promise<string> {
  const script = `exec 3<>/dev/tcp/${host}/${port} && printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3 && cat <&3`;
  const { stdout } = await runOn(node, [...prefix, 'timeout', '3', 'bash', '-c', script]);
  return /client=(\S+)/.exec(stdout)?.[1] ?? 'closed';
}
const IN_NEIGHBOR = ['docker', 'run', '--rm', 'debian:trixie-slim'];

async function expectOwnAddressEverywhere(): Promise<void> {
  const seen = new Set<string>();
  for (const node of NODES)
    for (const port of [PORTS.plain, PORTS.internal]) {
      const poll = async () => {
        const address = await addressSeenVia(node, port);
        seen.add(address);
        return address;
      };
      await expect.poll(poll, { ...WAIT, message: `${node}:${port}` }).not.toBe('closed');
    }
  expect(seen.difference(new Set(['closed']))).toEqual(new Set([ownAddress]));
}

/** Runs `work`, and expects that no connection from this machine reaches the port on the host network meanwhile. */
async function expectHostPortClosedDuring(node: string, work: () => Promise<unknown>): Promise<void> {
  const host = await lab.address(node);
  let count = 0;
  const timer = setInterval(() => {
    const socket = connect({ host, port: PORTS.host, signal: AbortSignal.timeout(500) }, () => count++);
    socket.on('error', () => undefined); // This is the expected result.
  }, 50);
  await work().finally(() => clearInterval(timer));
  expect({ count, now: await addressSeenVia(node, PORTS.host) }).toEqual({ count: 0, now: 'closed' });
}

const expectSiteServed = () =>
  expect.poll(() => fetchPage('node3', HOST, '/').catch(String), WAIT).toContain('client=');

async function openStream(socket: Socket): Promise<Socket> {
  onTestFinished(() => void socket.destroy());
  socket.on('error', () => undefined); // The tests observe that it is closed.
  socket.write(`GET /stream HTTP/1.1\r\nHost: ${HOST}\r\nAccept: text/event-stream\r\n\r\n`);
  expect(String(await once(socket, 'data'))).toContain('200 OK');
  return socket.resume();
}

beforeAll(async () => {
  const socket = connect(7700, await lab.address('node1'));
  await once(socket, 'connect');
  ownAddress = socket.localAddress ?? '';
  socket.destroy();
  const Dockerfile = 'FROM debian:trixie-slim\nCOPY server.pl /\n';
  await write({ 'compose.yaml': COMPOSE, Dockerfile, 'server.pl': SERVER });
});

it('the port of a protected site on the host network is closed from the first deploy on', async () => {
  const flags = ['--domain', `${HOST}=home:${PORTS.host}`, '--protect', '*', '--protect-from', ownAddress];
  const published = [PORTS.plain, PORTS.internal].flatMap((port) => ['--publish', `${port}`]);
  await expectHostPortClosedDuring('node1', () => covey('up', ...flags, ...published, ...ON_NODES));
  await expectSiteServed();
  const host = await lab.address('node1');
  expect(await addressSeenFrom('node1', IN_NEIGHBOR, host, PORTS.host)).toBe('closed');
  expect(await addressSeenFrom('node1', ['docker', 'exec', `${APP}-plain-1`], host, PORTS.host)).not.toBe(
    'closed',
  );
});

it("a published port sees the client's address through every node", expectOwnAddressEverywhere);

it.each(['node1', 'node3'])(
  'a published port sees programs and containers on %s as the substitute',
  async (node) => {
    const host = await lab.address(node);
    expect([
      await addressSeenFrom(node, [], '127.0.0.1', PORTS.plain),
      await addressSeenFrom(node, [], host, PORTS.plain),
      await addressSeenFrom(node, IN_NEIGHBOR, host, PORTS.plain),
    ]).toEqual([SUBSTITUTE, SUBSTITUTE, SUBSTITUTE]);
  },
);

it('both hold after a move', async () => {
  await expectHostPortClosedDuring('node2', () => covey('move', APP, '--to', 'node2', '--replica', 'node1'));
  await expectSiteServed();
  await expectOwnAddressEverywhere();
});

it('both hold after a restart of the proxies and the peer', async () => {
  await expectHostPortClosedDuring('node2', async () => {
    await must('node2', 'docker', 'restart', 'covey-haproxy', 'covey-caddy', 'covey-peer');
    await waitForPeer('node2');
    await expectSiteServed();
  });
  await expectOwnAddressEverywhere();
});

it("both are restored after the node's rules were deleted", async () => {
  await must(
    'node2',
    'sh',
    '-c',
    'iptables -t mangle -F && while ip rule del fwmark 0x10000000/0x10000000; do :; done',
  );
  await expectOwnAddressEverywhere();
  await expect.poll(() => addressSeenVia('node2', PORTS.host), WAIT).toBe('closed');
});

it('a block closes the ports through every node, also after a restore, a rename and a restart of HAProxy', async () => {
  const seenEverywhere = () => Promise.all(NODES.map((node) => addressSeenVia(node, PORTS.plain)));
  async function expectOnlyThisMachineBlocked(): Promise<void> {
    for (const node of NODES) {
      const seenFromNode = async () => addressSeenFrom(node, [], await lab.address(node), PORTS.plain);
      await expect.poll(seenFromNode, WAIT).toBe(SUBSTITUTE);
    }
    await expect.poll(seenEverywhere, WAIT).toEqual(['closed', 'closed', 'closed']);
  }
  await covey('snapshot', 'create', APP, '--wait');
  await covey('app', 'block', APP, ownAddress);
  await expectOnlyThisMachineBlocked();
  await covey('snapshot', 'restore', APP, '--yes', '--wait');
  await covey('app', 'rename', APP, 'renamed-callers', '--yes', '--wait');
  try {
    await must('node3', 'docker', 'restart', 'covey-haproxy');
    await expectOnlyThisMachineBlocked();
  } finally {
    await covey('app', 'rename', 'renamed-callers', APP, '--yes', '--wait');
  }
  await covey('app', 'block', APP, ownAddress, '--remove');
  await expectOwnAddressEverywhere();
});

it('a narrower rule closes open connections, and a wider one closes none', async () => {
  const host = await lab.address('node3');
  const toPort = await openStream(connect(PORTS.plain, host));
  const toOtherPort = await openStream(connect(PORTS.internal, host));
  const toSite = await openStream(
    connectTls({ host, port: 443, servername: HOST, rejectUnauthorized: false }),
  );
  const closed = () => [toPort, toOtherPort, toSite].map((socket) => socket.closed);
  await covey('domain', 'protect', APP, '--from', ownAddress, '--from', ELSEWHERE);
  await covey('domain', 'protect', APP, `${PORTS.internal}`, '--from', ownAddress);
  await covey('domain', 'protect', APP, `${PORTS.plain}`, '--from', ELSEWHERE);
  await expect.poll(closed, WAIT).toEqual([true, false, false]);
  expect(await addressSeenFrom('node2', [], await lab.address('node2'), PORTS.plain)).toBe('closed');
  await covey('domain', 'protect', APP, '--from', ELSEWHERE);
  await expect.poll(closed, WAIT).toEqual([true, false, true]);
});

it('both hold after a power cut of the master', async () => {
  await covey('domain', 'protect', APP, '--from', ownAddress);
  await covey('domain', 'unprotect', APP, `${PORTS.plain}`);
  await lab.kill('node2');
  await lab.start('node2');
  await waitForPeer('node2');
  await expectSiteServed();
  await expectOwnAddressEverywhere();
  for (const node of NODES) expect(await addressSeenVia(node, PORTS.host)).toBe('closed');
});

it('the port on the host network stays closed without its domain', async () => {
  const master = String((await record(APP))?.master);
  await expectHostPortClosedDuring(master, () => covey('domain', 'remove', APP, HOST, '--yes'));
  await must(master, 'docker', 'restart', 'covey-peer');
  await waitForPeer(master);
  expect(await addressSeenFrom(master, [], '127.0.0.1', PORTS.host)).toBe('127.0.0.1');
  expect(await addressSeenVia(master, PORTS.host)).toBe('closed');
});
