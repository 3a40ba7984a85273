import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { changePeerSettings, restorePeerSettings } from '../../e2e/peer-settings.ts';
import { covey, eventually, must, NODES, record, runOn } from '../../e2e/support.ts';
import { createLaptop, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const APP = 'picky';
const HOST_PATH = '/opt/picky';
const SUBNET = '10.231.7.0/24';
const COMPOSE = `services:
  web:
    build: .
    init: true
    env_file: .env
    volumes: ["${HOST_PATH}:/conf:ro", "./release:/release:ro", "./.env:/srv/.env:ro", "data:/data"]
networks:
  default: { ipam: { config: [{ subnet: "\${SUBNET}" }] } }
volumes:
  data:
`;

let laptop: Laptop;
let isNode1Off = false;

const status = async (...flags: string[]) =>
  JSON.parse((await covey('node1', 'status', '--json', ...flags)).stdout);
const failoverIs = (expected: string) =>
  eventually(
    async () => (await status()).risks.find(({ app }: { app: string }) => app === APP),
    ({ failover }) => failover === expected,
    45_000,
  );

async function clean(): Promise<void> {
  await removeApp(APP);
  for (const node of NODES) {
    await runOn(node, ['docker', 'network', 'rm', 'squatter']);
    await must(node, 'rm', '-rf', HOST_PATH);
  }
}

beforeAll(async () => {
  await clean();
  // If node2 could start the app, its zone would make it the best slave.
  await changePeerSettings((node) => ({ zone: node === 'node2' ? 'lyon' : 'paris' }));
  await eventually(
    () => must('node1', 'covey', 'nodes'),
    (table) => table.match(/paris|lyon/g)?.length === 3,
  );
  laptop = await createLaptop();
  await laptop.write(APP, { 'compose.yaml': COMPOSE, '.env': `SUBNET=${SUBNET}\n` }, NOTES_TEMPLATE);
  for (const node of ['node1', 'node3']) await must(node, 'mkdir', HOST_PATH);
});
afterAll(async () => {
  if (isNode1Off) await lab.start('node1');
  await eventually(
    () => covey('node1', 'health'),
    ({ exitCode }) => exitCode === 0,
    120_000,
  );
  await clean();
  await laptop.remove();
  await restorePeerSettings();
});

it('the plan of a new app warns about a named slave that lacks its host path', async () => {
  const plan = await laptop.covey(APP, 'up', '--plan', '--master', 'node1', '--slave', 'node2');
  expect(plan).toContain(`the slave node2 cannot start the app: host path ${HOST_PATH} does not exist`);
});

it('a new app gets the slave that has its host path', async () => {
  const plan = await laptop.covey(APP, 'up', '--yes', '--master', 'node1');
  expect(plan).not.toContain('would not fail over');
  expect(await record(APP)).toMatchObject({ slave: 'node3' });
  await failoverIs('automatic');
});

it('a drain chooses a new slave only if that node has the host path', async () => {
  const plannedNodes = async () => {
    const { moves } = JSON.parse((await covey('node1', 'drain', 'node1', '--plan', '--json')).stdout);
    return moves.find(({ app }: { app: string }) => app === APP)?.to;
  };
  expect(await plannedNodes()).toEqual({ master: 'node3', slave: 'node1' });
  await must('node2', 'mkdir', HOST_PATH);
  onTestFinished(async () => void (await must('node2', 'rmdir', HOST_PATH)));
  expect(await plannedNodes()).toEqual({ master: 'node3', slave: 'node2' });
});

it('a deploy warns about a slave that lacks the path, and status reports it until it is fixed', async () => {
  await must('node3', 'rmdir', HOST_PATH);
  await laptop.write(APP, { release: 'second' });
  const cause = `the slave node3 cannot start the app: host path ${HOST_PATH} does not exist`;
  expect.soft(await laptop.covey(APP, 'up', '--plan')).toContain(cause);
  expect(await laptop.covey(APP, 'up', '--yes')).toContain(cause);
  await failoverIs('none');
  expect((await status()).details).toContainEqual(
    expect.objectContaining({
      app: APP,
      reason: 'failover-blocked',
      fix: expect.stringContaining(HOST_PATH),
    }),
  );
  expect((await covey('node1', 'status', '--if-lost', 'node1')).stdout).toContain(cause);
  expect(await laptop.covey(APP, 'failover', APP)).toContain(`${cause}. On node3: Create`);

  await must('node3', 'mkdir', HOST_PATH);
  await failoverIs('automatic');
});

it('a subnet that is taken on the slave later is found without a deploy', async () => {
  await must('node3', 'docker', 'network', 'create', '--subnet', SUBNET, 'squatter');
  expect((await failoverIs('none')).reason).toContain('overlaps');
});

it('a change to a slave that would refuse the failover warns', async () => {
  const move = ['move', APP, '--to', 'node1', '--slave', 'node2', '--same-commit'];
  const cause = 'the slave node2 cannot start the app';
  expect.soft(await laptop.covey(APP, ...move, '--plan')).toContain(cause);
  expect(await laptop.covey(APP, ...move)).toContain(cause);
});

it('the slave refuses the failover for the reported cause, and takes over once that is fixed', async () => {
  await failoverIs('none');
  const since = new Date().toISOString();
  isNode1Off = true;
  await lab.kill('node1');
  await eventually(
    () => must('node2', 'sh', '-c', 'docker logs --since "$1" covey-peer 2>&1', 'sh', since),
    (log) => log.includes(`host path ${HOST_PATH} does not exist`),
  );
  await must('node2', 'mkdir', HOST_PATH);
  await eventually(
    async () => JSON.parse(await must('node2', 'consul', 'kv', 'get', `app/${APP}`)),
    ({ master }) => master === 'node2',
  );
});
