// `covey failover test` and `covey failover now` with Miniflux on PostgreSQL.
import { afterAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { eventually, must, mustAll } from '../e2e/support.ts';
import { fetchPage } from '../e2e/up/laptop.ts';
import { GATEWAY } from '../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../real-apps/deployment.ts';
import { MINIFLUX_HOST } from '../real-apps/miniflux/client.ts';

const APP = 'feeds';
const feeds = useDeployment('miniflux', APP);
afterAll(async () => {
  await lab.start('node1');
  // The app is removed through node1.
  await eventually(() => must('node1', 'covey', 'failover', APP), Boolean);
});

/** `files` needs a linked and a mounted data file. `gate` never becomes healthy in a copy. */
const SIDECARS = `x-sidecar: &sidecar
  image: postgres:17-covey-lab
  entrypoint: [sleep, infinity]
  stop_signal: SIGKILL
services:
  files:
    <<: *sidecar
    volumes: [".:/app", "./store.db:/srv/store.db"]
    healthcheck: { test: "test -L /app/app.sqlite && grep seed /app/app.sqlite && grep seed /srv/store.db", interval: 1s }
  gate:
    <<: *sidecar
    healthcheck: { test: "! grep 198.18.254 /etc/hosts", interval: 1s, start_period: 5m }
`;

const startTest = () => feeds.laptop.attempt(APP, ['failover', 'test', APP]);
const lastTest = async () => JSON.parse(await feeds.covey('failover', APP, '--json')).test;

const copyContainers = () => must('node2', 'docker', 'ps', '--quiet', '--filter', 'name=covey-proof-gate');
const copyHasStarted = () => eventually(copyContainers, (ids) => ids.trim() !== '');

async function copyIsRemoved(): Promise<void> {
  const lists = ['docker ps -a', 'docker network ls', 'docker volume ls', 'docker images'];
  await eventually(
    async () => (await mustAll('node2', ...lists, 'ls /var/lib/buttervolume/backups')).join('\n'),
    (text) => !text.includes('proof'),
  );
}

it('a scheduled test starts the replica on the slave, and leaves the live containers alone', async () => {
  await feeds.laptop.write(APP, {
    'compose.override.yaml': SIDECARS,
    'app.sqlite': 'seed',
    'store.db': 'seed',
  });
  await feeds.covey('up', '--domain', MINIFLUX_HOST, ...FIRST_PLACEMENT);
  await feeds.covey('stop', APP, 'gate');
  const before = await feeds.containers();
  await eventually(
    () => feeds.covey('status').catch(String),
    (text) => /feeds .* automatic$/m.test(text),
  );
  expect(await feeds.covey('failover', 'test', APP, '--every', '7d')).toContain('every 7 d');
  const test = await eventually(lastTest, ({ when }) => when > 0, 120_000, 1_000);
  expect(test).toMatchObject({
    node: 'node2',
    error: '',
    found: expect.stringContaining('responds with 200'),
  });
  expect(await feeds.covey('status')).toMatch(/feeds +every 7 d +passed .* on node2, up in /);
  expect(await feeds.containers()).toEqual(before);
  await copyIsRemoved();
});

it('a manual test reports its time', async () => {
  expect(await feeds.covey('failover', 'test', APP)).toMatch(/last test: passed .* on node2, up in /);
  await feeds.covey('start', APP, 'gate');
});

it.each([
  ['Ctrl-C', async (cli: ReturnType<typeof startTest>) => void cli.kill('SIGINT')],
  ['a crash of the peer', () => must('node2', 'docker', 'restart', '--time', '0', 'covey-peer')],
])('%s removes the copy, and keeps the last result', async (_, interrupt) => {
  const before = await lastTest();
  const cli = startTest();
  await copyHasStarted();
  await interrupt(cli);
  expect((await cli).exitCode).not.toBe(0);
  await copyIsRemoved();
  expect(await lastTest()).toEqual(before);
});

it('`covey failover now` refuses while the master is alive', async () => {
  const { exitCode, all } = await feeds.laptop.attempt(APP, ['failover', 'now', APP, '--yes']);
  expect([exitCode === 0, all]).toEqual([false, expect.stringContaining('is alive')]);
});

it('a real failover cancels a test, and a deploy of the app does not wait for it', async () => {
  await feeds.covey('failover', APP, 'off');
  const cli = startTest();
  await copyHasStarted();
  await feeds.covey('env', 'set', APP, 'TZ=Europe/Paris', '--yes');
  await lab.kill('node1');
  const status = () => feeds.laptop.attempt(APP, ['status']);
  await eventually(status, ({ all }) => all.includes(`covey failover now ${APP}`), 60_000, 1_000);
  await feeds.covey('failover', 'now', APP, '--yes');
  expect((await cli).all).toContain(`was cancelled, because ${APP} is starting on node2`);
  expect(JSON.parse(await feeds.covey('failover', APP, '--json')).master).toBe('node2');
  await fetchPage(GATEWAY, MINIFLUX_HOST, '/healthcheck');
  await copyIsRemoved();
});
