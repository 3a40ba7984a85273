import { cp, mkdtemp, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { identify } from '../../../src/app/identity.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  requestVia,
  runOn,
} from '../support.ts';
import {
  MASTER,
  onForky,
  testHungLeader,
  testRollingDeploy,
  useDatabaseCluster,
} from './database-cluster.ts';
import { postgres } from './postgres.ts';

const LONG_TIMEOUT_MS = 600_000;

/** Builds an empty package that poses as a newer containerd. */
const BUILD_FAKE_PACKAGE = `mkdir -p /tmp/containerd/DEBIAN && cd /tmp
printf 'Package: containerd\\nVersion: 99\\nArchitecture: all\\nMaintainer: lab <lab@lab>\\nDescription: none\\n' > containerd/DEBIAN/control
dpkg-deb --build containerd containerd_99_all.deb`;

const cluster = useDatabaseCluster(postgres);
const { app, exec, expectNothingLost, publish, query, removeAll, waitUntilHealthy, startWriter } = cluster;

testRollingDeploy(cluster);
testHungLeader(cluster);

it('the cluster recovers automatically after all nodes lose power at once', {
  timeout: 2 * LONG_TIMEOUT_MS,
}, async () => {
  const before = await startWriter('node3');
  await before.waitForRows();
  await before.end();
  await Promise.all(NODES.map((node) => lab.kill(node)));
  await Promise.all(NODES.map((node) => lab.start(node)));
  await waitUntilHealthy();
  const after = await startWriter('node3');
  await after.waitForRows();
  await after.end();
  await expectNothingLost();
});

it('the app changes its master under load, keeps the members’ volumes and loses no row', {
  timeout: LONG_TIMEOUT_MS,
}, async () => {
  const next = 'node2';
  const writer = await startWriter('node3');
  await writer.waitForRows();
  const { stdout } = await deploy('node1', app().http, '--master', next);
  // The members' own volumes are not removed.
  expect(stdout).not.toContain('it is removed from');
  await waitUntilHealthy();
  await writer.waitForRows();
  await deploy('node1', app().http, '--master', MASTER);
  await waitUntilHealthy();
  const { rows, longest } = await writer.end();
  console.log(`moved twice: ${rows} rows, the longest time without one ${longest} ms`);
  await expectNothingLost();
});

it('each node snapshots its member, and a snapshot can be restored only to another volume', async () => {
  const { name } = app();
  await eventually(
    () => must('node2', 'covey', 'snapshots', name),
    (output) => NODES.every((node) => output.includes(node)),
  );
  const purged = await must('node2', 'covey', 'volumes', name, '--retention');
  for (const node of NODES) expect(purged).toContain(node);
  await must('node2', 'covey', 'snapshot', name, '--wait');
  expect(await covey('node2', 'restore', name, '--yes')).toMatchObject({
    exitCode: 72,
    stderr: expect.stringContaining('on a single node: the members of db replicate its data themselves'),
  });
  await must('node2', 'covey', 'restore', name, '--volume', 'data', '--to', 'rescue', '--yes');
  expect(await must(MASTER, 'ls', '/var/lib/buttervolume/volumes/rescue/data')).toContain('PG_VERSION');
  await must(MASTER, 'docker', 'volume', 'rm', 'rescue');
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
      [['snapshot', app().name, '--stop'], `The operation would stop the member of db on ${MASTER}`],
      [['drain', leader, '--yes'], 'runs one of the last 2 healthy members of service db'],
      [
        ['deploy', app().http, 'master', '--master', MASTER],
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

it('an app on all nodes uses the database, and keeps working when the leader’s node is lost', {
  timeout: LONG_TIMEOUT_MS,
}, async () => {
  const host = 'guestbook.lab';
  const directory = await mkdtemp(join(tmpdir(), 'covey-guestbook-'));
  await cp('examples/guestbook', directory, { recursive: true });
  await rename(join(directory, 'everywhere.yml'), join(directory, 'docker-compose.yml'));
  const published = await lab.publish(directory, 'guestbook-everywhere');
  await rm(directory, { recursive: true });
  const guestbook = { ...identify(published.http, 'master'), ...published };
  const set = ['covey', 'secret', 'set', guestbook.http, 'DATABASE', '--branch', 'master', '--trim'];
  const input = await exec(['database', 'guestbook']);
  expect(await runOn('node1', set, { input })).toMatchObject({ exitCode: 0 });
  await deploy('node1', guestbook.http, '--master', 'node1');
  const postNote = (node: string, text: string) => requestVia(node, { host, path: '/notes', form: { text } });
  for (const node of NODES) expect(await postNote(node, `by ${node}`)).toMatchObject({ status: 201 });
  const leader = await waitUntilHealthy();
  const [other = 'node1'] = NODES.filter((node) => node !== leader);
  await lab.kill(leader);
  try {
    await eventually(
      () => postNote(other, 'without the leader'),
      ({ status }) => status === 201,
      LONG_TIMEOUT_MS,
      1_000,
    );
  } finally {
    await lab.start(leader);
  }
  await waitUntilHealthy();
  const { body } = await eventually(
    () => requestVia(leader, { host, path: '/notes' }),
    ({ status }) => status === 200,
    LONG_TIMEOUT_MS,
  );
  for (const text of [...NODES.map((node) => `by ${node}`), 'without the leader'])
    expect(body).toContain(text);
  await destroy(guestbook.http);
});

it('the backups app restores a database to a point in time', { timeout: LONG_TIMEOUT_MS }, async () => {
  const published = await lab.publish('examples/postgres-backups', 'postgres-backups');
  const backups = { ...identify(published.http, 'master'), ...published };
  const set = ['covey', 'secret', 'set', backups.http, 'database-url', '--branch', 'master', '--trim'];
  const input = await exec(['database', '--backups']);
  expect(await runOn('node1', set, { input })).toMatchObject({ exitCode: 0 });
  await deploy('node1', backups.http, '--master', 'node1', '--slave', 'node2');

  const now = async () =>
    (
      await query('node1', 'SELECT to_char(now() AT TIME ZONE \'UTC\', \'YYYY-MM-DD"T"HH24:MI:SS.US"Z"\')')
    ).trim();
  await query('node1', "CREATE TABLE orders (what text); INSERT INTO orders VALUES ('of the morning')");
  const before = await now();
  await query('node1', 'DELETE FROM orders');
  const dumpAt = (when: string) =>
    must('node1', 'covey', 'exec', backups.name, '--service', 'backups', '--', 'past', when, 'shop');
  const restored = (await exec(['database', 'shop_before'])).trim();
  await exec(
    ['leader', 'psql', '-c', 'SET ROLE shop_before', '-f', '-', 'shop_before'],
    await dumpAt(before),
  );
  expect(await exec(['psql', '-qtA', restored, '-c', 'SELECT what FROM orders'])).toBe('of the morning\n');
  expect(await dumpAt('now')).not.toContain('of the morning');
  await destroy(backups.http);
  await dropSnapshots(backups);
});

it('a member that needs WAL which the leader has discarded reports that, and `reinit` repairs it', {
  timeout: LONG_TIMEOUT_MS,
}, async () => {
  const leader = await waitUntilHealthy();
  const laggingNode = NODES.find((node) => node !== leader && node !== 'node1') ?? 'node3';
  const container = `${app().project}-db-1`;
  const minimalWalRetention = ['max_slot_wal_keep_size=32MB', 'wal_keep_size=0'];
  const sets = minimalWalRetention.flatMap((each) => ['--set', `postgresql.parameters.${each}`]);
  await exec(['patronictl', 'edit-config', '--force', ...sets]);
  await must(laggingNode, 'docker', 'stop', container);
  // Each transaction starts a new 16 MB WAL file.
  const change = "SELECT pg_logical_emit_message(true, 'test', ''); SELECT pg_switch_wal();";
  await exec(['leader', 'psql', '--quiet', '--output=/dev/null'], `${change.repeat(20)} CHECKPOINT;`);
  await must(laggingNode, 'docker', 'start', container);
  await eventually(
    () => covey(leader, 'app', app().name),
    ({ stdout }) => stdout.includes('not receiving WAL from the leader'),
    LONG_TIMEOUT_MS,
    1_000,
  );
  await exec(['patronictl', 'reinit', 'postgres', laggingNode, '--force']);
  await waitUntilHealthy();
});

it('a dump moves all data, users and passwords to a newer PostgreSQL', {
  timeout: 2 * LONG_TIMEOUT_MS,
}, async () => {
  const version = async () => Number.parseInt(await query('node1', 'SHOW server_version'), 10);
  const before = await version();
  await query('node1', "CREATE TABLE kept (what text); INSERT INTO kept VALUES ('of the old one')");
  const readOnly = 'postgresql.parameters.default_transaction_read_only=on';
  await exec(['patronictl', 'edit-config', '--force', '--set', readOnly]);
  await eventually(
    () => query('node1', 'SHOW default_transaction_read_only'),
    (output) => output.trim() === 'on',
  );
  const all = await exec(['leader', 'pg_dumpall']);
  await removeAll();
  await publish(onForky);
  await deploy('node1', app().http, '--master', MASTER);
  await waitUntilHealthy();
  await exec(['leader', 'psql', '--quiet'], all);
  expect(await version()).toBeGreaterThan(before);
  expect(await query('node1', 'SELECT what FROM kept')).toContain('of the old one');
});
