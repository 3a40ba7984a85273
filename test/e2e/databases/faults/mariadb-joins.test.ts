import { expect, it } from 'vitest';
import * as lab from '../../../../lab/lab.ts';
import { eventually, must, NODES, type NodeName, runOn } from '../../support.ts';
import { LONG_TIMEOUT_MS, testHungLeader, useDatabaseCluster } from '../database-cluster.ts';
import { mariadb } from '../mariadb.ts';

const JOINER = 'node3';
const OTHERS = NODES.filter((node) => node !== JOINER);

const cluster = useDatabaseCluster(mariadb);
const { app, container, exec, waitUntilHealthy, startWriter } = cluster;

const docker = (command: string) => must(JOINER, 'docker', command, container());
const volume = () => `/var/lib/buttervolume/volumes/${app().project}_data`;
const startedAt = (node: NodeName) =>
  must(node, 'docker', 'inspect', '--format', '{{.State.StartedAt}}', container());
const log = async () => {
  const { stdout, stderr } = await runOn(JOINER, ['docker', 'logs', container()]);
  return stdout + stderr;
};

const hasUpgraded = async () =>
  (await runOn(JOINER, ['test', '-s', `${volume()}/mariadb_upgrade_info`])).exitCode === 0;

/** Inserts `count` rows, each in its own transaction. */
async function insertFiller(count: number, bytes: number): Promise<void> {
  const insert = `INSERT INTO filler (what) VALUES (repeat('x', ${bytes}));\n`;
  const table = 'CREATE TABLE IF NOT EXISTS filler (id serial PRIMARY KEY, what mediumtext);\n';
  await exec(['mariadb', 'shop'], table + insert.repeat(count));
}

/** Checks that all members have the same rows, and that no acknowledged row is missing. */
async function expectSameRows(): Promise<void> {
  const sums = 'SET wsrep_sync_wait = 3; CHECKSUM TABLE shop.numbers, shop.filler';
  const checksumsOn = (node: NodeName) =>
    must(node, 'docker', 'exec', container(), 'mariadb', '--execute', sums);
  expect(new Set(await Promise.all(NODES.map(checksumsOn))).size).toBe(1);
  await cluster.expectNothingLost();
}

it('a member with a fresh copy retries an interrupted upgrade of its tables without restarting', async () => {
  await waitUntilHealthy();
  await docker('stop');
  await must(JOINER, 'find', volume(), '-mindepth', '1', '-delete');
  await docker('start');
  const before = await startedAt(JOINER);
  await waitUntilHealthy();
  // Interrupt a statement of mariadb-upgrade, as a write from another member can.
  const interruptUpgrade = async () => {
    const sql = `SELECT concat('KILL QUERY ', id, ';') FROM information_schema.processlist WHERE db IN ('mysql', 'sys')`;
    const script = 'mariadb --skip-column-names --execute "$0" | mariadb';
    await runOn(JOINER, ['docker', 'exec', container(), 'sh', '-c', script, sql]);
    return log();
  };
  await eventually(interruptUpgrade, (output) => output.includes('Upgrade failed'));
  await eventually(hasUpgraded, Boolean, LONG_TIMEOUT_MS, 1_000);
  expect(await startedAt(JOINER)).toBe(before);
});

it('users can be changed while a member upgrades its system tables', async () => {
  await waitUntilHealthy();
  await docker('stop');
  await must(JOINER, 'rm', '-f', `${volume()}/mariadb_upgrade_info`);
  await docker('start');
  const before = await startedAt(JOINER);
  await eventually(
    () => runOn(JOINER, ['docker', 'exec', container(), 'healthy']),
    ({ exitCode }) => exitCode === 0,
    LONG_TIMEOUT_MS,
  );
  // A deadlock blocks these statements until `timeout` stops the client.
  const client = ['docker', 'exec', '--interactive', container(), 'timeout', '90', 'mariadb'];
  const input = 'CREATE USER visitor; DROP USER visitor;\n'.repeat(100);
  do {
    expect(await runOn(JOINER, client, { input })).toMatchObject({ exitCode: 0 });
  } while (!(await hasUpgraded()) && !(await log()).includes('mariadb-upgrade is blocked'));
  await eventually(hasUpgraded, Boolean, LONG_TIMEOUT_MS, 1_000);
  await insertFiller(100, 1);
  expect(await startedAt(JOINER)).toBe(before);
});

it('a member rejoins even if its tables are missing the last transaction, as after a full disk', async () => {
  await waitUntilHealthy();
  await docker('stop');
  // After only a few transactions, the other members would send older ones too.
  await insertFiller(2_000, 1);
  const writer = await startWriter('node1');
  const state = `${volume()}/grastate.dat`;
  const savedState = await must(JOINER, 'cat', state);
  const ahead = savedState.replace(/(?<=^seqno: +)\d+/m, (seqno) => String(Number(seqno) + 1));
  expect(ahead).not.toBe(savedState);
  await runOn(JOINER, ['tee', state], { input: ahead });
  await docker('start');
  await waitUntilHealthy();
  await writer.end();
  expect(await log()).not.toContain('IST started with wrong seqno');
  await expectSameRows();
});

it('a member rejoins even if the transfer of its missed transactions is interrupted', async () => {
  await docker('stop');
  await insertFiller(500, 120_000);
  const writer = await startWriter('node1');
  // Reset the transfer after its first 20 MB.
  const rule = ['INPUT', '-p', 'tcp', '--sport', '4568', '-m', 'connbytes', '--connbytes', '20000000:'];
  const counted = ['--connbytes-dir', 'both', '--connbytes-mode', 'bytes'];
  const reset = [...rule, ...counted, '-j', 'REJECT', '--reject-with', 'tcp-reset'];
  for (const node of OTHERS) await must(node, 'iptables', '-w', '-I', ...reset);
  try {
    await docker('start');
    await eventually(log, (output) => output.includes('Receiving IST failed'), LONG_TIMEOUT_MS, 1_000);
  } finally {
    for (const node of OTHERS) await must(node, 'iptables', '-w', '-D', ...reset);
  }
  await waitUntilHealthy();
  await writer.end();
  await expectSameRows();
});

it('a leader whose MariaDB process crashes releases its Consul session immediately', async () => {
  const leader = await waitUntilHealthy();
  const [{ Session: session }] = JSON.parse(await must(leader, 'consul-api', 'kv/service/mariadb/leader'));
  const sessions = () => must(leader, 'consul-api', 'session/list?consistent');
  expect(await sessions()).toContain(session);
  const before = await startedAt(leader);
  await runOn(leader, ['docker', 'exec', container(), 'pkill', '-KILL', '--exact', 'mariadbd']);
  await eventually(
    () => startedAt(leader),
    (since) => since !== before,
  );
  expect(await sessions()).not.toContain(session);
  await waitUntilHealthy();
});

it('two members that lost power at the same time rejoin the remaining member', async () => {
  const writer = await startWriter(JOINER);
  await writer.waitForRows();
  await Promise.all(OTHERS.map((node) => lab.kill(node)));
  await Promise.all(OTHERS.map((node) => lab.start(node)));
  await waitUntilHealthy();
  await writer.waitForRows();
  await writer.end();
  await expectSameRows();
});

testHungLeader(cluster);
