// One cluster grows from one node to two and a witness. Each test continues with the cluster of the previous one.
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import type { NodesReply__Output as NodesReply } from '../../../src/generated/covey/v1/NodesReply.ts';
import type { StatusReply__Output as StatusReply } from '../../../src/generated/covey/v1/StatusReply.ts';
import { covey, eventually, must, runOn } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from '../../e2e/up/notes-project.ts';
import { LAB_OPTIONS, recreateLab } from './cluster.ts';

const APP = 'growing';
const HOST = 'growing.up.lab';
const POLL = { timeout: 120_000, interval: 2_000 };
let laptop: Laptop;

const status = async (node: string) =>
  JSON.parse((await covey(node, 'status', '--json')).stdout) as StatusReply;
const nodes = async () =>
  (JSON.parse(await must('node2', 'covey', 'node', 'list', '--json')) as NodesReply).nodes;
const waitForRisk = (expected: Partial<StatusReply['risks'][number]>) =>
  expect.poll(async () => (await status('node3')).risks[0], POLL).toMatchObject(expected);
const containerStart = (node: string) =>
  must(node, 'docker', 'inspect', '-f', '{{.Id}} {{.State.StartedAt}}', `${APP}-web-1`);

beforeAll(async () => {
  await recreateLab(1);
  laptop = await createLaptop('node1');
  const files = {
    'compose.yaml': notesCompose(),
    Dockerfile: NOTES_DOCKERFILE,
    release: 'one\n',
    '.env': 'PASSWORD=growing-4711\n',
    'data/notes': 'seeded\n',
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
});
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const script =
    'covey status; docker logs --tail 30 covey-peer 2>&1; docker logs --tail 10 covey-consul 2>&1';
  LAB_OPTIONS.log((await runOn('node2', ['sh', '-c', script])).stdout);
});
afterAll(async () => {
  await laptop?.remove();
  await recreateLab();
});

it('one node serves an app without a replica, and reports no problem', async () => {
  await laptop.covey(APP, 'up', '--domain', HOST, '--yes');
  expect(await fetchPage('node1', HOST, '/notes')).toBe('seeded\n');
  expect(await status('node1')).toMatchObject({ problems: [], risks: [{ slave: '', failover: 'none' }] });
});

it('a second node gets a replica of the app, without a restart', async () => {
  const started = await containerStart('node1');
  await lab.up(2, LAB_OPTIONS);
  await expect.poll(() => status('node1'), POLL).toMatchObject({ problems: [], risks: [{ slave: 'node2' }] });
  expect(await containerStart('node1')).toBe(started);
});

it('a witness enables automatic failover, and is refused as a slave', async () => {
  await lab.up(3, LAB_OPTIONS);
  await must('node3', '/opt/covey/node/install.sh', '--witness');
  await must('node3', 'docker', 'restart', 'covey-peer');
  await eventually(nodes, (all) => all.some(({ witness }) => witness));
  await waitForRisk({ failover: 'automatic', restartOn: 'node2' });
  // Consul gives a new server its vote only after the server has been healthy for 10 to 20 s.
  await eventually(
    () => must('node3', 'consul', 'operator', 'raft', 'list-peers'),
    (servers) => servers.match(/true/g)?.length === 3,
  );
  await lab.kill('node1');
  await waitForRisk({ master: 'node2', slave: '' });
  expect(await fetchPage('node2', HOST, '/notes')).toBe('seeded\n');
  const refused = await covey('node2', 'move', APP, '--to', 'node2', '--replica', 'node3', '--wait');
  expect(refused).toMatchObject({ exitCode: 72, stderr: expect.stringContaining('witness') });
  await expect
    .poll(async () => (await status('node2')).details.map(({ reason }) => reason), POLL)
    .toContain('slave-lost');
});
