// An app with the defaults of `covey up` loses its master, which also holds the floating IP. The master
// is cut off instead of switched off, so it could go on writing. The tests run in order.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { requestSite } from '../../../lab/http-client.ts';
import * as lab from '../../../lab/lab.ts';
import { waitUntilAlive } from '../automatic-takeover-app.ts';
import { records } from '../consul-keys.ts';
import { floatingIp, holders, manageZone, nodesInDns, useDnsServer } from '../dns-lab.ts';
import { waitForPeer } from '../peer-settings.ts';
import { covey, eventually, must, NODES, type NodeName, requestVia, rootCertificate } from '../support.ts';
import { clearWriteLogs, loggingCommand, overlaps, WRITE_LOG_DIR, writePeriods } from '../write-log.ts';
import { createLaptop, type Laptop, removeApp } from './laptop.ts';
import { NOTES_TEMPLATE } from './notes-project.ts';

const APP = 'survivor';
const HOST = 'survivor.up.lab';
/** The README promises about 20 s. */
const MAX_OUTAGE_MS = 25_000;
const WAIT = { timeout: 90_000, interval: 500 };

const COMPOSE_FILE = `services:
  web:
    build: .
    restart: unless-stopped
    ports: ["80:8000"]
${loggingCommand('all')}
    volumes: ["./data:/data", "${WRITE_LOG_DIR}:/writes"]
`;

let laptop: Laptop;
let master: NodeName;
let slave: NodeName;
let third: NodeName;
let notesRequest: { host: string; path: string; ca: string; within: number };

useDnsServer();
beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  await clearWriteLogs();
  const files = { 'compose.yaml': COMPOSE_FILE, release: 'one\n', 'data/notes': 'seeded\n' };
  await laptop.write(APP, files, NOTES_TEMPLATE);
  // A request to a master that is cut off hangs, so it gets a short time limit.
  notesRequest = { host: HOST, path: '/notes', ca: await rootCertificate('node3'), within: 1_000 };
});
afterAll(async () => {
  for (const node of NODES) await lab.heal(node);
  await Promise.all(NODES.map(waitForPeer));
  await removeApp(APP);
  await clearWriteLogs();
  await laptop.remove();
});

it('publishes all nodes in DNS, and assigns the floating IP to one', async () => {
  const { exitCode, stderr } = await manageZone();
  expect(exitCode, stderr).toBe(0);
  expect(await nodesInDns()).toEqual(NODES);
  await must('node1', 'covey', 'cluster', 'floating-ip', 'set', floatingIp);
  const holding = await holders();
  expect(holding).toHaveLength(1);
  [master] = holding as [NodeName];
  [slave, third] = NODES.filter((node) => node !== master) as [NodeName, NodeName];
});

it('gives a new app automatic failover', async () => {
  const writeLog = ['--host-path', WRITE_LOG_DIR, '--share', WRITE_LOG_DIR];
  await laptop.covey(
    APP,
    'up',
    '--domain',
    HOST,
    '--master',
    master,
    '--replica',
    slave,
    ...writeLog,
    '--yes',
  );
  await expect
    .poll(async () => JSON.parse((await covey(third, 'status', '--json')).stdout).risks, WAIT)
    .toContainEqual(expect.objectContaining({ app: APP, failover: 'automatic' }));
});

const proxyAddressOn = (node: NodeName) => {
  const format = `{{(index .NetworkSettings.Networks "covey-proxy-${APP}").IPAddress}}`;
  return must(node, 'docker', 'inspect', '--format', format, 'covey-caddy');
};

it('serves ./data from the slave if the master is cut off, and never runs the app on both', async () => {
  const proxyAddress = await proxyAddressOn(master);
  const since = Date.now();
  await lab.partition(master);
  const { body } = await eventually(
    () => requestVia(third, notesRequest),
    ({ status }) => status === 200,
  );
  const outageMs = Date.now() - since;
  console.log(`served again ${outageMs} ms after the master was cut off`);
  expect(body).toBe('seeded\n');
  expect(await proxyAddressOn(slave)).toBe(proxyAddress);
  expect(outageMs).toBeLessThan(MAX_OUTAGE_MS);
  const periods = await writePeriods();
  expect([...new Set(periods.map(({ node }) => node))]).toEqual([master, slave]);
  expect(overlaps(periods)).toEqual([]);
});

it('removes the lost node from DNS, and serves the app on the floating IP', async () => {
  await expect.poll(nodesInDns, WAIT).toEqual([slave, third]);
  await expect.poll(() => holders([slave, third]), WAIT).toHaveLength(1);
  expect(await holders([master])).toEqual([]);
  await expect
    .poll(() => requestSite({ via: floatingIp, ...notesRequest }), WAIT)
    .toMatchObject({ status: 200, body: 'seeded\n' });
});

it('creates a new replica on the third node, without a command', async () => {
  await expect
    .poll(async () => (await records(third)).get(APP), WAIT)
    .toMatchObject({ master: slave, slave: third });
  expect(await must(third, 'sh', '-c', `cat /var/lib/buttervolume/snapshots/${APP}_*/notes`)).toContain(
    'seeded\n',
  );
});

it('does not run the app on the old master when it returns, and publishes that node again', async () => {
  await lab.heal(master);
  await waitUntilAlive(third, master);
  await expect.poll(() => must(master, 'ls', '/var/lib/buttervolume/volumes'), WAIT).not.toContain(`${APP}_`);
  expect(overlaps(await writePeriods())).toEqual([]);
  await expect.poll(nodesInDns, WAIT).toEqual(NODES);
  expect(await holders()).toHaveLength(1);
});
