import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { removeMachines } from '../../lab/releases.ts';
import { identify } from '../../src/app/identity.ts';
import { FOLLOW_PREFIX } from '../../src/app/keys.ts';
import {
  deploy,
  destroy,
  dropSnapshots,
  must,
  NODES,
  type PublishedApp,
  requestVia,
  runOn,
} from '../e2e/support.ts';
import { copyExampleWithCaddyfile } from '../support/caddyfile-examples.ts';
import { type S3, startS3 } from '../support/s3.ts';
import {
  CONFIGURED_APPS,
  deployConfiguredApps,
  expectConfiguredAppsWork,
  readSettings,
  removeConfiguredApps,
} from './configured-apps.ts';

// Disaster recovery: all machines are lost with their disks and Consul's data, and only the backup
// store remains.

const HOST = 'guestbook.lab';
const PASSWORD = 'RESTIC_PASSWORD=correct horse battery staple';
const WAIT = { timeout: 60_000 };
const log = (line: string) => void process.stderr.write(`lab: ${line}\n`);
const stack = new AsyncDisposableStack();
let app: PublishedApp;
let s3: S3;
let settings: object;

beforeAll(async () => {
  const outside = await mkdtemp(join(tmpdir(), 'covey-fire-'));
  stack.defer(() => rm(outside, { recursive: true }));
  const hostAddress = (await lab.address('node1')).replace(/\d+$/, '1');
  s3 = await startS3(outside, hostAddress);
  stack.defer(s3.stop);
  const source = await mkdtemp(join(tmpdir(), 'covey-guestbook-'));
  stack.defer(() => rm(source, { recursive: true }));
  await copyExampleWithCaddyfile('guestbook', source);
  const published = await lab.publish(source, 'fire', 'master');
  app = { ...identify(published.http, 'master'), ...published };
  const clean = async () => {
    await destroy(app.http);
    await dropSnapshots(app);
    await removeConfiguredApps();
    for (const key of ['covey/backup', 'covey/users/fire-'])
      await must('node1', 'consul', 'kv', 'delete', '-recurse', key);
  };
  await clean();
  stack.defer(clean);
  // After a failure, the machines may be missing.
  stack.defer(async () => void (await lab.up(NODES.length, { log })));
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
  await must('node2', 'covey', 'user', 'add', 'fire-anna', '--role', 'viewer');
  await deployConfiguredApps();
}, 600_000);
afterAll(() => stack.disposeAsync());

/** Runs a command with the secrets of the S3 store on node2, after every peer has been made to trust its certificate. */
async function withStoreSecrets(...args: string[]): Promise<string> {
  const trust = ['docker', 'exec', '-i', 'covey-peer', 'tee', '-a', '/etc/ssl/certs/ca-certificates.crt'];
  const certificate = await readFile(s3.certificate, 'utf8');
  for (const node of NODES)
    expect(await runOn(node, trust, { input: certificate })).toMatchObject({ exitCode: 0 });
  const secrets = Object.entries(s3.credentials).map(([key, value]) => `${key}=${value}`);
  const input = [PASSWORD, ...secrets].join('\n');
  const result = await runOn('node2', ['covey', ...args], { input });
  expect(result).toMatchObject({ exitCode: 0, stderr: '' });
  return result.stdout;
}

/** Writes notes until `end` is called. `signed` lists the acknowledged notes with their times. */
function startWriter() {
  const signed: { text: string; at: number }[] = [];
  let isOver = false;
  const finished = (async () => {
    for (let count = 1; !isOver; count++) {
      const text = `note ${count}`;
      const { status } = await requestVia('node3', { host: HOST, path: '/notes', form: { text } });
      expect(status).toBe(201);
      signed.push({ text, at: Date.now() });
      await pause(20);
    }
  })();
  finished.catch(() => undefined); // `end` throws the error.
  return {
    signed,
    end: async () => {
      isOver = true;
      await finished;
    },
  };
}

it('three new machines restore everything from the backup store, and no backed-up row is missing', async () => {
  await withStoreSecrets('backup', 'store', s3.url);
  settings = await readSettings();
  for (const each of CONFIGURED_APPS) await must('node2', 'covey', 'backup', 'create', each, '--wait');
  const writer = startWriter();
  try {
    await expect.poll(() => writer.signed.length, WAIT).toBeGreaterThan(20);
    await must('node2', 'covey', 'backup', 'create', '--consul');
    await must('node2', 'covey', 'backup', 'create', app.name);
    const seen = writer.signed.length;
    await expect.poll(() => writer.signed.length, WAIT).toBeGreaterThan(seen + 20);
  } finally {
    await writer.end();
  }
  await must('node2', 'covey', 'app', 'follow', 'on', app.name);
  await must('node2', 'covey', 'app', 'maintenance', 'on', app.name);
  await must('node2', 'covey', 'backup', 'create', '--consul');

  await removeMachines({ log });
  await lab.up(NODES.length, { log });
  const startedAt = performance.now();
  const restoreOutput = await withStoreSecrets('cluster', 'restore', s3.url, '--yes');
  expect(await must('node2', 'covey', 'user', 'list')).toMatch(/fire-anna +viewer/);
  const { backups } = JSON.parse(await must('node2', 'covey', 'backup', 'list', app.name, '--json'));
  const at = Number(backups.at(-1).at);
  expect(restoreOutput).toContain(new Date(at).toISOString().slice(0, 19));
  expect(restoreOutput).toContain('Restored 3 of 3 apps.');
  expect((await requestVia('node1', { host: HOST, path: '/notes' })).status).toBe(503);
  await must('node2', 'covey', 'app', 'maintenance', 'off', app.name);
  const notes = () => requestVia('node1', { host: HOST, path: '/notes' });
  await expect.poll(notes, WAIT).toMatchObject({ status: 200 });
  const { body } = await notes();
  log(`restored ${Math.round(performance.now() - startedAt)} ms after the new machines were ready`);

  const rows = new Set(JSON.parse(body).map(({ text }: { text: string }) => text));
  const before = writer.signed.filter((each) => each.at < at);
  expect(before.length).toBeGreaterThan(20);
  expect(before.filter(({ text }) => !rows.has(text))).toEqual([]);
});

it('restores every setting of the apps', async () => {
  expect(settings).toMatchObject({ shop: { testIntervalMs: '604800000' } });
  // A deploy adds the services that each rule covers.
  expect(await readSettings()).toMatchObject(settings);
  expect(await must('node2', 'consul', 'kv', 'get', '-keys', FOLLOW_PREFIX)).toContain(app.name);
});

it('restores apps that work with their link, variables, secret, files and sign-in', expectConfiguredAppsWork);
