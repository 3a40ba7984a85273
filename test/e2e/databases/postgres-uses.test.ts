import { cp, mkdtemp, rename, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { identify } from '../../../src/app/identity.ts';
import { covey, deploy, destroy, dropSnapshots, eventually, must, NODES, on, through } from '../support.ts';
import { clustered, MASTER, onForky, outlastsDeploy, outlastsHang } from './losses.ts';
import { postgres } from './postgres.ts';

const GENEROUS = 600_000;

/** A newer containerd, without anything in it. */
const PACKAGE = `mkdir -p /tmp/containerd/DEBIAN && cd /tmp
printf 'Package: containerd\\nVersion: 99\\nArchitecture: all\\nMaintainer: lab <lab@lab>\\nDescription: none\\n' > containerd/DEBIAN/control
dpkg-deb --build containerd containerd_99_all.deb`;

const cluster = clustered(postgres);
const { app, exec, expectNothingLost, publish, query, removeAll, whole, writing } = cluster;

outlastsDeploy(cluster);
outlastsHang(cluster);

it('goes on by itself after all nodes were off at once', { timeout: 2 * GENEROUS }, async () => {
  const before = await writing('node3');
  await before.more();
  await before.end();
  await Promise.all(NODES.map((node) => lab.kill(node)));
  await Promise.all(NODES.map((node) => lab.start(node)));
  await whole();
  const after = await writing('node3');
  await after.more();
  await after.end();
  await expectNothingLost();
});

it('gets another master while it is used, and most members stay there', { timeout: GENEROUS }, async () => {
  const next = 'node2';
  const writer = await writing('node3');
  await writer.more();
  const { stdout } = await deploy('node1', app().http, '--master', next);
  // The members' own volumes stay.
  expect(stdout).not.toContain('it is removed from');
  await whole();
  await writer.more();
  await deploy('node1', app().http, '--master', MASTER);
  await whole();
  const { rows, longest } = await writer.end();
  console.log(`moved twice: ${rows} rows, the longest time without one ${longest} ms`);
  await expectNothingLost();
});

it('each node keeps snapshots of its member, to look into and not to go back to', async () => {
  const { name } = app();
  await eventually(
    () => must('node2', 'covey', 'snapshots', name),
    (said) => NODES.every((node) => said.includes(node)),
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

it('members speak to each other by TLS alone', async () => {
  const ask = (...argv: string[]) => on('node1', ['docker', 'exec', `${app().project}-db-1`, ...argv]);
  const health = '//node2.covey.internal:8008/health';
  const curl = ['curl', '--fail', '--cacert', '/run/postgresql/ca.crt'];
  expect(await ask(...curl, `https:${health}`)).toMatchObject({ exitCode: 0 });
  expect((await ask(...curl, `http:${health}`)).exitCode).not.toBe(0);
  const plain = await ask('psql', 'host=node2.covey.internal port=5433 user=postgres sslmode=disable');
  expect(plain.stderr).toContain('no encryption');
});

it('while a member is away nothing is done that would end the majority', { timeout: GENEROUS }, async () => {
  const leader = await whole();
  // Without the app's master a deploy is refused for that.
  const away = NODES.find((node) => node !== leader && node !== MASTER) ?? 'node3';
  await lab.kill(away);
  try {
    const said = await eventually(
      () => covey(leader, 'status'),
      ({ stdout }) => stdout.includes('If one more fails, it stops accepting writes'),
      GENEROUS,
      1_000,
    );
    expect(said.stdout).toContain(`has 2 of 3 healthy members (unhealthy: ${away})`);
    const refused = [
      [['snapshot', app().name, '--stop'], `The operation would stop the member of db on ${MASTER}`],
      [['drain', leader, '--yes'], 'runs one of the last 2 healthy members of service db'],
      [
        ['deploy', app().http, 'master', '--master', MASTER],
        `Cannot reach the quorum member of db on ${away}.`,
      ],
    ] as const;
    for (const [argv, why] of refused)
      expect(await covey(leader, ...argv)).toMatchObject({
        exitCode: 72,
        stderr: expect.stringContaining(why),
      });
    // An upgrade of Docker, of which dpkg would have nothing to do.
    const install = ['apt-get', 'install', '--yes', '--reinstall', '--option', 'Dir::Bin::dpkg=/bin/true'];
    const upgrade = (...more: string[]) => on(leader, [...more, ...install, '/tmp/containerd_99_all.deb']);
    await must(leader, 'sh', '-ec', PACKAGE);
    const reason = {
      stderr: expect.stringContaining('runs one of the last 2 healthy members of service db'),
    };
    expect(await upgrade()).toMatchObject({ exitCode: 100, ...reason });
    expect(await upgrade('env', 'COVEY_GUARD=off')).toMatchObject({ exitCode: 0 });
    // As molly-guard does before a reboot.
    expect(await on(leader, ['run-parts', '--exit-on-error', '/etc/molly-guard/run.d'])).toMatchObject({
      exitCode: 1,
      ...reason,
    });
  } finally {
    await lab.start(away);
  }
  await whole();
  expect(await on(leader, ['covey-guard'])).toMatchObject({ exitCode: 0, stderr: '' });
});

it('an app on all nodes uses it, and goes on without one of them', { timeout: GENEROUS }, async () => {
  const host = 'guestbook.lab';
  const folder = await mkdtemp(join(tmpdir(), 'covey-guestbook-'));
  await cp('examples/guestbook', folder, { recursive: true });
  await rename(join(folder, 'everywhere.yml'), join(folder, 'docker-compose.yml'));
  const published = await lab.publish(folder, 'guestbook-everywhere');
  await rm(folder, { recursive: true });
  const guestbook = { ...identify(published.http, 'master'), ...published };
  const set = ['covey', 'secret', 'set', guestbook.http, 'DATABASE', '--branch', 'master', '--trim'];
  const input = await exec(['database', 'guestbook']);
  expect(await on('node1', set, { input })).toMatchObject({ exitCode: 0 });
  await deploy('node1', guestbook.http, '--master', 'node1');
  const sign = (node: string, text: string) => through(node, { host, path: '/notes', form: { text } });
  for (const node of NODES) expect(await sign(node, `by ${node}`)).toMatchObject({ status: 201 });
  const leader = await whole();
  const [other = 'node1'] = NODES.filter((node) => node !== leader);
  await lab.kill(leader);
  try {
    await eventually(
      () => sign(other, 'without the leader'),
      ({ status }) => status === 201,
      GENEROUS,
      1_000,
    );
  } finally {
    await lab.start(leader);
  }
  await whole();
  const { body } = await eventually(
    () => through(leader, { host, path: '/notes' }),
    ({ status }) => status === 200,
    GENEROUS,
  );
  for (const text of [...NODES.map((node) => `by ${node}`), 'without the leader'])
    expect(body).toContain(text);
  await destroy(guestbook.http);
});

it('has a database as it was at any moment', { timeout: GENEROUS }, async () => {
  const published = await lab.publish('examples/postgres-backups', 'postgres-backups');
  const backups = { ...identify(published.http, 'master'), ...published };
  const set = ['covey', 'secret', 'set', backups.http, 'database-url', '--branch', 'master', '--trim'];
  const input = await exec(['database', '--backups']);
  expect(await on('node1', set, { input })).toMatchObject({ exitCode: 0 });
  await deploy('node1', backups.http, '--master', 'node1', '--slave', 'node2');

  const now = async () =>
    (
      await query('node1', 'SELECT to_char(now() AT TIME ZONE \'UTC\', \'YYYY-MM-DD"T"HH24:MI:SS.US"Z"\')')
    ).trim();
  await query('node1', "CREATE TABLE orders (what text); INSERT INTO orders VALUES ('of the morning')");
  const before = await now();
  await query('node1', 'DELETE FROM orders');
  const past = (when: string) =>
    must('node1', 'covey', 'exec', backups.name, '--service', 'backups', '--', 'past', when, 'shop');
  const restored = (await exec(['database', 'shop_before'])).trim();
  await exec(['leader', 'psql', '-c', 'SET ROLE shop_before', '-f', '-', 'shop_before'], await past(before));
  expect(await exec(['psql', '-qtA', restored, '-c', 'SELECT what FROM orders'])).toBe('of the morning\n');
  expect(await past('now')).not.toContain('of the morning');
  await destroy(backups.http);
  await dropSnapshots(backups);
});

it('a member that lacks what the others have no more says so, and gets a new copy', {
  timeout: GENEROUS,
}, async () => {
  const leader = await whole();
  const late = NODES.find((node) => node !== leader && node !== 'node1') ?? 'node3';
  const container = `${app().project}-db-1`;
  const least = ['max_slot_wal_keep_size=32MB', 'wal_keep_size=0'];
  const sets = least.flatMap((each) => ['--set', `postgresql.parameters.${each}`]);
  await exec(['patronictl', 'edit-config', '--force', ...sets]);
  await must(late, 'docker', 'stop', container);
  // Each change begins a file of 16 MB.
  const change = "SELECT pg_logical_emit_message(true, 'test', ''); SELECT pg_switch_wal();";
  await exec(['leader', 'psql', '--quiet', '--output=/dev/null'], `${change.repeat(20)} CHECKPOINT;`);
  await must(late, 'docker', 'start', container);
  await eventually(
    () => covey(leader, 'app', app().name),
    ({ stdout }) => stdout.includes('not receiving WAL from the leader'),
    GENEROUS,
    1_000,
  );
  await exec(['patronictl', 'reinit', 'postgres', late, '--force']);
  await whole();
});

it('goes to a newer PostgreSQL with all data, users and passwords', { timeout: 2 * GENEROUS }, async () => {
  const version = async () => Number.parseInt(await query('node1', 'SHOW server_version'), 10);
  const before = await version();
  await query('node1', "CREATE TABLE kept (what text); INSERT INTO kept VALUES ('of the old one')");
  const readOnly = 'postgresql.parameters.default_transaction_read_only=on';
  await exec(['patronictl', 'edit-config', '--force', '--set', readOnly]);
  await eventually(
    () => query('node1', 'SHOW default_transaction_read_only'),
    (said) => said.trim() === 'on',
  );
  const all = await exec(['leader', 'pg_dumpall']);
  await removeAll();
  await publish(onForky);
  await deploy('node1', app().http, '--master', MASTER);
  await whole();
  await exec(['leader', 'psql', '--quiet'], all);
  expect(await version()).toBeGreaterThan(before);
  expect(await query('node1', 'SELECT what FROM kept')).toContain('of the old one');
});
