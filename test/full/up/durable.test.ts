// An app that never syncs is replicated right after a write, and then gets durable writes. The tests run in order.
import { randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { stallDisk } from '../../../lab/degrade.ts';
import * as lab from '../../../lab/lab.ts';
import { UNPROMISED_REPLICA } from '../../../src/lease/decision.ts';
import { readLog } from '../../e2e/container-log.ts';
import { eventually, must, type NodeName, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { waitUntilAllReachable } from '../failover/cluster-state.ts';
import { ON_NODES, useProject } from './use-project.ts';

const APP = 'ledger';
const HOST = 'ledger.up.lab';
const GATEWAY = 'node3';
const SNAPSHOTS = '/var/lib/buttervolume/snapshots';
const COMPOSE_FILE = `services:
  web: { build: ., restart: unless-stopped, ports: ["80:8000"], environment: { UNSYNCED: "1" }, volumes: ["data:/data"] }
volumes: { data: }
`;

const project = useProject(APP);
let ca: string;
let rows = 0;

const send = (form?: { text: string }, within = 40_000) =>
  requestVia(GATEWAY, { host: HOST, path: '/notes', ca, within, ...(form && { form }) });

async function write(within?: number): Promise<{ text: string; status: number }> {
  const text = `row${++rows}x`;
  return { text, status: (await send({ text }, within)).status };
}

const setsOn = async (node: NodeName) =>
  (await must(node, 'ls', SNAPSHOTS))
    .split('\n')
    .filter((name) => new RegExp(`^${APP}_data@[^@]*$`).test(name));
const replicaOn = async (node: NodeName) =>
  must(node, 'cat', `${SNAPSHOTS}/${(await setsOn(node)).at(-1)}/notes`);

async function loadStatus() {
  const { risks, problems } = JSON.parse((await project.attempt('status', '--json')).stdout);
  return {
    risk: risks.find((each: { app: string }) => each.app === APP),
    problems: JSON.stringify(problems),
  };
}

const waitUntilActive = () =>
  eventually(
    loadStatus,
    ({ risk }) => risk.durability === 'active' && risk.failover === 'automatic',
    120_000,
  );

const promiseInConsul = async () =>
  (
    await runOn(GATEWAY, ['docker', 'exec', 'covey-consul', 'consul', 'kv', 'get', `covey/durable/${APP}`])
  ).stdout.trim();

/** Runs an action while four clients write. Returns their confirmed rows, and their other results. */
async function whileWriting(action: () => Promise<unknown>) {
  const confirmed: string[] = [];
  const failures: unknown[] = [];
  let isDone = false;
  const client = async () => {
    while (!isDone) {
      const result = await write().catch((error) => ({ text: String(error), status: 0 }));
      if (result.status === 201) confirmed.push(result.text);
      else failures.push(result);
      await pause(50); // The delay sets the client's write rate.
    }
  };
  const clients = Array.from({ length: 4 }, client);
  await eventually(
    async () => confirmed.length,
    (count) => count > 8,
  )
    .then(action)
    .finally(() => {
      isDone = true;
      return Promise.all(clients);
    });
  return { confirmed, failures };
}

const missingFrom = (notes: string, texts: readonly string[]) =>
  texts.filter((text) => !notes.includes(text));

beforeAll(async () => {
  await project.write(
    { 'compose.yaml': COMPOSE_FILE, Dockerfile: NOTES_DOCKERFILE, release: '1\n' },
    NOTES_TEMPLATE,
  );
  await project.covey('up', '--domain', HOST, ...ON_NODES);
  ca = await rootCertificate(GATEWAY);
  await eventually(loadStatus, ({ risk }) => risk.failover === 'automatic', 120_000);
});
afterAll(() => runOn('node2', ['docker', 'start', 'covey-peer']));

it('replicates each write long before the interval has passed, and retains few of those sets', async () => {
  const before = (await setsOn('node2')).length;
  for (let round = 0; round < 10; round++) {
    const { text } = await write();
    await eventually(
      () => replicaOn('node2'),
      (notes) => notes.includes(text),
      10_000,
    );
  }
  for (const node of ['node1', 'node2'] as const)
    expect((await setsOn(node)).length - before).toBeLessThan(7);
  const { risk } = await eventually(loadStatus, (status) => status.risk.writeLagMs > 0);
  expect(risk.bytesPerDay).toBeGreaterThan(0);
});

it('turns durable writes on without a restart, and then confirms a write only after the slave has it', async () => {
  const container = () => project.covey('exec', APP, 'web', '--', 'hostname');
  const before = await container();
  expect(await project.covey('up', '--durable', '--plan')).toContain('turn durable writes on');
  expect(await project.covey('up', '--durable', '--yes')).toContain('do not cover background jobs');
  expect(await container()).toBe(before);
  await waitUntilActive();
  for (let round = 0; round < 5; round++) {
    const { text, status } = await write();
    expect([status, await replicaOn('node2')]).toEqual([201, expect.stringContaining(text)]);
  }
});

it('fails no write during a deploy, a restart of both peers and a move', async () => {
  const { confirmed, failures } = await whileWriting(async () => {
    await project.write({ release: '2\n' });
    await project.covey('up', '--yes', '--wait');
    for (const node of ['node1', 'node2'] as const) {
      await must(node, 'docker', 'restart', 'covey-peer');
      await eventually(() => must(node, 'covey', 'debug', 'health'), Boolean);
    }
    await project.covey('move', APP, '--to', 'node2', '--wait');
    await project.covey('move', APP, '--to', 'node1', '--wait');
  });
  expect(failures).toEqual([]);
  await waitUntilActive();
  expect(missingFrom(await replicaOn('node2'), confirmed)).toEqual([]);
  expect((await setsOn('node2')).length).toBeLessThan(40);
});

it('confirms the write of a request that ends only when a move stops the app', async () => {
  const request = { host: HOST, path: '/late', ca, within: 60_000 };
  const late = requestVia(GATEWAY, { ...request, form: { text: 'lastwords' } });
  await eventually(
    () => requestVia(GATEWAY, request),
    ({ body }) => body === '1',
  );
  await project.covey('move', APP, '--to', 'node2', '--wait');
  expect((await late).status).toBe(201);
  expect((await send()).body).toContain('lastwords');
  await project.covey('move', APP, '--to', 'node1', '--wait');
});

it('fails no write during a change of the slave and a restore', async () => {
  const changed = await whileWriting(() =>
    project.covey('move', APP, '--to', 'node1', '--replica', 'node3', '--wait'),
  );
  await waitUntilActive();
  expect([changed.failures, missingFrom(await replicaOn('node3'), changed.confirmed)]).toEqual([[], []]);
  await project.covey('move', APP, '--to', 'node1', '--replica', 'node2', '--wait');
  await waitUntilActive();
  const restored = await whileWriting(() => project.covey('snapshot', 'restore', APP, '--yes', '--wait'));
  expect(restored.failures).toEqual([]);
  const { text } = await write();
  expect(await replicaOn('node2')).toBe((await send()).body);
  expect(await replicaOn('node2')).toContain(text);
});

it.each([
  ['slows writes down', 6_000, false],
  ['suspends the promise', 15_000, true],
])('%s, and fails none, while the disk of the slave stalls for %i ms', async (_, ms, isSuspended) => {
  await waitUntilActive();
  const since = new Date().toISOString();
  const { confirmed, failures } = await whileWriting(() => stallDisk('node2', ms));
  expect(failures).toEqual([]);
  expect((await readLog('node1', { since })).includes('confirmed without it')).toBe(isSuspended);
  await waitUntilActive();
  expect(missingFrom(await replicaOn('node2'), confirmed)).toEqual([]);
});

it('suspends the promise visibly while the slave is gone, and resumes it afterwards', async () => {
  await must('node2', 'docker', 'stop', 'covey-peer');
  const { text, status } = await write();
  expect([status, await promiseInConsul()]).toEqual([201, '']);
  expect((await write(5_000)).status).toBe(201);
  await eventually(loadStatus, ({ problems }) => problems.includes('confirms writes that are only on node1'));
  await must('node2', 'docker', 'start', 'covey-peer');
  await waitUntilActive();
  expect(await replicaOn('node2')).toContain(text);
});

it('rejects writes in strict mode while the slave is gone, and keeps the promise', async () => {
  await project.covey('failover', 'durable', APP, 'strict', '--wait');
  await waitUntilActive();
  await must('node2', 'docker', 'stop', 'covey-peer');
  expect((await write()).status).toBe(503);
  const { text, status } = await write(5_000);
  expect([status, await promiseInConsul()]).toEqual([503, expect.stringContaining('node2')]);
  expect(await send()).toMatchObject({ status: 200, body: expect.not.stringContaining(text) });
  await must('node2', 'docker', 'start', 'covey-peer');
  await eventually(write, (result) => result.status === 201, 90_000, 1_000);
  await project.covey('failover', 'durable', APP, 'on', '--wait');
});

it('loses no confirmed write in a power cut', async () => {
  await waitUntilActive();
  try {
    const { confirmed } = await whileWriting(() => lab.kill('node1'));
    const { body } = await eventually(
      () => send(undefined, 5_000),
      ({ status }) => status === 200,
      120_000,
    );
    expect([(await loadStatus()).risk.master, missingFrom(body, confirmed)]).toEqual(['node2', []]);
    expect((await write()).status).toBe(201);
  } finally {
    await lab.start('node1');
  }
  await waitUntilActive();
});

it('does not fail over while the promise is suspended, so the master returns with every write', async () => {
  // The app may have got a new replica before the peer of node1 has started.
  await waitUntilAllReachable();
  await project.covey('move', APP, '--to', 'node1', '--replica', 'node2', '--wait');
  await waitUntilActive();
  const since = new Date().toISOString();
  const stalling = stallDisk('node2', 20_000);
  await eventually(
    () => write().then(promiseInConsul),
    (promise) => promise === '',
  );
  const { text, status } = await write();
  // The app never syncs, so the power cut would lose the write on any server.
  await must('node1', 'sync', '--file-system', SNAPSHOTS);
  try {
    await Promise.all([lab.kill('node1'), stalling]);
    await eventually(
      () => readLog('node2', { since }),
      (log) => log.includes(UNPROMISED_REPLICA),
      120_000,
      1_000,
    );
    expect([status, (await loadStatus()).risk.master]).toEqual([201, 'node1']);
  } finally {
    await lab.start('node1');
  }
  await eventually(
    () => send(undefined, 5_000),
    ({ body }) => body.includes(text),
    120_000,
  );
  await waitUntilActive();
});

it('confirms a large upload only after the slave has all of it', async () => {
  const upload = { host: HOST, path: '/notes', ca, body: randomBytes(200_000_000), within: 60_000 };
  expect((await requestVia(GATEWAY, upload)).status).toBe(201);
  const newest = `${SNAPSHOTS}/${(await setsOn('node2')).at(-1)}/notes`;
  const digestOn = async (node: NodeName, file: string) => (await must(node, 'sha256sum', file)).slice(0, 64);
  expect(await digestOn('node2', newest)).toBe(
    await digestOn('node1', `${SNAPSHOTS}/../volumes/${APP}_data/notes`),
  );
});
