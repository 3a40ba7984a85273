// `covey failover test` and `covey failover now` with Miniflux on PostgreSQL.
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../e2e/registry.ts';
import { covey, eventually, must, mustAll, runOn } from '../e2e/support.ts';
import { fetchPage, removeApp } from '../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../e2e/up/notes-project.ts';
import { GATEWAY } from '../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../real-apps/deployment.ts';
import { MINIFLUX_HOST } from '../real-apps/miniflux/client.ts';
import { SET_FLAGS_SCRIPT } from '../support/btrfs.ts';

const APP = 'feeds';
const feeds = useDeployment('miniflux', APP);
afterAll(async () => {
  await lab.start('node1');
  // The app is removed through node1.
  await eventually(() => must('node1', 'covey', 'failover', 'show', APP), Boolean);
});

/** `files` needs a data file next to its code, and a mounted one. `gate` never becomes healthy in a copy. */
const SIDECARS = `x-sidecar: &sidecar
  image: postgres:17-covey-lab
  entrypoint: [sleep, infinity]
  stop_signal: SIGKILL
services:
  files:
    <<: *sidecar
    volumes: [".:/app", "./store.db:/srv/store.db"]
    healthcheck: { test: "grep seed /app/app.sqlite && grep seed /srv/store.db", interval: 1s }
  gate:
    <<: *sidecar
    healthcheck: { test: "! grep 198.18.254 /etc/hosts", interval: 1s, start_period: 5m }
`;

const startTest = () => feeds.laptop.attempt(APP, ['failover', 'test', APP]);
const lastTest = async () => JSON.parse(await feeds.covey('failover', 'show', APP, '--json')).test;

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
    comparison: 'equal',
    found: expect.stringContaining('responds with 200'),
  });
  expect(await feeds.covey('status')).toMatch(/feeds +every 7 d +passed .* on node2, up in /);
  expect(await feeds.containers()).toEqual(before);
  await copyIsRemoved();
});

const NEWEST_REPLICA = `ls -d /var/lib/buttervolume/snapshots/${APP}_* | grep -v '@+' | sort -t@ -k2 | tail -1`;

it('a test finds a corrupted replica, and a full copy repairs it', async () => {
  const corrupt = `replica=$(${NEWEST_REPLICA})
    perl -e "$0" "$replica" 0; echo stray > "$replica/stray"; perl -e "$0" "$replica" 2`;
  async function corruptAndTest() {
    await must('node2', 'sh', '-ec', corrupt, SET_FLAGS_SCRIPT);
    return startTest();
  }
  // An increment that was already on its way does not inherit the damage.
  const { all } = await eventually(corruptAndTest, ({ exitCode }) => exitCode !== 0, 90_000);
  expect(all).toMatch(/its data is damaged: .* differs between node2 and node1, for example in "stray"/);
  await eventually(lastTest, ({ comparison }) => comparison === 'repaired', 60_000, 1_000);
  const status = await eventually(
    async () => (await covey('node1', 'status')).stdout,
    (text) => text.includes('@+mismatch on node2') && !text.includes('is damaged'),
  );
  expect(status).toContain('since repaired');
});

it('a manual test reports its time, and that the repaired replica equals the master', async () => {
  const output = await feeds.covey('failover', 'test', APP);
  expect(output).toMatch(/last test: passed .* on node2, up in /);
  expect(output).toContain('comparison: the replica equals the master');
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

describe("a tenant's app", () => {
  const [TENANT, SHOP] = ['tested-agency', 'testedshop'];
  const BASE = `${REGISTRY}/debian:1`;
  const COMPOSE = `services:
  web: { build: ., init: true, ports: ["80:8000"], volumes: ["data:/data"] }
  gate:
    build: .
    init: true
    command: sleep infinity
    volumes: ["data:/data"]
    healthcheck: { test: "! grep 198.18.254 /etc/hosts", interval: 1s, start_period: 5m }
volumes:
  data:
`;
  let token = '';
  const asTenant = (...args: string[]) => feeds.laptop.attempt(SHOP, args, { COVEY_TOKEN: token });
  async function mustAsTenant(...args: string[]): Promise<string> {
    const { exitCode, all } = await asTenant(...args);
    expect(exitCode, all).toBe(0);
    return all;
  }

  beforeAll(async () => {
    await removeApp(SHOP);
    await covey('node1', 'user', 'remove', TENANT);
    await startRegistry('node1');
    await push('node1', 'debian:trixie-slim', BASE);
    const limits = ['--repo', 'covey:*', '--domain', '*.tested.lab', '--disk', '20M'];
    await must('node1', 'covey', 'user', 'add', TENANT, '--role', 'tenant', ...limits);
    token = (await must('node1', 'covey', 'user', 'token', 'add', TENANT)).trim();
    const Dockerfile = NOTES_DOCKERFILE.replace('debian:trixie-slim', BASE);
    await feeds.laptop.write(SHOP, { 'compose.yaml': COMPOSE, Dockerfile, release: 'one\n' }, NOTES_TEMPLATE);
    await mustAsTenant('up', '--domain', 'shop.tested.lab', ...FIRST_PLACEMENT);
    await eventually(
      () => covey('node1', 'status'),
      ({ stdout }) => new RegExp(`${SHOP} .* automatic$`, 'm').test(stdout),
    );
  });
  afterAll(async () => {
    await removeApp(SHOP);
    await covey('node1', 'user', 'remove', TENANT);
    await stopRegistry('node1');
  });

  it('passes a test within the disk limit', async () => {
    await mustAsTenant('stop', SHOP, 'gate');
    onTestFinished(async () => void (await mustAsTenant('start', SHOP, 'gate')));
    expect(await mustAsTenant('failover', 'test', SHOP)).toContain('web:8000 responds with');
  });

  it('has its copy stopped when a volume and a container together exceed the limit', async () => {
    const cli = asTenant('failover', 'test', SHOP);
    onTestFinished(() => void cli.kill('SIGINT'));
    const id = (await copyHasStarted()).trim();
    const inCopy = (script: string) => ['docker', 'exec', id, 'sh', '-c', script];
    await must('node2', ...inCopy('head -c 14M /dev/urandom > /data/large'));
    // The copy may be removed before this command has finished.
    await runOn('node2', inCopy('head -c 8M /dev/urandom > /large'));
    const { exitCode, all } = await cli;
    expect(all).toMatch(new RegExp(`its 2[0-2]([.]\\d)? MiB exceed the disk limit of ${TENANT}`));
    expect(exitCode).not.toBe(0);
    await copyIsRemoved();
  }, 90_000);
});

it('`covey failover now` refuses while the master is alive', async () => {
  const { exitCode, all } = await feeds.laptop.attempt(APP, ['failover', 'now', APP, '--yes']);
  expect([exitCode === 0, all]).toEqual([false, expect.stringContaining('is alive')]);
});

it('a real failover cancels a test, and a deploy of the app does not wait for it', async () => {
  await feeds.covey('failover', 'off', APP);
  const cli = startTest();
  await copyHasStarted();
  await feeds.covey('env', 'set', APP, 'TZ=Europe/Paris', '--yes');
  await lab.kill('node1');
  const status = () => feeds.laptop.attempt(APP, ['status']);
  await eventually(status, ({ all }) => all.includes(`covey failover now ${APP}`), 60_000, 1_000);
  await feeds.covey('failover', 'now', APP, '--yes');
  expect((await cli).all).toContain(`was cancelled, because ${APP} is starting on node2`);
  expect(JSON.parse(await feeds.covey('failover', 'show', APP, '--json')).master).toBe('node2');
  await fetchPage(GATEWAY, MINIFLUX_HOST, '/healthcheck');
  await copyIsRemoved();
});
