import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { type AppRecord, parseRecord } from '../../../src/app/record.ts';
import { covey, eventually, must, NODES, type NodeName, runOn } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from '../../e2e/up/notes-project.ts';

const APP = 'rebuilt';
const HOST = 'rebuilt.up.lab';
const CONTAINER_ID = `$(docker ps -q -f label=com.docker.compose.project=${APP})`;
let laptop: Laptop;
let isNode1Off = false;

const readRecord = async (): Promise<AppRecord> =>
  parseRecord(APP, await must('node3', 'consul', 'kv', 'get', `app/${APP}`));

const containerStart = (node: NodeName) =>
  must(node, 'sh', '-c', `docker inspect -f '{{.Id}} {{.State.StartedAt}}' ${CONTAINER_ID}`);

const waitForLease = (isCovered: boolean) =>
  eventually(
    () => must('node3', 'consul', 'kv', 'get', '-recurse', 'covey/lease/'),
    (leases) => leases.includes(`"${APP}"`) === isCovered,
  );

async function bootNode1(): Promise<void> {
  if (isNode1Off) await lab.start('node1');
  isNode1Off = false;
  await eventually(
    () => covey('node1', 'health'),
    ({ exitCode }) => exitCode === 0,
    120_000,
  );
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  const files = {
    'compose.yaml': notesCompose(),
    Dockerfile: NOTES_DOCKERFILE,
    release: 'one\n',
    '.env': 'PASSWORD=rebuilt-4711\n',
    'data/notes': 'seeded\n',
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
});
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  for (const node of NODES.filter((each) => each !== 'node1' || !isNode1Off))
    console.log(
      node,
      (await runOn(node, ['sh', '-c', `docker logs covey-peer 2>&1 | grep ${APP} | tail -n 20`])).stdout,
    );
});
afterAll(async () => {
  await bootNode1();
  await removeApp(APP);
  await laptop.remove();
});

it('gives a new app automatic failover, and states the trade-off', async () => {
  const output = await laptop.covey(
    APP,
    'up',
    '--domain',
    HOST,
    '--master',
    'node1',
    '--slave',
    'node3',
    '--yes',
  );
  expect(output).toContain('failover: automatic');
  expect(output).toContain('the app pauses while its master reaches neither its slave nor a majority');
  expect(await fetchPage('node3', HOST, '/notes')).toBe('seeded\n');
  await waitForLease(true);
});

it('changes the slave and the failover setting without restarting the app', async () => {
  const [started, { deploy_id: deployId, settings }] = [await containerStart('node1'), await readRecord()];
  await postForm(HOST, '/notes', 'copied');
  await laptop.covey(APP, 'up', '--slave', 'node2');
  expect(await readRecord()).toMatchObject({ slave: 'node2', deploy_id: deployId, settings });
  expect(await laptop.covey(APP, 'failover', APP, 'off')).toContain('failover: manual');
  await waitForLease(false);
  expect(await laptop.covey(APP, 'failover', APP, 'on')).toContain('failover: automatic');
  await waitForLease(true);
  await eventually(
    () => must('node3', 'ls', '/deploy'),
    (releases) => !releases.includes(String(deployId)),
  );
  expect(await containerStart('node1')).toBe(started);
});

it('fails over to the new slave and creates another replica, without a command', async () => {
  await postForm(HOST, '/notes', 'diverged');
  // A constant writer ensures that the master has newer data than any replica.
  await must(
    'node1',
    'sh',
    '-c',
    `docker exec -d ${CONTAINER_ID} sh -c 'while sleep 0.1; do date >> /data/clock; done'`,
  );
  // The slave must have seen a renewal of the new lease.
  const readLease = () => must('node2', 'consul', 'kv', 'get', 'covey/lease/node1');
  const lease = await readLease();
  await eventually(readLease, (renewed) => renewed !== lease);
  const since = Date.now();
  isNode1Off = true;
  await lab.kill('node1');
  await eventually(readRecord, ({ master }) => master === 'node2', 60_000);
  console.log(`failed over after ${Date.now() - since} ms`);
  const started = await containerStart('node2');
  await eventually(readRecord, ({ slave }) => slave === 'node3', 90_000);
  console.log(`new replica after ${Date.now() - since} ms`);
  expect(await fetchPage('node3', HOST, '/notes')).toContain('text=copied');
  expect(await containerStart('node2')).toBe(started);
});

it('keeps and reports the newer data of the old master when it becomes the slave', async () => {
  await bootNode1();
  const started = await containerStart('node2');
  await eventually(
    () => laptop.covey(APP, 'nodes'),
    (nodes) => /^node1 .*alive/m.test(nodes),
  );
  await laptop.covey(APP, 'move', APP, '--to', 'node2', '--slave', 'node1', '--wait');
  expect(await readRecord()).toMatchObject({ master: 'node2', slave: 'node1' });
  await eventually(
    () => covey('node3', 'status', '--json'),
    ({ stdout }) => /rebuilt_[^" ]*@\+diverged/.test(stdout),
  );
  const saved = await must(
    'node1',
    'sh',
    '-c',
    `cat /var/lib/buttervolume/snapshots/${APP}_*@+diverged/notes`,
  );
  expect(saved).toContain('text=diverged');
  expect(await containerStart('node2')).toBe(started);
});
