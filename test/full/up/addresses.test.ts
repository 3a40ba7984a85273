// The tests run in order, on one app. The machine that runs them is in the list `office`, and not in ELSEWHERE.
import { once } from 'node:events';
import { connect } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import {
  covey as coveyOn,
  eventually,
  must,
  NODES,
  record,
  requestVia,
  rootCertificate,
  runOn,
} from '../../e2e/support.ts';
import { fetchPage, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { sendTcp } from '../../integration/proxy/direct-client.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'fenced';
const [OFFICE_HOST, OTHER_HOST] = ['office.fenced.lab', 'other.fenced.lab'];
const [OFFICE_PORT, OTHER_PORT, PUBLIC_PORT] = [7101, 7102, 7103];
const ELSEWHERE = '192.0.2.0/24';
const GET = 'GET /release HTTP/1.0\r\n\r\n';
const WAIT = { timeout: 60_000, interval: 500 };

afterAll(() => coveyOn('node3', 'cluster', 'config', 'remove', 'addresses.office'));
const { covey, attempt, write } = useProject(APP);

let ownAddress: string;
let ca: string;

const compose = (officePort = `${OFFICE_PORT}`) => `services:
  web:
    build: .
    restart: unless-stopped
    volumes: ["data:/data"]
  office:
    build: .
    restart: unless-stopped
    ports: ["${officePort}:8000"]
  other:
    build: .
    restart: unless-stopped
    ports: ["${OTHER_PORT}:8000"]
  public:
    build: .
    restart: unless-stopped
    ports: ["${PUBLIC_PORT}:8000"]
volumes:
  data:
`;

async function accessVia(node: string) {
  const address = await lab.address(node);
  const headers = { 'x-forwarded-for': '192.0.2.7', 'x-real-ip': '192.0.2.7' };
  const statusOf = (host: string) =>
    requestVia(node, { host, path: '/release', ca, headers }).then(({ status }) => status, String);
  const isOpen = async (port: number) => (await sendTcp(address, port, GET)).includes('200 OK');
  return {
    node,
    sites: await Promise.all([OFFICE_HOST, OTHER_HOST].map(statusOf)),
    ports: await Promise.all([OFFICE_PORT, OTHER_PORT].map(isOpen)),
  };
}

/** Waits until the right client is admitted through each node. The wrong client must never be. */
async function expectOnlyOffice(nodes: readonly string[] = NODES): Promise<void> {
  const seen: Awaited<ReturnType<typeof accessVia>>[] = [];
  for (const node of nodes) {
    const poll = async () => seen[seen.push(await accessVia(node)) - 1];
    await expect.poll(poll, WAIT).toEqual({ node, sites: [200, 403], ports: [true, false] });
  }
  expect(seen.filter(({ sites, ports }) => sites[1] === 200 || ports[1])).toEqual([]);
}

/** Requests the wrong site and port through all nodes during `work`, and returns how often one admitted it. */
async function countLeaksDuring(work: () => Promise<unknown>): Promise<number> {
  const addresses = await Promise.all(NODES.map(lab.address));
  let [isDone, leaks] = [false, 0];
  const clients = NODES.map(async (node, index) => {
    while (!isDone) {
      const page = await requestVia(node, { host: OTHER_HOST, path: '/release', ca }).catch(() => undefined);
      const reply = await sendTcp(addresses[index] ?? '', OTHER_PORT, GET);
      if (page?.status === 200 || reply !== '') leaks += 1;
      await new Promise((resolve) => setTimeout(resolve, 100)); // Limits the load on the lab.
    }
  });
  await work().finally(() => {
    isDone = true;
  });
  await Promise.all(clients);
  return leaks;
}

beforeAll(async () => {
  await write({ 'compose.yaml': compose() }, NOTES_TEMPLATE);
  const socket = connect({ host: await lab.address('node1'), port: 80 });
  await once(socket, 'connect');
  ownAddress = String(socket.localAddress);
  socket.destroy();
  ca = await rootCertificate('node1');
});

it('rejects the wrong client from the first request of a new app', async () => {
  const domains = [OFFICE_HOST, OTHER_HOST].flatMap((host) => ['--domain', `${host}=web:8000`]);
  const protect = ['--protect', '*', '--protect', `${OTHER_PORT}`, '--protect-from', ELSEWHERE];
  const publish = [OFFICE_PORT, PUBLIC_PORT].flatMap((port) => ['--publish', `${port}`]);
  const up = async () => {
    const output = await covey('up', ...ON_NODES, '--no-failover', ...domains, ...protect, ...publish);
    expect(output).toMatch(new RegExp(` ${OTHER_PORT} +port .* only ${ELSEWHERE}`));
  };
  expect(await countLeaksDuring(up)).toBe(0);
  await expect
    .poll(() => accessVia('node3'), WAIT)
    .toMatchObject({ sites: [403, 403], ports: [true, false] });
});

it('admits the clients of an address list through every node', async () => {
  expect((await attempt('domain', 'protect', APP, '--from', 'office')).all).toContain(
    'no address list office',
  );
  await covey('cluster', 'config', 'set', 'addresses.office', `${ownAddress},2001:db8::/32`);
  await covey('domain', 'protect', APP, OFFICE_HOST, '--from', 'office', '--exception');
  await covey('domain', 'protect', APP, `${OFFICE_PORT}`, '--from', 'office');
  await expectOnlyOffice();
  expect(await covey('domain', 'list', APP)).toMatch(new RegExp(`^${OFFICE_PORT} +port .* only office`, 'm'));
});

it("rejects a container on another node, although it connects with that node's address", async () => {
  const master = await lab.address('node1');
  const request = async (port: number) => {
    const script = `exec 3<>/dev/tcp/${master}/${port}; printf 'GET /release HTTP/1.0\\r\\n\\r\\n' >&3; cat <&3`;
    return (await runOn('node3', ['docker', 'run', '--rm', 'debian:trixie-slim', 'bash', '-c', script]))
      .stdout;
  };
  expect(await request(PUBLIC_PORT)).toContain('200 OK');
  // A new cluster accepts unencrypted connections from its nodes for a minute.
  await expect.poll(() => request(OFFICE_PORT), { ...WAIT, timeout: 90_000 }).toBe('');
});

it('applies a change of the list at once, and refuses to remove it', async () => {
  await covey('cluster', 'config', 'set', 'addresses.office', '198.51.100.7');
  expect(await accessVia('node2')).toMatchObject({ sites: [403, 403], ports: [false, false] });
  expect((await attempt('cluster', 'config', 'remove', 'addresses.office')).all).toContain(
    `in use by ${APP}`,
  );
  await covey('cluster', 'config', 'set', 'addresses.office', ownAddress);
  await expectOnlyOffice();
});

it('refuses a release in which Docker publishes a protected port', async () => {
  await write({ 'compose.yaml': compose(`${await lab.address('node1')}:${OFFICE_PORT}`) });
  onTestFinished(() => write({ 'compose.yaml': compose() }));
  expect((await attempt('up', '--yes')).all).toContain(`without the allowlist of port ${OFFICE_PORT}`);
});

it('protects a domain that is added later, and retains all rules in a rollback', async () => {
  const host = 'new.fenced.lab';
  await covey(
    'domain',
    'add',
    APP,
    `${host}=web:8000`,
    '--protect',
    host,
    '--protect-from',
    'office',
    '--yes',
  );
  await covey('domain', 'protect', APP, host, '--keep-login', '--exception');
  expect(await fetchPage('node3', host, '/release')).toBe('one\n');
  await covey('rollback', APP, '--code-only', '--yes');
  expect((await record(APP))?.domains).not.toContain(host);
  await expectOnlyOffice();
});

it("decides on the address while the master's peer is stopped, and after its restart", async () => {
  await must('node1', 'docker', 'stop', 'covey-peer');
  try {
    await expectOnlyOffice();
  } finally {
    await must('node1', 'docker', 'start', 'covey-peer');
    await waitForPeer('node1');
  }
  await expectOnlyOffice(['node1']);
});

it('rejects the wrong client during and after a move', async () => {
  expect(await countLeaksDuring(() => covey('move', APP, '--to', 'node2', '--yes', '--wait'))).toBe(0);
  expect(await record(APP)).toMatchObject({ master: 'node2', slave: 'node1' });
  await expectOnlyOffice();
});

it('rejects the wrong client after a failover, also through the old master', async () => {
  await lab.kill('node2');
  try {
    await eventually(
      () => covey('node', 'list'),
      (output) => /^node2 .*failed/m.test(output),
      120_000,
      1_000,
    );
    await covey('move', APP, '--to', 'node1', '--from-replica', '--yes', '--wait');
    await expectOnlyOffice(['node1', 'node3']);
  } finally {
    await lab.start('node2');
    await waitForPeer('node2');
  }
  await expectOnlyOffice(['node2']);
});

it('retains the rules in a rename and in a restore from a backup, and keeps a copy private', async () => {
  const backups = '/var/lib/buttervolume/fenced-backups';
  onTestFinished(async () => {
    for (const app of ['walled', 'fencedcopy']) await removeApp(app);
    await must('node1', 'consul', 'kv', 'delete', 'covey/backup-store');
    for (const node of NODES) await must(node, 'rm', '-rf', backups);
  }, 120_000);
  const renameTwice = async () => {
    await covey('app', 'rename', APP, 'walled', '--wait');
    await expectOnlyOffice();
    await covey('app', 'rename', 'walled', APP, '--wait');
  };
  expect(await countLeaksDuring(renameTwice)).toBe(0);

  // The slave uploads the backup, and only that node has the directory.
  const slave = String(await eventually(async () => (await record(APP))?.slave, Boolean, 120_000));
  await must(slave, 'mkdir', backups);
  const setStore = ['covey', 'backup', 'store', backups, '--between', '01:00-01:01', '--zone', 'UTC'];
  const { exitCode, stderr } = await runOn(slave, setStore, {
    input: 'RESTIC_PASSWORD=correct horse battery',
  });
  expect(exitCode, stderr).toBe(0);
  await must(slave, 'covey', 'backup', 'create', APP);
  await removeApp(APP);
  const restore = (...args: string[]) => must(slave, 'covey', 'backup', 'restore', ...args, '--yes');
  // The original's hosts and ports are free, so the copy may get them.
  expect(await countLeaksDuring(() => restore('fencedcopy', '--from', APP, '--online'))).toBe(0);
  await removeApp('fencedcopy');
  expect(await countLeaksDuring(() => restore(APP))).toBe(0);
  await expectOnlyOffice();
});

it('asks other clients for the password, and keeps the ports protected when the sites become public', async () => {
  const output = await covey(
    'domain',
    'protect',
    APP,
    OTHER_HOST,
    '--from',
    ELSEWHERE,
    '--password',
    '--exception',
    '--wait',
  );
  const authorization = `Basic ${btoa(`covey-login:${/Password: +(\w+)/.exec(output)?.[1]}`)}`;
  const request = { host: OTHER_HOST, path: '/release', ca };
  expect((await requestVia('node3', request)).status).toBe(401);
  expect((await requestVia('node3', { ...request, headers: { authorization } })).status).toBe(200);
  expect(await covey('domain', 'unprotect', APP)).toContain(`Still protected: port ${OFFICE_PORT}`);
  expect(await accessVia('node3')).toMatchObject({ sites: [200, 200], ports: [true, false] });
  await covey('domain', 'unprotect', APP, `${OTHER_PORT}`);
  await expect.poll(() => accessVia('node3'), WAIT).toMatchObject({ ports: [true, true] });
});
