// Miniflux with PostgreSQL keeps serving and replicating during faults of Consul. The tests run in
// order, on one app whose master is node1 and whose slave is node2. `COVEY_OUTAGE_SECONDS` sets the
// length of each fault.

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it, onTestFinished } from 'vitest';
import { readLog } from '../e2e/container-log.ts';
import { waitUntilIdle } from '../e2e/moves.ts';
import { covey, eventually, must, type NodeName, record, runOn } from '../e2e/support.ts';
import { fetchPage } from '../e2e/up/laptop.ts';
import { browser } from '../real-apps/browser.ts';
import { FIRST_PLACEMENT, useDeployment } from '../real-apps/deployment.ts';
import { failoverProblems } from '../real-apps/life-cycle.ts';
import { MINIFLUX_HOST, minifluxClient } from '../real-apps/miniflux/client.ts';

const APP = 'outlasting';
const OUTAGE_MS = Number(process.env.COVEY_OUTAGE_SECONDS ?? 20) * 1_000;
const reader = useDeployment('miniflux', APP);

const containers = () =>
  must(
    'node1',
    'sh',
    '-c',
    `docker ps -q -f name=${APP}- | xargs -r docker inspect -f '{{.State.StartedAt}}'`,
  );

const waitUntilProtected = () =>
  eventually(
    async () =>
      [
        await failoverProblems(APP),
        await runOn('node3', ['consul', 'kv', 'get', 'covey/lease/node1']),
      ] as const,
    ([problems, lease]) => problems.length === 0 && lease.stdout.includes(`"${APP}":"node2"`),
  );

async function killAgents(nodes: readonly NodeName[]): Promise<() => Promise<void>> {
  const start = async () => {
    for (const node of nodes) await must(node, 'docker', 'start', 'covey-consul');
    await waitUntilIdle([{ name: APP }]);
  };
  onTestFinished(start);
  for (const node of nodes) await must(node, 'docker', 'kill', 'covey-consul');
  return start;
}

/** Writes a file into each of the app's volumes, and waits until the slave has it. */
async function expectReplication(name: string): Promise<void> {
  const store = '/var/lib/buttervolume';
  await must(
    'node1',
    'sh',
    '-c',
    `for volume in ${store}/volumes/${APP}_*; do touch "$volume/${name}"; done`,
  );
  await eventually(
    () => runOn('node2', ['sh', '-c', `ls ${store}/snapshots/${APP}_*/${name}`]),
    ({ exitCode }) => exitCode === 0,
    60_000,
  );
}

/** Kills the main process of the container that has a replicated volume, as the kernel would. */
async function expectRestartAfterCrash(): Promise<void> {
  const filters = ['--filter', `name=${APP}-`, '--filter', 'volume=/var/lib/postgresql/data'];
  const id = (await must('node1', 'docker', 'ps', '--quiet', ...filters)).trim();
  const pidOf = async () => (await must('node1', 'docker', 'inspect', '-f', '{{.State.Pid}}', id)).trim();
  const before = await pidOf();
  await must('node1', 'sh', '-c', 'kill -KILL "$0"', before);
  await eventually(pidOf, (pid) => pid !== before && pid !== '0');
  expect(await fetchPage('node3', MINIFLUX_HOST, '/healthcheck')).toBe('OK');
}

async function expectServedDuring(nodes: readonly NodeName[], fault: () => Promise<void>): Promise<void> {
  await waitUntilProtected();
  const before = await containers();
  await reader.expectNoFailedRequest(`no Consul agent on ${nodes.join(' and ')}`, async () => {
    const start = await killAgents(nodes);
    const endsAt = Date.now() + OUTAGE_MS;
    await fault();
    // The duration of the fault is the subject of the test.
    await sleep(Math.max(0, endsAt - Date.now()));
    await start();
    await waitUntilProtected();
  });
  expect(await containers()).toBe(before);
  expect(await record(APP)).toMatchObject({ master: 'node1' });
}

it('deploys the app with automatic failover', async () => {
  await reader.covey('up', '--domain', MINIFLUX_HOST, ...FIRST_PLACEMENT);
  expect(await fetchPage('node3', MINIFLUX_HOST, '/healthcheck')).toBe('OK');
  reader.connect(await minifluxClient(await browser(MINIFLUX_HOST)));
});

it("fails no request while the master's agent is dead, and refuses a manual failover", () =>
  expectServedDuring(['node1'], async () => {
    await expectReplication('without-agent');
    await eventually(
      () => covey('node3', 'move', APP, '--to', 'node2', '--from-replica', '--plan'),
      ({ stderr }) => stderr.includes('is still running on its master'),
    );
  }));

it("fails no request without a majority, also if the master's peer restarts", () =>
  expectServedDuring(['node2', 'node3'], async () => {
    await expectReplication('without-majority');
    await must('node1', 'docker', 'restart', 'covey-peer');
  }));

it("restarts a crashed database without a majority, also after a restart of the master's peer", async () => {
  await waitUntilProtected();
  await killAgents(['node2', 'node3']);
  await expectRestartAfterCrash();
  await must('node1', 'docker', 'restart', 'covey-peer');
  await eventually(
    () => readLog('node1', { since: 'start' }),
    (log) => log.includes('The peer is listening'),
  );
  await expectRestartAfterCrash();
});
