// Miniflux with PostgreSQL on a machine that is up but broken. The tests run in order, on one app that
// alternates between node1 and node2.
import { expect, it, onTestFinished } from 'vitest';
import { sleep } from '../../src/lib/sleep.ts';
import { waitUntilHealthy } from '../e2e/automatic-takeover-app.ts';
import { records } from '../e2e/consul-keys.ts';
import { covey, eventually, must, type NodeName, record } from '../e2e/support.ts';
import { fetchPage } from '../e2e/up/laptop.ts';
import { type Browser, bodyOf, browser } from '../real-apps/browser.ts';
import { FIRST_PLACEMENT, useDeployment } from '../real-apps/deployment.ts';
import { MINIFLUX_HOST, minifluxClient } from '../real-apps/miniflux/client.ts';
import { failuresDuring } from '../real-apps/traffic.ts';
import { LIST_UNFROZEN_POSTGRES } from '../support/unfrozen-processes.ts';
import * as faults from './node-loss/machine-faults.ts';

const APP = 'surviving';
const MAX_OUTAGE_MS = 60_000;
const STOPPED_DOCKER_DELAY_MS = 5 * 60_000;
/** A slave takes over from a machine that still responds after 25 s without a renewal. */
const LONG_STALL_MS = 19_000;
const reader = useDeployment('miniflux', APP);
let site: Browser;

const shell = (node: NodeName, script: string) => must(node, 'sh', '-c', script);
const status = async () => JSON.parse((await covey('node3', 'status', '--json')).stdout);
const runsDatabase = async (node: NodeName) => (await shell(node, LIST_UNFROZEN_POSTGRES)) !== '';
/** This queries the database, and needs no session, which a failover may lose. */
const read = async () =>
  bodyOf(await site.ask('node3', '/healthcheck', { signal: AbortSignal.timeout(3_000) }));

/** Makes the other node the slave, and returns both once status promises an automatic failover. */
async function protect(): Promise<{ master: NodeName; slave: NodeName }> {
  const current = await record(APP);
  const [master, slave] =
    current?.master === 'node1' ? (['node1', 'node2'] as const) : (['node2', 'node1'] as const);
  await eventually(
    status,
    ({ nodes }) => nodes.every(({ reachable }: { reachable: boolean }) => reachable),
    90_000,
    1_000,
  );
  if (current?.slave !== slave)
    await must('node3', 'covey', 'move', APP, '--to', master, '--slave', slave, '--wait');
  await eventually(
    status,
    ({ risks }) =>
      risks.some(({ app, failover }: Record<string, string>) => app === APP && failover === 'automatic'),
    90_000,
    1_000,
  );
  return { master, slave };
}

async function waitUntilCleared(node: NodeName): Promise<void> {
  await waitUntilHealthy(node);
  await eventually(
    () => shell(node, 'ls /var/lib/buttervolume/volumes'),
    (volumes) => !volumes.includes(`${APP}_`),
    120_000,
    1_000,
  );
}

it('deploys the app with automatic failover', async () => {
  await reader.covey('up', '--domain', MINIFLUX_HOST, ...FIRST_PLACEMENT);
  expect(await fetchPage('node3', MINIFLUX_HOST, '/healthcheck')).toBe('OK');
  site = await browser(MINIFLUX_HOST);
  reader.connect(await minifluxClient(site));
});

it('only delays requests if the peer comes back while the app is frozen', async () => {
  const { master } = await protect();
  const before = await reader.containers();
  await reader.expectNoFailedRequest('a slow restart of the peer', async () => {
    await must(master, 'docker', 'kill', 'covey-peer');
    await eventually(
      () => shell(master, 'ls /run/covey/watchdog'),
      (files) => files.includes('frozen.'),
    );
    await must(master, 'docker', 'start', 'covey-peer');
    await waitUntilHealthy(master);
  });
  expect(await reader.containers()).toEqual(before);
});

it('only delays requests if the peer stalls until shortly before a failover', async () => {
  const { master } = await protect();
  const before = await reader.containers();
  await reader.expectNoFailedRequest('a stall of the peer', async () => {
    await faults.hangPeer(master);
    try {
      await sleep(LONG_STALL_MS); // The duration of the stall is the subject of the test.
      expect(await runsDatabase(master)).toBe(false);
    } finally {
      await faults.resumeProcesses(master);
    }
    await waitUntilHealthy(master);
  });
  expect(await reader.containers()).toEqual(before);
  expect(await record(APP)).toMatchObject({ master });
});

/** Breaks the master until the app serves from its slave, which must take less than a minute. */
async function expectFailover(title: string, fault: (node: NodeName) => Promise<unknown>): Promise<NodeName> {
  const { master, slave } = await protect();
  onTestFinished(async () => {
    await faults.repairMachine(master);
    await waitUntilCleared(master);
  }, 240_000);
  const since = Date.now();
  await fault(master);
  await eventually(
    () => records(slave),
    (all) => all.get(APP)?.master === slave,
    90_000,
    1_000,
  );
  await eventually(read, () => true);
  console.log(`${title}: served again after ${((Date.now() - since) / 1000).toFixed(1)} s`);
  expect(Date.now() - since).toBeLessThan(MAX_OUTAGE_MS);
  expect(await runsDatabase(master)).toBe(false);
  return master;
}

it('restarts nothing and fails no request if the store stalls for 10 s', async () => {
  const { master } = await protect();
  const before = await reader.containers();
  await reader.expectNoFailedRequest('the store stalls', async () => {
    await faults.hangStore(master);
    // The duration is the fault.
    await sleep(10_000);
    await faults.resumeStore(master);
    await waitUntilHealthy(master);
  });
  expect(await reader.containers()).toEqual(before);
  expect(await record(APP)).toMatchObject({ master });
});

// Requests can fail meanwhile, as under Compose, because Docker resolves the name of the database.
it('restarts nothing if Docker stalls for 20 s', async () => {
  const { master } = await protect();
  const before = await reader.containers();
  await faults.hangDocker(master);
  // The duration is the fault.
  await sleep(20_000);
  await faults.resumeProcesses(master);
  await waitUntilHealthy(master);
  await eventually(read, () => true);
  expect(await reader.containers()).toEqual(before);
  expect(await record(APP)).toMatchObject({ master });
});

it('hands the app over with its last write if the store is full', async () => {
  const failOver = () =>
    expectFailover('the store is full', async (master) => {
      await reader.traffic.write();
      await faults.fillStore(master);
    });
  await failuresDuring(failOver, reader.traffic.write);
  expect((await reader.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
});

it.each<[string, (node: NodeName) => Promise<unknown>]>([
  ['the store hangs', faults.hangStore],
  ['Docker hangs', faults.hangDocker],
  ['the store turns read-only', faults.makeStoreReadOnly],
])('hands the app over with its last write if %s, and reports the node', async (title, fault) => {
  let node: NodeName | undefined;
  const failOver = async () => {
    node = await expectFailover(title, async (master) => {
      await reader.traffic.write();
      await fault(master);
    });
  };
  // Writes continue until the app stops, so no regular replication has the last one. Later writes may fail.
  await failuresDuring(failOver, reader.traffic.write);
  expect((await status()).details).toContainEqual(expect.objectContaining({ reason: 'node-broken', node }));
  expect((await reader.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
});

it.each<[string, (node: NodeName) => Promise<unknown>]>([
  ['Docker crashes with all containers', faults.crashDocker],
  ['the peer keeps crashing', (node) => faults.crashPeerRepeatedly(node, 4)],
])('fails over if %s', async (title, fault) => {
  await expectFailover(title, fault);
});

/** Stops Docker after a write, and returns once status has announced the failover. */
async function stopDockerAfterWrite(): Promise<{ master: NodeName; slave: NodeName }> {
  const { master, slave } = await protect();
  onTestFinished(() => faults.repairMachine(master), 240_000);
  await reader.traffic.write();
  await faults.stopDocker(master);
  const { details } = await eventually(status, (reply) => JSON.stringify(reply).includes('failover-waiting'));
  const message = `${APP} is down, because Docker was stopped on ${master}. It fails over to ${slave} 5 min after the stop.`;
  expect(details).toContainEqual(expect.objectContaining({ reason: 'failover-waiting', message }));
  return { master, slave };
}

it('starts the app on its master if a stopped Docker returns', async () => {
  const { master } = await stopDockerAfterWrite();
  await faults.repairMachine(master);
  await eventually(read, () => true, 90_000);
  expect(await record(APP)).toMatchObject({ master });
});

it('fails over with the last write 5 minutes after Docker was stopped', { timeout: 600_000 }, async () => {
  const { master, slave } = await stopDockerAfterWrite();
  const since = Date.now();
  await eventually(
    () => records(slave),
    (all) => all.get(APP)?.master === slave,
    STOPPED_DOCKER_DELAY_MS + MAX_OUTAGE_MS,
    2_000,
  );
  // `stopDocker` returns only some time after the peer has stopped.
  expect(Date.now() - since).toBeGreaterThan(STOPPED_DOCKER_DELAY_MS - 30_000);
  await eventually(read, () => true);
  expect((await reader.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
  await faults.repairMachine(master);
  await waitUntilCleared(master);
});
