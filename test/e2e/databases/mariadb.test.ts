// The example mariadb-cluster. The files in `faults` lose its leader and its nodes.
import { expect, it } from 'vitest';
import { eventually, must, NODES, type NodeName, runOn } from '../support.ts';
import { deployClient, LONG_TIMEOUT_MS, useDatabaseCluster } from './database-cluster.ts';
import { mariadb } from './mariadb.ts';

const { container, exec, query } = useDatabaseCluster(mariadb);

const inMember = (node: NodeName, ...argv: string[]) => runOn(node, ['docker', 'exec', container(), ...argv]);
/** Runs SQL as the superuser on a node's member, once that member has caught up with the others. */
const queryAsRoot = (node: NodeName, sql: string) =>
  inMember(node, 'mariadb', '--skip-column-names', '--execute', `SET wsrep_sync_wait = 3; ${sql}`);

it('a user cannot access another database or create an unreplicated table', async () => {
  const password = (await exec(['database', 's_op'])).trim();
  const other = `mysql://s_op:${password}@172.17.0.1:3306`;
  const connectTo = (database: string) =>
    inMember('node1', ...mariadb.client(`${other}/${database}`, 'SELECT 1'));
  expect(await connectTo('s_op')).toMatchObject({ exitCode: 0 });
  expect(await connectTo('shop')).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('Access denied'),
  });
  await expect(query('node1', 'CREATE TABLE alone (id int) ENGINE = MyISAM')).rejects.toThrow(/Galera/);
});

it('the backups app restores a database to a point in time', { timeout: LONG_TIMEOUT_MS }, async () => {
  const secrets = { 'db-password': await exec(['database', '--backups']) };
  const backups = await deployClient('mariadb-backups', { secrets });
  const dumpAt = (when: string, database = 'shop') =>
    must('node1', 'covey', 'exec', backups.name, 'backups', '--', 'past', when, database);
  await query('node1', "CREATE TABLE orders (what text); INSERT INTO orders VALUES ('of the morning')");
  await eventually(
    () => dumpAt('now'),
    (output) => output.includes('of the morning'),
    LONG_TIMEOUT_MS,
  );
  const now = async () => (await query('node1', "SELECT date_format(now(), '%Y-%m-%dT%H:%i:%sZ')")).trim();
  const written = await now();
  // The restore point has a resolution of one second.
  const before = await eventually(now, (time) => time > written);
  await eventually(now, (time) => time > before);
  await query('node1', 'DELETE FROM orders');
  await eventually(
    () => dumpAt('now'),
    (output) => !output.includes('of the morning'),
    LONG_TIMEOUT_MS,
  );
  expect(await dumpAt(before)).toContain('of the morning');
  // Load the full dump, as for a new cluster. All members must then have the data and the users.
  const all = await dumpAt(before, '--all');
  await queryAsRoot('node1', 'DROP DATABASE shop; DROP USER shop');
  await exec(['mariadb'], all);
  for (const node of NODES) {
    const { stdout } = await queryAsRoot(node, 'SELECT what FROM shop.orders; SHOW GRANTS FOR shop');
    expect(stdout).toMatch(/of the morning.*ON `shop`/s);
  }
  expect(await query('node2', 'SELECT what FROM orders')).toContain('of the morning');
});
