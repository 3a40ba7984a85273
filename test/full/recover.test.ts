import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { removeMachines } from '../../lab/releases.ts';
import { postNote } from '../e2e/placement.ts';
import {
  covey,
  deploy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  requestVia,
  runOn,
} from '../e2e/support.ts';
import { clearWriteLogs, overlaps, writePeriods, writerCompose } from '../e2e/write-log.ts';

const HOST = 'recover.lab';
const LOST = ['node1', 'node2'];
const options = { log: (line: string) => process.stderr.write(`lab: ${line}\n`) };
let app: PublishedApp;

/** Repeats a shell command on a node until its output matches. */
const waitForOutput = (node: string, script: string, expected: RegExp) =>
  eventually(
    () => runOn(node, ['sh', '-c', script]),
    ({ stdout, stderr }) => expected.test(stdout + stderr),
    90_000,
    1_000,
  );
const waitForThreeVoters = () =>
  waitForOutput('node3', 'consul operator raft list-peers | grep -c true', /^3/);
const waitForNote = (node: string, note: string) =>
  eventually(
    () => requestVia(node, { host: HOST, path: '/notes' }),
    ({ body }) => body.includes(`text=${note}`),
  );

beforeAll(async () => {
  app = await publish('recover', { compose: writerCompose(HOST) });
  await clearWriteLogs();
});

afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  for (const node of NODES) {
    const script =
      'docker ps -a; docker logs --tail 20 covey-peer 2>&1; docker logs --tail 8 covey-consul 2>&1';
    options.log(`${node}:\n${(await runOn(node, ['sh', '-c', script])).stdout}`);
  }
});

// Other test files expect a cluster with its original keys, and no witness.
afterAll(async () => {
  await removeMachines(options);
  await lab.up(NODES.length, options);
});

it('a client agent is promoted to a voter while its app with automatic failover keeps running', async () => {
  await must('node2', '/opt/covey/node/install.sh', '--witness', '--zone', 'b');
  await must('node2', 'docker', 'restart', 'covey-peer');
  await waitForOutput('node3', 'covey node list --json', /"witness":true/);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node3');
  await postNote('node3', HOST, 'one');

  // covey demotes no node of three. With the peer stopped, the lease does not stop the app.
  const demote = `echo '{"server":false,"bootstrap_expect":0}' > /etc/covey/consul/cluster/role.json`;
  await must('node1', 'sh', '-ec', `docker stop covey-peer; ${demote}; docker restart covey-consul`);
  await waitForOutput('node1', `consul kv get app/${app.name}`, /"master"/);
  await must('node1', 'docker', 'start', 'covey-peer');
  await waitForOutput('node3', 'consul kv get covey/lease/node1', /"guarded":true/);
  await waitForNote('node3', 'one');
  await waitForOutput('node3', 'consul operator raft list-peers | grep -c true', /^2/);
  const startedAt = () =>
    must(
      'node1',
      'docker',
      'inspect',
      '-f',
      '{{.State.StartedAt}} {{.State.Status}}',
      `${app.project}-writer-1`,
    );
  const before = await eventually(startedAt, (state) => state.includes('running'));
  await waitForThreeVoters();
  expect(await startedAt()).toBe(before);
});

it('the survivor of three recovers the cluster and takes over the app', async () => {
  expect((await covey('node3', 'cluster', 'recover', '--plan')).exitCode).toBe(72);
  await waitForOutput('node3', `cat /var/lib/buttervolume/snapshots/${app.project}_data@*/notes`, /text=one/);
  // The last test reads the note from the disk of the lost master.
  await must('node1', 'sync');
  await Promise.all(LOST.map((node) => lab.kill(node)));
  await must('node3', 'docker', 'restart', 'covey-consul', 'covey-peer');
  await waitForOutput('node3', 'covey cluster recover --plan', /Lost nodes: node1, node2/);
  const output = await must('node3', 'covey', 'cluster', 'recover', '--confirm-lost', LOST.join());
  expect(output).toMatch(/covey failover now \S+/);
  await must('node3', 'covey', 'failover', 'now', app.name, '--yes');
  await waitForNote('node3', 'one');
  await postNote('node3', HOST, 'two');
});

it('the lost nodes boot together, stop without running the app, and rejoin on request', async () => {
  await Promise.all(LOST.map((node) => lab.start(node)));
  for (const node of LOST) {
    await waitForOutput(node, 'covey node doctor', /The cluster was recovered on node3/);
    await waitForOutput(
      node,
      "docker ps --format '{{.Names}}' | sort | xargs",
      /^covey-caddy covey-peer\s*$/,
    );
  }
  expect(await must('node1', 'cat', `/var/lib/buttervolume/volumes/${app.project}_data/notes`)).toContain(
    'text=one',
  );
  for (const node of LOST) await must(node, 'covey', 'cluster', 'rejoin');
  await waitForThreeVoters();
  await waitForNote('node1', 'two');
  expect(overlaps(await writePeriods())).toEqual([]);
});
