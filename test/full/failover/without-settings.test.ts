// Two apps from `covey app deploy` lose their master node2 in one power cut. One has automatic failover in
// its compose file. The other is replicated hourly, and an operator fails it over. The tests run in order.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { cutOffGit, reconnectGit } from '../../e2e/fault-injection.ts';
import { expectAt, postNote, resourcesOn } from '../../e2e/placement.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  type NodeName,
  type PublishedApp,
  publish,
  record,
  requestVia,
  shortName,
} from '../../e2e/support.ts';
import { clearWriteLogs, overlaps, writePeriods, writerCompose } from '../../e2e/write-log.ts';
import { bringBack, POLL, problemsOf, readStatus, riskOf, waitForFailover } from './cluster-state.ts';

const AUTOMATIC_HOST = 'automatic.lab';
const MANUAL_HOST = 'manual.lab';
const SNAPSHOTS = '/var/lib/buttervolume/snapshots';
const PLACEMENT = ['--master', 'node2', '--replica', 'node1'];
/** The required maximum time from the loss of the master to the app's next response. */
const MAX_FAILOVER_MS = 20_000;
let automatic: PublishedApp;
let manual: PublishedApp;
/** When the only replication of `manual` had finished. */
let replicatedAt: number;

const statusText = async () => (await covey('node3', 'status')).stdout;

const deployManualTo = (master: NodeName, ...flags: string[]) =>
  covey('node3', 'app', 'deploy', manual.http, 'master', '--master', master, ...flags);

async function removeApps(): Promise<void> {
  for (const app of [automatic, manual]) {
    await destroy(app.http);
    // Snapshots from an earlier run would be treated as replicas.
    await dropSnapshots(app);
  }
  await clearWriteLogs();
}

beforeAll(async () => {
  automatic = await publish('automatic', { compose: writerCompose(AUTOMATIC_HOST) });
  manual = await publish('manual');
  await removeApps();
  // node1 retains the snapshot that it sends in the move below, which serves as its replica.
  await deploy('node3', manual.http, '--master', 'node1', '--replica', 'node2');
  await postNote('node3', MANUAL_HOST, 'one');
  await deploy('node3', manual.http, ...PLACEMENT);
  // Later writes must fall between the first replication, right after the move, and the second, an
  // hour later. `covey volume list` cannot tell the first one from the transfer of the move.
  await eventually(
    async () => JSON.parse(await must('node2', 'cat', '/var/lib/covey/replication.json')),
    (states) => states[`${manual.project}_data`]?.node1?.equalAt > 0,
  );
  replicatedAt = Date.now();
  await deploy('node3', automatic.http, ...PLACEMENT);
  await postNote('node3', AUTOMATIC_HOST, 'one');
});
afterAll(async () => {
  await bringBack('node2');
  await reconnectGit();
  await removeApps();
});

describe('while the master is alive', () => {
  it('status shows where a new app would restart, with its measured size and no false alarm', async () => {
    expect(await problemsOf(automatic.name)).toEqual([]);
    await expect
      .poll(() => riskOf(automatic.name), POLL)
      .toMatchObject({ failover: 'automatic', capacity: 'ok' });
    expect((await riskOf(automatic.name))?.size?.memoryBytes).toBeGreaterThan(0);
    const { ifLost } = await readStatus('--if-lost', 'node2');
    expect(ifLost).toMatchObject({ keepsMajority: true, voters: 3, votersLeft: 2 });
    expect(ifLost?.apps.find(({ app }) => app === automatic.name)).toMatchObject({
      effect: 'restarts',
      risk: { restartOn: 'node1' },
    });
  });

  it('the data at risk falls while a volume is idle, although it is replicated only hourly', async () => {
    const atRiskMs = async () => Number((await riskOf(manual.name))?.atRiskSeconds) * 1_000;
    await eventually(atRiskMs, (ms) => ms >= 0 && ms < Date.now() - replicatedAt - 5_000, 80_000, 1_000);
  });

  it('a manual failover is rejected', async () => {
    const { exitCode, stderr } = await deployManualTo('node1', '--from-replica', '--yes');
    expect([exitCode, stderr]).toEqual([72, expect.stringMatching(/node2.* is alive/)]);
  });
});

describe('an automatic failover', () => {
  it('serves the app from its replica within 20 s after the power cut', async () => {
    await postNote('node3', MANUAL_HOST, 'later');
    await must('node2', 'sync', '--file-system', SNAPSHOTS);
    const findReplica = `grep -s text=one ${SNAPSHOTS}/${automatic.project}_data@*/notes || true`;
    await expect.poll(() => must('node1', 'sh', '-c', findReplica), POLL).toContain('text=one');
    await waitForFailover(automatic.name, 'automatic');
    const since = Date.now();
    await lab.kill('node2');
    await eventually(
      // A request that is sent as the machine dies waits for as long as HAProxy tries to reach it.
      () => requestVia('node3', { host: AUTOMATIC_HOST, path: '/notes', within: 1_000 }),
      ({ status, body }) => status === 200 && body.includes('text=one'),
    );
    const elapsedMs = Date.now() - since;
    console.log(`served again ${elapsedMs} ms after the loss of the master's machine`);
    expect(elapsedMs).toBeLessThan(MAX_FAILOVER_MS);
    expect(await record(automatic.name)).toMatchObject({
      master: 'node1',
      slave: null,
      commit: automatic.commit,
    });
  });

  it('is listed in the history, and status reports the missing slave', async () => {
    await eventually(
      () => covey('node3', 'app', 'history', automatic.name, '--json'),
      ({ stdout }) => stdout.includes('"takeover":true') && stdout.includes('covey: automatic takeover'),
    );
    const status = await statusText();
    expect(status).toContain(`${shortName(automatic)} has automatic failover enabled, but no replica`);
    expect(status).toContain(`${shortName(automatic)} has had no replica since its failover`);
  });
});

describe('a manual failover', () => {
  it("shows the replica's age, and changes nothing without confirmation", async () => {
    const before = await record(manual.name);
    await expect.poll(() => must('node3', 'covey', 'node', 'list'), POLL).toMatch(/^node2 .*failed/m);
    const plain = await deployManualTo('node1');
    expect(plain.stderr).toMatch(/node2.* is down or unreachable[\s\S]*covey failover now /);
    const unconfirmed = await deployManualTo('node1', '--from-replica');
    expect(unconfirmed.stderr).toMatch(/Cannot ask for confirmation/);
    const plan = await must('node3', 'covey', 'failover', 'now', manual.name, '--plan');
    expect(plan).toMatch(/The newest copy of volume \S+ on node1 is .* old \(.*_data@/);
    const elsewhere = await deployManualTo('node3', '--from-replica', '--yes');
    expect(elsewhere.stderr).toMatch(/node3 has no copy[\s\S]*replica instead, with `--master node1`/);
    expect(await record(manual.name)).toEqual(before);
  });

  it('runs the app on the last replica even if git is unreachable', async () => {
    await cutOffGit(manual, 'node1', 'node3');
    const { exitCode, stderr, stdout } = await deployManualTo('node1', '--from-replica', '--yes');
    await reconnectGit(['node1', 'node3']);
    expect([exitCode, stderr]).toEqual([0, '']);
    expect(stdout).toContain('node1 runs the release that it already has');
    expect(await record(manual.name)).toMatchObject({ master: 'node1', slave: null, commit: manual.commit });
    await postNote('node3', MANUAL_HOST, 'two');
    expect(await statusText()).toContain(`${shortName(manual)} has had no replica since`);
  });
});

describe('the returning master', () => {
  it('removes both apps, and has never run the one with automatic failover again', async () => {
    await bringBack('node2');
    for (const app of [automatic, manual])
      await expect
        .poll(() => resourcesOn(app, 'node2'), POLL)
        .toMatchObject({ containers: 0, volumes: 0, releaseDirs: [], registered: false });
    expect(overlaps(await writePeriods())).toEqual([]);
    await expectAt(manual, MANUAL_HOST, { master: 'node1', slave: null, notes: ['one', 'two'] });
  });

  it('saves its newer data in a snapshot, which status reports', async () => {
    const diverged = (await must('node2', 'ls', SNAPSHOTS))
      .split('\n')
      .findLast((name) => name.startsWith(`${manual.project}_data@`) && name.endsWith('@+diverged'));
    expect(await must('node2', 'cat', `${SNAPSHOTS}/${diverged}/notes`)).toBe('text=one\ntext=later\n');
    await expect.poll(statusText, POLL).toContain(diverged);
  });
});

it('the missing replica is reported after a redeploy too, until the operator chooses no slave', async () => {
  const show = async () => (await covey('node3', 'app', 'show', manual.name)).stdout;
  await deploy('node3', manual.http, '--same-commit', '--wait');
  expect(await show()).toContain('has had no replica');
  await deploy('node3', manual.http, '--same-commit', '--master', 'node1', '--wait');
  await expect.poll(show, POLL).not.toContain('has had no replica');
});
