// The master is lost in the middle of a deploy, and the app does not start cleanly on its slave.
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import type { StatusReply__Output as StatusReply } from '../../../src/generated/covey/v1/StatusReply.ts';
import { waitForPeer } from '../../e2e/peer-settings.ts';
import { covey, must, NODES, runOn } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const APP = 'promised';
const HOST = 'promised.up.lab';
const FAULT = '/var/lib/covey/faults/begin:start@node1';
const POLL = { timeout: 90_000, interval: 1_000 };
/**
 * The file `broken` makes the task fail, the worker crash and the database unhealthy. The file
 * `migrated` only makes the task fail.
 */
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
    command: test ! -e /data/broken -a ! -e /data/migrated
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
let offNode: string | undefined;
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
  if (offNode) await lab.start(offNode);
  await Promise.all(NODES.map(waitForPeer));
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
  offNode = 'node1';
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
  offNode = undefined;
  const containers = () => must('node1', 'docker', 'ps', '-aq', '--filter', `name=${APP}`);
  await expect.poll(containers, POLL).toBe('');
});

it('the site starts after a reboot, although its task fails', async () => {
  await waitForPeer('node1');
  await expect.poll(async () => (await risk())?.failover, POLL).toBe('automatic');
  await laptop.covey(APP, 'failover', APP, 'on', '--after', '5m', '--wait');
  await inDatabase('node2', 'sh', '-c', 'touch /data/migrated && sync -f /data');
  offNode = 'node2';
  await lab.kill('node2');
  await lab.start('node2');
  offNode = undefined;
  await waitForPeer('node2');
  await expect.poll(() => fetchPage('node3', HOST, '/notes'), POLL).toBe('text=last\n');
  await expect.poll(problems, POLL).toContain('service-down task');
  expect((await risk())?.master).toBe('node2');
});

it('the site is back after a restart that its task has made fail', async () => {
  const { exitCode, all } = await laptop.attempt(APP, ['restart', APP, '--wait']);
  expect([exitCode === 0, all]).toEqual([false, expect.stringMatching(/task.* exited with/)]);
  expect(await fetchPage('node3', HOST, '/notes')).toBe('text=last\n');
});

it('the site is back after a partial deploy that its task has made fail', async () => {
  const change = '{ environment: { ROUND: "3" } }';
  await laptop.write(APP, { 'compose.override.yaml': `services: { task: ${change}, web: ${change} }\n` });
  const { exitCode, all } = await laptop.attempt(APP, ['up', '--yes', '--wait']);
  expect([exitCode === 0, all]).toEqual([false, expect.stringMatching(/task.* exited with/)]);
  expect(await fetchPage('node3', HOST, '/round')).toBe('1');
  // Only the start step of a partial deploy names its services.
  expect(all).toMatch(/The step "start .*task, web.*" failed/);
});
