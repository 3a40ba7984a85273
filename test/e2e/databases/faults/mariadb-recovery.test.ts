import { expect, it } from 'vitest';
import * as lab from '../../../../lab/lab.ts';
import { browser } from '../../../real-apps/browser.ts';
import { wordpress } from '../../../real-apps/wordpress/client.ts';
import { deploy, eventually, must, NODES, type NodeName, runOn } from '../../support.ts';
import {
  type DockerfileTransform,
  deployClient,
  LONG_TIMEOUT_MS,
  MASTER,
  useDatabaseCluster,
} from '../database-cluster.ts';
import { mariadb } from '../mariadb.ts';

/**
 * Builds on Debian 12 with a newer openssl, because Debian 12's cannot set the start of a
 * certificate's validity.
 */
const onBookworm: DockerfileTransform = (dockerfile) => `FROM debian:trixie-slim AS newer
RUN apt-get update && apt-get install -y --no-install-recommends openssl && mkdir /newer \\
 && ldd /usr/bin/openssl | awk '/\\// { print $(NF - 1) }' | xargs cp -Lt /newer /usr/bin/openssl
${dockerfile.replace('debian:trixie', 'debian:bookworm')}
COPY --from=newer /newer /newer
RUN { echo '#!/bin/sh'; echo 'exec /newer/ld-linux* --library-path /newer /newer/openssl "$@"'; } > /usr/local/bin/openssl \\
 && chmod 755 /usr/local/bin/openssl
`;

const cluster = useDatabaseCluster(mariadb, onBookworm);
const { app, container, exec, publish, query, waitForMemberStatus, waitUntilHealthy } = cluster;

const docker = (command: string, ...nodes: NodeName[]) =>
  Promise.all(nodes.map((node) => must(node, 'docker', command, container())));
const inMember = (node: NodeName, ...argv: string[]) => runOn(node, ['docker', 'exec', container(), ...argv]);
/** Runs SQL as the superuser on a node's member, once that member has caught up with the others. */
const queryAsRoot = (node: NodeName, sql: string) =>
  inMember(node, 'mariadb', '--skip-column-names', '--execute', `SET wsrep_sync_wait = 3; ${sql}`);

it('a deploy upgrades MariaDB under load and loses no row', { timeout: 2 * LONG_TIMEOUT_MS }, async () => {
  const version = async () => Number.parseFloat(await query('node1', 'SELECT version()'));
  const before = await version();
  const writer = await cluster.startWriter('node3');
  await writer.waitForRows();
  await publish((dockerfile) => dockerfile);
  await deploy('node1', app().http, '--master', MASTER);
  await waitUntilHealthy();
  await writer.waitForRows();
  const { rows, longest } = await writer.end();
  console.log(`newer: ${rows} rows, the longest time without one ${longest} ms`);
  await cluster.expectNothingLost();
  expect(await version()).toBeGreaterThan(before);
});

it('the cluster recovers automatically after all nodes lose power at once', {
  timeout: 2 * LONG_TIMEOUT_MS,
}, async () => {
  const writer = await cluster.startWriter('node3');
  await writer.waitForRows();
  await query('node1', "CREATE TABLE kept (what text); INSERT INTO kept VALUES ('of before')");
  await writer.end();
  await Promise.all(NODES.map((node) => lab.kill(node)));
  await Promise.all(NODES.map((node) => lab.start(node)));
  await waitUntilHealthy();
  // Check the cluster size, because three separate clusters would accept writes too.
  const size = ['mariadb', '--skip-column-names', '--execute', "SHOW STATUS LIKE 'wsrep_cluster_size'"];
  for (const node of NODES) expect(await must(node, 'docker', 'exec', container(), ...size)).toMatch(/\t3$/m);
  expect(await query('node2', 'SELECT what FROM kept')).toContain('of before');
  await cluster.expectNothingLost();
});

it('the cluster starts without a permanently lost node once an operator runs `begin`', {
  timeout: 2 * LONG_TIMEOUT_MS,
}, async () => {
  await waitUntilHealthy();
  // Flush all members, so that none is ahead of the one that will bootstrap the cluster.
  await query('node1', "INSERT INTO kept VALUES ('on all disks')");
  for (const node of NODES) await queryAsRoot(node, 'SELECT * FROM shop.kept; FLUSH ENGINE LOGS');
  await Promise.all(NODES.map((node) => lab.kill(node)));
  await Promise.all(['node1', 'node2'].map((node) => lab.start(node)));
  await waitForMemberStatus('node1', 'waiting for members that may have more: node3');
  await exec(['begin']);
  await eventually(
    () => cluster.members('node1'),
    (all) => [...all.values()].filter((role) => role !== undefined).length === 2,
    LONG_TIMEOUT_MS,
    1_000,
  );
  expect(await query('node2', 'SELECT what FROM kept')).toContain('of before');
  await lab.start('node3');
  await waitUntilHealthy();
});

it('members that are ahead of a member started with `begin` keep their data until `reinit`', {
  timeout: 2 * LONG_TIMEOUT_MS,
}, async () => {
  await waitUntilHealthy();
  await docker('stop', 'node1');
  await queryAsRoot('node2', "INSERT INTO shop.kept VALUES ('without node1')");
  for (const node of ['node2', 'node3'] as const) await docker('stop', node);
  await docker('start', 'node1');
  await waitForMemberStatus('node1', 'waiting for members that may have more: node2, node3');
  await exec(['begin']);
  await waitForMemberStatus('node1', 'db is the leader');
  await docker('start', 'node2', 'node3');
  for (const node of ['node2', 'node3'] as const) {
    await waitForMemberStatus(node, 'changes that the running cluster is missing');
    await inMember(node, 'reinit');
    await waitForMemberStatus(node, 'db is a follower');
  }
  expect((await queryAsRoot('node3', 'SELECT what FROM shop.kept')).stdout).toBe('of before\non all disks\n');
});

it('members keep their data if Consul loses its keys and an empty member starts a new cluster', {
  timeout: 2 * LONG_TIMEOUT_MS,
}, async () => {
  await waitUntilHealthy();
  for (const node of NODES) await docker('stop', node);
  await must('node1', 'consul', 'kv', 'delete', '-recurse', 'service/mariadb/');
  await must(
    'node1',
    'find',
    `/var/lib/buttervolume/volumes/${app().project}_data`,
    '-mindepth',
    '1',
    '-delete',
  );
  await docker('start', 'node1');
  await waitForMemberStatus('node1', 'db is the leader');
  await docker('start', 'node2', 'node3');
  for (const node of ['node2', 'node3'] as const)
    await waitForMemberStatus(node, 'belongs to a different cluster');
  await docker('restart', 'node1');
  await waitForMemberStatus('node1', 'belongs to a different cluster');
  await exec(['reinit']);
  await waitUntilHealthy();
  expect((await queryAsRoot('node1', 'SELECT what FROM shop.kept')).stdout).toContain('of before');
  await cluster.expectNothingLost();
});

it('WordPress uses the database from all nodes, and keeps serving when one node is lost', {
  timeout: LONG_TIMEOUT_MS,
}, async () => {
  const secrets = { 'db-password': await exec(['database', 'wordpress']), 'cookie-key': 'Sesame' };
  // Require TLS, or WordPress could connect without it unnoticed.
  await exec(['mariadb', '--execute', 'ALTER USER wordpress REQUIRE SSL']);
  await deployClient('wordpress', { secrets, composeFile: 'everywhere.yml' });
  const site = await browser('wordpress.lab');
  await wordpress.setUp(site, 'node2');
  await wordpress.logIn(site, 'node3');
  const { text, page, picture } = await wordpress.write(site, 'node2', 'By all nodes');
  for (const node of NODES) {
    expect((await site.ask(node, page)).body).toContain(text);
    expect((await site.ask(node, picture)).headers['content-type']).toBe('image/png');
  }
  const leader = await waitUntilHealthy();
  const lost = leader === 'node1' ? 'node2' : leader;
  await lab.kill(lost);
  try {
    await eventually(
      () => site.visit('node1', page),
      ({ status, body }) => status === 200 && body.includes(text),
      LONG_TIMEOUT_MS,
      1_000,
    );
  } finally {
    await lab.start(lost);
  }
  await waitUntilHealthy();
});
