import { expect, it } from 'vitest';
import * as lab from '../../../../lab/lab.ts';
import { covey, deploy, eventually, must, NODES, requestVia } from '../../support.ts';
import {
  deployClient,
  LONG_TIMEOUT_MS,
  MASTER,
  testHungLeader,
  useDatabaseCluster,
} from '../database-cluster.ts';
import { postgres } from '../postgres.ts';

const cluster = useDatabaseCluster(postgres);
const { app, exec, expectNothingLost, publish, query, removeAll, waitUntilHealthy, startWriter } = cluster;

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

it('an app on all nodes uses the database, and keeps working when the leader’s node is lost', {
  timeout: LONG_TIMEOUT_MS,
}, async () => {
  const host = 'guestbook.lab';
  const secrets = { DATABASE: await exec(['database', 'guestbook']) };
  await deployClient('guestbook', { secrets, composeFile: 'everywhere.yml' });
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
    () => covey(leader, 'app', 'show', app().name),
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
  await publish((dockerfile) => dockerfile.replace('debian:trixie', 'debian:forky'));
  await deploy('node1', app().http, '--master', MASTER);
  await waitUntilHealthy();
  await exec(['leader', 'psql', '--quiet'], all);
  expect(await version()).toBeGreaterThan(before);
  expect(await query('node1', 'SELECT what FROM kept')).toContain('of the old one');
});
