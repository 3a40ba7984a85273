// The master is lost in the middle of a deploy, and the app does not start cleanly on its slave.
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import type { StatusReply__Output as StatusReply } from '../../../src/generated/covey/v1/StatusReply.ts';
import { covey, eventually, must, runOn } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const APP = 'promised';
const HOST = 'promised.up.lab';
const FAULT = '/var/lib/covey/faults/begin:start@node1';
const POLL = { timeout: 90_000, interval: 1_000 };
/** The file `broken` makes the task fail, the worker crash and the database unhealthy. */
const COMPOSE = `x-service: &service
  build: .
  init: true
  volumes: ["data:/data"]
services:
  db:
    <<: *service
    command: sleep infinity
    healthcheck: { test: "test ! -e /data/broken", interval: 1s, retries: 2 }
  task:
    <<: *service
    command: test ! -e /data/broken
  worker:
    <<: *service
    restart: unless-stopped
    command: sh -c "test ! -e /data/broken && exec sleep infinity"
  web:
    <<: *service
    ports: ["80:8000"]
    environment: { ROUND: "\${ROUND}" }
    depends_on:
      db: { condition: service_healthy }
      task: { condition: service_completed_successfully }
volumes:
  data:
`;
let laptop: Laptop;
let isNode1Off = false;
let deploying: ReturnType<Laptop['attempt']> | undefined;

const status = async () => JSON.parse((await covey('node3', 'status', '--json')).stdout) as StatusReply;
const risk = async () => (await status()).risks.find(({ app }) => app === APP);
const problems = async () =>
  (await status()).details
    .filter(({ app, severity }) => app === APP && severity === 'error')
    .map(({ reason, subject }) => `${reason} ${subject}`.trim());
const inDatabase = (node: string, ...argv: string[]) => must(node, 'docker', 'exec', `${APP}-db-1`, ...argv);

beforeAll(async () => {
  laptop = await createLaptop('node1');
  await removeApp(APP);
  const files = {
    'compose.yaml': COMPOSE,
    Dockerfile: NOTES_DOCKERFILE,
    release: 'one\n',
    '.env': 'ROUND=1\n',
  };
  await laptop.write(APP, files, NOTES_TEMPLATE);
  await laptop.covey(APP, 'up', '--domain', HOST, '--master', 'node1', '--slave', 'node2', '--yes');
  await fetchPage('node3', HOST, '/release');
});
afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  const script = `covey status; covey history ${APP}; docker ps -a; docker logs covey-peer 2>&1 | grep ${APP} | tail -n 30`;
  console.log((await runOn('node2', ['sh', '-c', script])).stdout);
});
afterAll(async () => {
  if (isNode1Off) await lab.start('node1');
  await eventually(
    () => covey('node1', 'health'),
    ({ exitCode }) => exitCode === 0,
    120_000,
  );
  await must('node1', 'rm', '-f', FAULT, `${FAULT}.reached`);
  await removeApp(APP);
  await laptop.remove();
});

it('a stop replicates the last writes', async () => {
  await postForm(HOST, '/notes', 'last');
  await laptop.covey(APP, 'stop', APP);
  const newest = `ls -d /var/lib/buttervolume/snapshots/${APP}_data@* | tail -n 1`;
  expect(await must('node2', 'sh', '-c', `cat "$(${newest})/notes"`)).toContain('last');
  await laptop.covey(APP, 'start', APP);
});

it('the status reports an unhealthy service, except during an operation', async () => {
  await inDatabase('node1', 'touch', '/data/broken');
  const replicas = `ls /var/lib/buttervolume/snapshots/${APP}_data@*/broken`;
  await expect.poll(async () => (await runOn('node2', ['sh', '-c', replicas])).exitCode, POLL).toBe(0);
  await expect.poll(problems, POLL).toContain(`container-failing ${APP}-db-1`);
  expect((await risk())?.failover).toBe('automatic');

  await must('node1', 'sh', '-c', `mkdir -p "$(dirname "$1")" && echo wait > "$1"`, 'sh', FAULT);
  deploying = laptop.attempt(APP, ['env', 'set', APP, 'ROUND=2', '--yes']);
  await expect
    .poll(async () => (await runOn('node1', ['test', '-e', `${FAULT}.reached`])).exitCode, POLL)
    .toBe(0);
  expect(await problems()).toEqual([]);
});

it('the app fails over in the middle of that operation, although its services are broken', async () => {
  isNode1Off = true;
  await lab.kill('node1');
  deploying?.kill();
  await expect.poll(async () => (await risk())?.master, POLL).toBe('node2');
  await expect
    .poll(problems, POLL)
    .toEqual(
      expect.arrayContaining([
        `container-failing ${APP}-db-1`,
        `container-failing ${APP}-worker-1`,
        'service-down task',
        'service-down web',
      ]),
    );
});

it('the site starts as soon as its database has recovered', async () => {
  await inDatabase('node2', 'rm', '/data/broken');
  expect(await fetchPage('node3', HOST, '/notes')).toBe('text=last\n');
  expect(await fetchPage('node3', HOST, '/round')).toBe('1');
});

it('the old master removes its half-deployed copy when it returns', async () => {
  await lab.start('node1');
  isNode1Off = false;
  const containers = () => must('node1', 'docker', 'ps', '-aq', '--filter', `name=${APP}`);
  await expect.poll(containers, POLL).toBe('');
});
