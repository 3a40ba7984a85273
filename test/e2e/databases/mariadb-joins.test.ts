import { expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { eventually, must, NODES, type NodeName, on } from '../support.ts';
import { clustered, outlastsHang } from './losses.ts';
import { mariadb } from './mariadb.ts';

const GENEROUS = 600_000;
const LATE = 'node3';
const OTHERS = NODES.filter((node) => node !== LATE);

const cluster = clustered(mariadb);
const { app, container, exec, whole, writing } = cluster;

const docker = (verb: string) => must(LATE, 'docker', verb, container());
const volume = () => `/var/lib/buttervolume/volumes/${app().project}_data`;
const started = (node: NodeName) =>
  must(node, 'docker', 'inspect', '--format', '{{.State.StartedAt}}', container());
const log = async () => {
  const { stdout, stderr } = await on(LATE, ['docker', 'logs', container()]);
  return stdout + stderr;
};

/** So many rows, each in a change of its own. */
async function change(count: number, bytes: number): Promise<void> {
  const insert = `INSERT INTO filler (what) VALUES (repeat('x', ${bytes}));\n`;
  const table = 'CREATE TABLE IF NOT EXISTS filler (id serial PRIMARY KEY, what mediumtext);\n';
  await exec(['mariadb', 'shop'], table + insert.repeat(count));
}

/** Each member has the same rows. */
async function expectSame(): Promise<void> {
  const sums = 'SET wsrep_sync_wait = 3; CHECKSUM TABLE shop.numbers, shop.filler';
  const ask = (node: NodeName) => must(node, 'docker', 'exec', container(), 'mariadb', '--execute', sums);
  expect(new Set(await Promise.all(NODES.map(ask))).size).toBe(1);
  await cluster.expectNothingLost();
}

it('a member with a new copy brings its own tables up to date, and stays in meanwhile', async () => {
  await whole();
  await docker('stop');
  await must(LATE, 'find', volume(), '-mindepth', '1', '-delete');
  await docker('start');
  const before = await started(LATE);
  await whole();
  // As a change of another member's does, it breaks off a statement of mariadb-upgrade.
  const breakOff = async () => {
    const sql = `SELECT concat('KILL QUERY ', id, ';') FROM information_schema.processlist WHERE db IN ('mysql', 'sys')`;
    const script = 'mariadb --skip-column-names --execute "$0" | mariadb';
    await on(LATE, ['docker', 'exec', container(), 'sh', '-c', script, sql]);
    return log();
  };
  await eventually(breakOff, (said) => said.includes('Upgrade failed'));
  await eventually(
    () => on(LATE, ['test', '-s', `${volume()}/mariadb_upgrade_info`]),
    ({ exitCode }) => exitCode === 0,
    GENEROUS,
    1_000,
  );
  expect(await started(LATE)).toBe(before);
});

it('a member joins whose tables did not get the last change, as on a full disk', async () => {
  await whole();
  await docker('stop');
  // After few the others would send older ones too.
  await change(2_000, 1);
  const writer = await writing('node1');
  const state = `${volume()}/grastate.dat`;
  const noted = await must(LATE, 'cat', state);
  const ahead = noted.replace(/(?<=^seqno: +)\d+/m, (seqno) => String(Number(seqno) + 1));
  expect(ahead).not.toBe(noted);
  await on(LATE, ['tee', state], { input: ahead });
  await docker('start');
  await whole();
  await writer.end();
  expect(await log()).not.toContain('IST started with wrong seqno');
  await expectSame();
});

it('a member joins though what it had missed broke off on the way', async () => {
  await docker('stop');
  await change(500, 120_000);
  const writer = await writing('node1');
  // After the first megabytes.
  const rule = ['INPUT', '-p', 'tcp', '--sport', '4568', '-m', 'connbytes', '--connbytes', '20000000:'];
  const counted = ['--connbytes-dir', 'both', '--connbytes-mode', 'bytes'];
  const reset = [...rule, ...counted, '-j', 'REJECT', '--reject-with', 'tcp-reset'];
  for (const node of OTHERS) await must(node, 'iptables', '-w', '-I', ...reset);
  try {
    await docker('start');
    await eventually(log, (said) => said.includes('Receiving IST failed'), GENEROUS, 1_000);
  } finally {
    for (const node of OTHERS) await must(node, 'iptables', '-w', '-D', ...reset);
  }
  await whole();
  await writer.end();
  await expectSame();
});

it('a member whose MariaDB crashes gives up the lead at once', async () => {
  const leader = await whole();
  const [{ Session: session }] = JSON.parse(await must(leader, 'consul-api', 'kv/service/mariadb/leader'));
  const sessions = () => must(leader, 'consul-api', 'session/list?consistent');
  expect(await sessions()).toContain(session);
  const before = await started(leader);
  await on(leader, ['docker', 'exec', container(), 'pkill', '-KILL', '--exact', 'mariadbd']);
  await eventually(
    () => started(leader),
    (since) => since !== before,
  );
  expect(await sessions()).not.toContain(session);
  await whole();
});

it('the member that is left takes in the two others, whose machines were off at once', async () => {
  const writer = await writing(LATE);
  await writer.more();
  await Promise.all(OTHERS.map((node) => lab.kill(node)));
  await Promise.all(OTHERS.map((node) => lab.start(node)));
  await whole();
  await writer.more();
  await writer.end();
  await expectSame();
});

outlastsHang(cluster);
