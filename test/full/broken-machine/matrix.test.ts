// The faults of a master that stays up, except those in broken-master.test.ts. Only
// `npm run test:faults -- --of broken` runs them.
import { expect, it } from 'vitest';
import { STOPPED_DOCKER_DELAY_MS } from '../../../src/lease/timing.ts';
import { sleep } from '../../../src/lib/sleep.ts';
import { recordOf } from '../failover/cluster-state.ts';
import * as faults from '../node-loss/machine-faults.ts';
import { APP, type Fault, MAX_OUTAGE_MS, runsDatabase, useSurvivingApp } from './surviving-app.ts';

const app = useSurvivingApp();

it('only delays requests if the peer stalls until shortly before a failover', () =>
  app.expectOnlyDelays('a stall of the peer', async (master) => {
    await faults.hangPeer(master);
    try {
      // A slave takes over from a machine that still responds after 25 s without a renewal.
      await sleep(19_000);
      expect(await runsDatabase(master)).toBe(false);
    } finally {
      await faults.resumeProcesses(master);
    }
  }));

it('only delays requests if the store stalls for 10 s', () =>
  app.expectOnlyDelays('the store stalls', async (master) => {
    await faults.hangStore(master);
    await sleep(10_000); // The duration is the fault.
    await faults.resumeStore(master);
  }));

// Requests can fail meanwhile, as under Compose, because Docker resolves the name of the database.
it('restarts nothing if Docker stalls for 20 s', () =>
  app.expectNoRestart(async (master) => {
    await faults.hangDocker(master);
    await sleep(20_000); // The duration is the fault.
    await faults.resumeProcesses(master);
  }));

it('hands the app over with its last write if the store is full', () =>
  app.expectHandover('the store is full', faults.fillStore));

it.each<[string, Fault]>([
  ['Docker hangs', faults.hangDocker],
  ['the store turns read-only', faults.makeStoreReadOnly],
])('hands the app over with its last write if %s, and reports the node', (title, fault) =>
  app.expectReportedHandover(title, fault),
);

it('fails over if the peer keeps crashing', () =>
  app.expectFailover('the peer keeps crashing', (node) => faults.crashPeerRepeatedly(node, 4)));

it('fails over with the last write 5 minutes after Docker was stopped', { timeout: 600_000 }, async () => {
  const { slave } = await app.stopDockerAfterWrite();
  const since = Date.now();
  await expect
    .poll(() => recordOf(APP), { timeout: STOPPED_DOCKER_DELAY_MS + MAX_OUTAGE_MS, interval: 2_000 })
    .toMatchObject({ master: slave });
  // `stopDocker` returns only some time after the peer has stopped.
  expect(Date.now() - since).toBeGreaterThan(STOPPED_DOCKER_DELAY_MS - 30_000);
  await app.waitUntilServed();
  await app.expectEveryWrite();
});
