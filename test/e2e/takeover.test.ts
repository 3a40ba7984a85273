import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { cutOffGit, reconnectGit } from './fault-injection.ts';
import { expectAt, postNote, resourcesOn } from './placement.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  record,
  requestVia,
  shortName,
} from './support.ts';

const HOST = 'takeover.lab';
let app: PublishedApp;

const waitForNodeState = (observer: NodeName, node: NodeName, state: string) =>
  eventually(
    async () => (await must(observer, 'covey', 'nodes')).split('\n').find((line) => line.startsWith(node)),
    (line) => line?.includes(state) ?? false,
    120_000,
  );
const waitUntilHealthy = (node: NodeName) =>
  eventually(
    () => covey(node, 'health'),
    ({ exitCode }) => exitCode === 0,
    180_000,
  );
const failOver = (from: NodeName, master: NodeName, ...extraArgs: string[]) =>
  covey(from, 'deploy', app.http, 'master', '--master', master, '--from-replica', ...extraArgs);
/** Waits until the node has nothing of the app except snapshots. */
const waitUntilCleanedUp = (node: NodeName) =>
  eventually(
    () => resourcesOn(app, node),
    ({ containers, volumes, releaseDirs, registered }) =>
      containers + volumes + releaseDirs.length === 0 && !registered,
    120_000,
  );

beforeAll(async () => {
  app = await publish('takeover');
  await destroy(app.http);
  // Snapshots from an earlier run would be treated as replicas.
  await dropSnapshots(app);
  // node1 retains the snapshot that it sends in the move below, which serves as its replica.
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
  await postNote('node3', HOST, 'one');
  await deploy('node3', app.http, '--master', 'node2', '--slave', 'node1');
  // The next write must fall between the first replication, right after the move, and the second,
  // an hour later. `covey volume list` cannot tell the first one from the transfer of the move.
  await eventually(
    async () => JSON.parse(await must('node2', 'cat', '/var/lib/covey/replication.json')),
    (states) => states[`${app.project}_data`]?.node1?.equalAt > 0,
  );
  await postNote('node3', HOST, 'later');
});
afterAll(async () => {
  await lab.heal('node1');
  await reconnectGit();
  await Promise.all(NODES.map(waitUntilHealthy));
  await Promise.all(NODES.map((node) => waitForNodeState('node3', node, 'alive')));
  await destroy(app.http);
});

describe('a manual failover', () => {
  it('is rejected while the master is alive', async () => {
    const { exitCode, stderr } = await failOver('node3', 'node1', '--yes');
    expect(stderr).toMatch(/node2.* is alive/);
    expect(exitCode).not.toBe(0);
  });

  it('shows the replica’s age, and changes nothing without confirmation', async () => {
    const before = await record(app.name);
    await lab.kill('node2');
    await waitForNodeState('node3', 'node2', 'failed');
    const plain = await covey('node3', 'deploy', app.http, 'master', '--master', 'node1');
    expect(plain.stderr).toMatch(/node2.* is down or unreachable[\s\S]*covey failover now /);
    const unconfirmed = await failOver('node3', 'node1');
    expect(unconfirmed.stderr).toMatch(/Cannot ask for confirmation/);
    const { stdout } = await failOver('node3', 'node1', '--plan');
    expect(stdout).toMatch(/The newest replica of volume \S+ on node1 is .* old \(.*_data@/);
    expect(await record(app.name)).toEqual(before);
    const other = await failOver('node1', 'node3', '--yes');
    expect(other.stderr).toMatch(/node3 has no replica[\s\S]*slave instead, with `--master node1`/);
  });

  it('runs the app on the last replica even if git is unreachable', async () => {
    const before = await record(app.name);
    await cutOffGit(app, 'node1', 'node3');
    const { exitCode, stderr, stdout } = await failOver('node3', 'node1', '--yes');
    await reconnectGit(['node1', 'node3']);
    expect([exitCode, stderr]).toEqual([0, '']);
    expect(stdout).toContain('node1 runs the release that it already has');
    expect((await record(app.name))?.commit).toBe(before?.commit);
    expect(await record(app.name)).toMatchObject({ master: 'node1', slave: null });
    await postNote('node3', HOST, 'two');
    expect((await covey('node3', 'status')).stdout).toContain(`${shortName(app)} has had no replica since`);
  });

  it('makes the returning master stop the app, save its newer data and report the snapshot', async () => {
    await lab.start('node2');
    await waitUntilHealthy('node2');
    await waitUntilCleanedUp('node2');
    await expectAt(app, HOST, { master: 'node1', slave: null, notes: ['one', 'two'] });
    const snapshots = await must('node2', 'ls', '/var/lib/buttervolume/snapshots');
    const appSnapshots = snapshots.split('\n').filter((name) => name.startsWith(`${app.project}_data@`));
    const diverged = appSnapshots.findLast((name) => name.endsWith('@+diverged'));
    const notes = await must('node2', 'cat', `/var/lib/buttervolume/snapshots/${diverged}/notes`);
    expect(notes).toBe('text=one\ntext=later\n');
    await eventually(
      () => covey('node3', 'status'),
      ({ stdout }) => diverged !== undefined && stdout.includes(diverged),
    );
  });

  it('leaves a missing-replica problem, even after a redeploy, until the operator chooses no slave', async () => {
    const isReported = async () =>
      (await covey('node3', 'app', app.name)).stdout.includes('has had no replica');
    await deploy('node3', app.http, '--same-commit', '--wait');
    expect(await isReported()).toBe(true);
    await deploy('node3', app.http, '--same-commit', '--master', 'node1');
    expect(await isReported()).toBe(false);
  });

  it('makes a partitioned master that kept running stop the app when it reconnects', async () => {
    await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
    await deploy('node3', app.http, '--master', 'node2', '--slave', 'node1');
    await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
    await lab.partition('node1');
    await waitForNodeState('node3', 'node1', 'failed');
    const { exitCode, stderr } = await failOver('node3', 'node2', '--slave', 'node3', '--yes');
    expect([exitCode, stderr]).toEqual([0, '']);
    await postNote('node3', HOST, 'three');
    expect((await resourcesOn(app, 'node1')).containers).toBe(1);
    await lab.heal('node1');
    await waitForNodeState('node3', 'node1', 'alive');
    await waitUntilCleanedUp('node1');
    // The node has only just learned of the new master, so wait for its routes to follow.
    await eventually(
      () => requestVia('node1', { host: HOST, path: '/notes' }),
      ({ body }) => body.includes('three'),
    );
    await expectAt(app, HOST, { master: 'node2', slave: 'node3', notes: ['one', 'two', 'three'] });
  });
});
