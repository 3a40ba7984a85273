// The example postgres-cluster. The files in `faults` lose its leader and its nodes in more ways.
import { expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { covey, deploy, eventually, must, NODES, runOn } from '../support.ts';
import {
  deployClient,
  LONG_TIMEOUT_MS,
  MASTER,
  testLeaderFaults,
  testRollingDeploy,
  useDatabaseCluster,
} from './database-cluster.ts';
import { postgres } from './postgres.ts';

/** Builds an empty package that poses as a newer containerd. */
const BUILD_FAKE_PACKAGE = `mkdir -p /tmp/containerd/DEBIAN && cd /tmp
printf 'Package: containerd\\nVersion: 99\\nArchitecture: all\\nMaintainer: lab <lab@lab>\\nDescription: none\\n' > containerd/DEBIAN/control
dpkg-deb --build containerd containerd_99_all.deb`;

const cluster = useDatabaseCluster(postgres);
const { app, exec, expectNothingLost, query, startWriter, waitUntilHealthy } = cluster;

testRollingDeploy(cluster);
testLeaderFaults(cluster, 1);

it('each node snapshots its member, and a snapshot can be restored only to another volume', async () => {
  const { name } = app();
  await eventually(
    () => must('node2', 'covey', 'snapshot', 'list', name),
    (output) => NODES.every((node) => output.includes(node)),
  );
  const purged = await must('node2', 'covey', 'volume', 'list', name, '--retention');
  for (const node of NODES) expect(purged).toContain(node);
  await must('node2', 'covey', 'snapshot', 'create', name, '--wait');
  expect(await covey('node2', 'snapshot', 'restore', name, '--yes')).toMatchObject({
    exitCode: 72,
    stderr: expect.stringContaining('on a single node: the members of db replicate its data themselves'),
  });
  onTestFinished(async () => void (await runOn(MASTER, ['docker', 'volume', 'rm', 'rescue'])));
  await must('node2', 'covey', 'snapshot', 'restore', name, '--volume', 'data', '--to', 'rescue', '--yes');
  expect(await must(MASTER, 'ls', '/var/lib/buttervolume/volumes/rescue/data')).toContain('PG_VERSION');
});

it('members accept only TLS connections from each other', async () => {
  const inMember = (...argv: string[]) =>
    runOn('node1', ['docker', 'exec', `${app().project}-db-1`, ...argv]);
  const health = '//node2.covey.internal:8008/health';
  const curl = ['curl', '--fail', '--cacert', '/run/postgresql/ca.crt'];
  expect(await inMember(...curl, `https:${health}`)).toMatchObject({ exitCode: 0 });
  expect((await inMember(...curl, `http:${health}`)).exitCode).not.toBe(0);
  const plain = await inMember('psql', 'host=node2.covey.internal port=5433 user=postgres sslmode=disable');
  expect(plain.stderr).toContain('no encryption');
});

it('while a member is down, every action that would break the majority is rejected', {
  timeout: LONG_TIMEOUT_MS,
}, async () => {
  const leader = await waitUntilHealthy();
  // Keep the app's master up, or the deploy would be rejected for that reason instead.
  const stoppedNode = NODES.find((node) => node !== leader && node !== MASTER) ?? 'node3';
  await lab.kill(stoppedNode);
  try {
    const output = await eventually(
      () => covey(leader, 'status'),
      ({ stdout }) => stdout.includes('If one more fails, it stops accepting writes'),
      LONG_TIMEOUT_MS,
      1_000,
    );
    expect(output.stdout).toContain(`has 2 of 3 healthy members (unhealthy: ${stoppedNode})`);
    const rejections = [
      [
        ['snapshot', 'create', app().name, '--stop'],
        `The operation would stop the member of db on ${MASTER}`,
      ],
      [['node', 'drain', leader, '--yes'], 'runs one of the last 2 healthy members of service db'],
      [
        ['app', 'deploy', app().http, 'master', '--master', MASTER],
        `Cannot reach the quorum member of db on ${stoppedNode}.`,
      ],
    ] as const;
    for (const [argv, message] of rejections)
      expect(await covey(leader, ...argv)).toMatchObject({
        exitCode: 72,
        stderr: expect.stringContaining(message),
      });
    // Simulate an upgrade of Docker, with dpkg replaced by a no-op.
    const install = ['apt-get', 'install', '--yes', '--reinstall', '--option', 'Dir::Bin::dpkg=/bin/true'];
    const upgrade = (...prefix: string[]) =>
      runOn(leader, [...prefix, ...install, '/tmp/containerd_99_all.deb']);
    await must(leader, 'sh', '-ec', BUILD_FAKE_PACKAGE);
    const reason = {
      stderr: expect.stringContaining('runs one of the last 2 healthy members of service db'),
    };
    expect(await upgrade()).toMatchObject({ exitCode: 100, ...reason });
    expect(await upgrade('env', 'COVEY_GUARD=off')).toMatchObject({ exitCode: 0 });
    // Run the hooks as molly-guard does before a reboot.
    expect(await runOn(leader, ['run-parts', '--exit-on-error', '/etc/molly-guard/run.d'])).toMatchObject({
      exitCode: 1,
      ...reason,
    });
  } finally {
    await lab.start(stoppedNode);
  }
  await waitUntilHealthy();
  expect(await runOn(leader, ['covey-guard'])).toMatchObject({ exitCode: 0, stderr: '' });
});

it('the backups app restores a database to a point in time', { timeout: LONG_TIMEOUT_MS }, async () => {
  const secrets = { 'database-url': await exec(['database', '--backups']) };
  const backups = await deployClient('postgres-backups', { secrets });
  const now = async () =>
    (
      await query('node1', 'SELECT to_char(now() AT TIME ZONE \'UTC\', \'YYYY-MM-DD"T"HH24:MI:SS.US"Z"\')')
    ).trim();
  await query('node1', "CREATE TABLE orders (what text); INSERT INTO orders VALUES ('of the morning')");
  const before = await now();
  await query('node1', 'DELETE FROM orders');
  const dumpAt = (when: string) =>
    must('node1', 'covey', 'exec', backups.name, 'backups', '--', 'past', when, 'shop');
  const restored = (await exec(['database', 'shop_before'])).trim();
  await exec(
    ['leader', 'psql', '-c', 'SET ROLE shop_before', '-f', '-', 'shop_before'],
    await dumpAt(before),
  );
  expect(await exec(['psql', '-qtA', restored, '-c', 'SELECT what FROM orders'])).toBe('of the morning\n');
  expect(await dumpAt('now')).not.toContain('of the morning');
});

it('the app changes its master under load, keeps the members’ volumes and loses no row', {
  timeout: LONG_TIMEOUT_MS,
}, async () => {
  const writer = await startWriter('node3');
  await writer.waitForRows();
  const { stdout } = await deploy('node1', app().http, '--master', 'node2', '--wait');
  expect(stdout).not.toContain('it is removed from');
  await waitUntilHealthy();
  await writer.waitForRows();
  await writer.end();
  await expectNothingLost();
});
