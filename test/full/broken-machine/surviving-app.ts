// Miniflux with PostgreSQL and automatic failover. It alternates between node1 and node2.
import { beforeAll, expect, onTestFinished } from 'vitest';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { eventually, must, type NodeName } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { type Browser, bodyOf, browser } from '../../real-apps/browser.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { MINIFLUX_HOST, minifluxClient } from '../../real-apps/miniflux/client.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';
import { LIST_UNFROZEN_POSTGRES } from '../../support/unfrozen-processes.ts';
import {
  POLL,
  readStatus,
  recordOf,
  waitForFailover,
  waitUntilAllReachable,
} from '../failover/cluster-state.ts';
import * as faults from '../node-loss/machine-faults.ts';

export const APP = 'surviving';
export const MAX_OUTAGE_MS = 60_000;

export type Fault = (node: NodeName) => Promise<unknown>;

export const runsDatabase = async (node: NodeName) =>
  (await must(node, 'sh', '-c', LIST_UNFROZEN_POSTGRES)) !== '';

/** Makes the other node the slave, and returns both once status promises an automatic failover. */
async function protect(): Promise<{ master: NodeName; slave: NodeName }> {
  await waitUntilAllReachable();
  const current = await recordOf(APP);
  const [master, slave] =
    current?.master === 'node1' ? (['node1', 'node2'] as const) : (['node2', 'node1'] as const);
  if (current?.slave !== slave)
    await must('node3', 'covey', 'move', APP, '--to', master, '--replica', slave, '--wait');
  await waitForFailover(APP, 'automatic');
  return { master, slave };
}

/** Repairs the node after the current test, and waits until it has removed an app that has failed over. */
function repairAfterTest(node: NodeName): void {
  onTestFinished(async () => {
    await faults.repairMachine(node);
    await waitForPeer(node);
    if ((await recordOf(APP))?.master === node) return;
    await eventually(
      () => must(node, 'ls', '/var/lib/buttervolume/volumes'),
      (volumes) => !volumes.includes(`${APP}_`),
      120_000,
      1_000,
    );
  }, 240_000);
}

/** Deploys the app for the tests of the calling file. */
export function useSurvivingApp() {
  const reader = useDeployment('miniflux', APP);
  let site: Browser;

  beforeAll(async () => {
    await reader.covey('up', '--domain', MINIFLUX_HOST, ...FIRST_PLACEMENT);
    expect(await fetchPage('node3', MINIFLUX_HOST, '/healthcheck')).toBe('OK');
    site = await browser(MINIFLUX_HOST);
    reader.connect(await minifluxClient(site));
  });

  /** The request queries the database, and needs no session, which a failover may lose. */
  const waitUntilServed = (timeoutMs?: number) =>
    eventually(
      async () => bodyOf(await site.ask('node3', '/healthcheck', { signal: AbortSignal.timeout(3_000) })),
      () => true,
      timeoutMs,
    );

  async function expectEveryWrite(): Promise<void> {
    expect((await reader.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
  }

  /** Expects that a fault, which has ended when it returns, neither restarts nor moves the app. */
  async function expectNoRestart(fault: Fault): Promise<void> {
    const { master } = await protect();
    repairAfterTest(master);
    const before = await reader.containers();
    await fault(master);
    await waitForPeer(master);
    await waitUntilServed();
    expect(await reader.containers()).toEqual(before);
    expect(await recordOf(APP)).toMatchObject({ master });
  }

  /** Like `expectNoRestart`, and no request may fail. */
  const expectOnlyDelays = (title: string, fault: Fault) =>
    expectNoRestart((master) =>
      reader.expectNoFailedRequest(title, async () => {
        await fault(master);
        await waitForPeer(master);
      }),
    );

  /** Breaks the master until the app serves from its slave, which must take less than a minute. */
  async function expectFailover(title: string, fault: Fault): Promise<void> {
    const { master, slave } = await protect();
    repairAfterTest(master);
    const since = Date.now();
    await fault(master);
    await expect.poll(() => recordOf(APP), POLL).toMatchObject({ master: slave });
    await waitUntilServed();
    console.log(`${title}: served again after ${((Date.now() - since) / 1000).toFixed(1)} s`);
    expect(Date.now() - since).toBeLessThan(MAX_OUTAGE_MS);
    expect(await runsDatabase(master)).toBe(false);
  }

  /** Like `expectFailover`, and no acknowledged write may be lost. */
  async function expectHandover(title: string, fault: Fault): Promise<void> {
    const failOver = () =>
      expectFailover(title, async (master) => {
        await reader.traffic.write();
        await fault(master);
      });
    // Writes continue until the app stops, so no regular replication has the last one. Later writes may fail.
    await failuresDuring(failOver, reader.traffic.write);
    await expectEveryWrite();
  }

  /** Like `expectHandover`, and status must report the old master as broken. */
  async function expectReportedHandover(title: string, fault: Fault): Promise<void> {
    const node = (await recordOf(APP))?.master;
    await expectHandover(title, fault);
    expect((await readStatus()).details).toContainEqual(
      expect.objectContaining({ reason: 'node-broken', node }),
    );
  }

  /** Stops Docker after a write, and returns once status has announced the failover. */
  async function stopDockerAfterWrite(): Promise<{ master: NodeName; slave: NodeName }> {
    const { master, slave } = await protect();
    repairAfterTest(master);
    await reader.traffic.write();
    await faults.stopDocker(master);
    const message = `${APP} is down, because Docker was stopped on ${master}. It fails over to ${slave} 5 min after the stop.`;
    await expect
      .poll(async () => (await readStatus()).details, POLL)
      .toContainEqual(expect.objectContaining({ reason: 'failover-waiting', message }));
    return { master, slave };
  }

  return {
    waitUntilServed,
    expectEveryWrite,
    expectNoRestart,
    expectOnlyDelays,
    expectFailover,
    expectHandover,
    expectReportedHandover,
    stopDockerAfterWrite,
  };
}
