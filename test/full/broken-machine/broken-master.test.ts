// The master is up but broken. matrix.test.ts has the other faults.
import { expect, it } from 'vitest';
import { must } from '../../e2e/support.ts';
import { POLL, recordOf } from '../failover/cluster-state.ts';
import * as faults from '../node-loss/machine-faults.ts';
import { APP, useSurvivingApp } from './surviving-app.ts';

const app = useSurvivingApp();

it('only delays requests if the peer comes back while the app is frozen', () =>
  app.expectOnlyDelays('a slow restart of the peer', async (master) => {
    await must(master, 'docker', 'kill', 'covey-peer');
    await expect.poll(() => must(master, 'ls', '/run/covey/watchdog'), POLL).toContain('frozen.');
    await must(master, 'docker', 'start', 'covey-peer');
  }));

it('restarts a peer that hangs, so that the app stays on its master with every write', () =>
  app.expectOnlyDelays('the peer hangs', async (master) => {
    const startOfPeer = () =>
      must(master, 'docker', 'inspect', '--format', '{{.State.StartedAt}}', 'covey-peer');
    const before = await startOfPeer();
    await faults.suspendPeer(master);
    await expect.poll(startOfPeer, POLL).not.toBe(before);
  }));

it('announces a failover while Docker is stopped, and starts the app on its master if Docker returns', async () => {
  const { master } = await app.stopDockerAfterWrite();
  await faults.repairMachine(master);
  await app.waitUntilServed(90_000);
  expect(await recordOf(APP)).toMatchObject({ master });
});

it('hands the app over with its last write if the store hangs, and reports the node', () =>
  app.expectReportedHandover('the store hangs', faults.hangStore));

it('fails over if Docker crashes with all containers', () =>
  app.expectFailover('Docker crashes', faults.crashDocker));
