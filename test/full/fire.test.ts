import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { pipe } from '../../lab/run.ts';
import { names } from '../../lab/settings.ts';
import { identify } from '../../src/app/identity.ts';
import { startSftpStore } from '../e2e/sftp-store.ts';
import {
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  requestVia,
  runOn,
} from '../e2e/support.ts';
import { copyExampleWithCaddyfile } from '../support/caddyfile-examples.ts';
import { startS3 } from '../support/s3.ts';

// Disaster recovery: all machines are lost with their disks and Consul's data, and only the backup
// store remains.

const HOST = 'guestbook.lab';
const PASSWORD = 'RESTIC_PASSWORD=correct horse battery staple';
const log = (line: string) => void process.stderr.write(`lab: ${line}\n`);
const stack = new AsyncDisposableStack();
let app: PublishedApp;
/** A directory on the host, which survives the loss of the machines. */
let outside: string;
/** The host's address on the lab's network. */
let address: string;

beforeAll(async () => {
  outside = await mkdtemp(join(tmpdir(), 'covey-fire-'));
  stack.defer(() => rm(outside, { recursive: true }));
  address = (await lab.address('node1')).replace(/\d+$/, '1');
  const source = await mkdtemp(join(tmpdir(), 'covey-guestbook-'));
  stack.defer(() => rm(source, { recursive: true }));
  await copyExampleWithCaddyfile('guestbook', source);
  const published = await lab.publish(source, 'fire', 'master');
  app = { ...identify(published.http, 'master'), ...published };
  const clean = async () => {
    await destroy(app.http);
    for (const key of ['covey/backup', 'covey/users/fire-'])
      await must('node1', 'consul', 'kv', 'delete', '-recurse', key);
  };
  await clean();
  stack.defer(clean);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
  await must('node2', 'covey', 'user', 'add', 'fire-anna', '--role', 'viewer');
});
afterAll(() => stack.disposeAsync());

/** A backup store and the setup that each new machine needs to reach it. */
interface BackupTarget {
  url: string;
  credentials: Record<string, string>;
  /** Gives a machine access to the store, as described in docs/guides/backups.md. */
  admit(node: string): Promise<void>;
  /** Runs just before the machines are destroyed. */
  save?(): Promise<void>;
}

const BACKUP_TARGETS: Record<string, () => Promise<BackupTarget>> = {
  'a directory on each node': async () => {
    // Simulates a disk that is carried from the old machines to the new ones.
    const [url, disk] = ['/var/lib/buttervolume/disk', join(outside, 'disk')];
    await mkdir(disk);
    const inMachine = (node: string, ...argv: string[]) => [
      'docker',
      'exec',
      '-i',
      names.machine(node),
      ...argv,
    ];
    return {
      url,
      credentials: {},
      admit: async (node) => {
        await must(node, 'sh', '-ec', 'rm -rf "$1"; mkdir "$1"', 'sh', url);
        await pipe(['tar', '-C', disk, '-c', '.'], inMachine(node, 'tar', '-C', url, '-x'));
      },
      // Only node2 has the backup, because the slave sends it. This store must be tested first: in
      // later cases, the app is on other nodes.
      save: async () => {
        await pipe(inMachine('node2', 'tar', '-C', url, '-c', '.'), ['tar', '-C', disk, '-x']);
      },
    };
  },
  'an S3-compatible store': async () => {
    const s3 = await startS3(outside, address);
    stack.defer(s3.stop);
    const trust = ['docker', 'exec', '-i', 'covey-peer', 'tee', '-a', '/etc/ssl/certs/ca-certificates.crt'];
    return {
      ...s3,
      admit: async (node) => {
        const { exitCode } = await runOn(node, trust, { input: await readFile(s3.certificate, 'utf8') });
        expect(exitCode).toBe(0);
      },
    };
  },
  'an SFTP server': async () => {
    const { stop, ...store } = await startSftpStore(outside);
    stack.defer(stop);
    return { ...store, credentials: {} };
  },
};

/** Writes notes until `end` is called. `signed` lists the acknowledged notes with their times. */
function startWriter(prefix: string) {
  const signed: { text: string; at: number }[] = [];
  let isOver = false;
  const finished = (async () => {
    for (let count = 1; !isOver; count++) {
      const text = `${prefix} ${count}`;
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

/** The integration tests restore from each kind of store, so `npm run test:full` needs only one. */
const targets = Object.entries(BACKUP_TARGETS).filter(
  ([name]) => process.env.TEST_MODE !== 'full' || name === 'an S3-compatible store',
);

it.each(targets)(
  'three new machines restore everything from %s, and no backed-up row is missing',
  async (name, open) => {
    const target = await open();
    const secrets = Object.entries(target.credentials).map(([key, value]) => `${key}=${value}`);
    const store = (...options: string[]) =>
      runOn('node2', ['covey', 'backup-store', target.url, ...options], {
        input: [PASSWORD, ...secrets].join('\n'),
      });
    for (const node of NODES) await target.admit(node);
    const set = await store();
    expect([set.exitCode, set.stderr]).toEqual([0, '']);

    const writer = startWriter(name);
    await eventually(
      async () => writer.signed.length,
      (count) => count > 20,
    );
    await must('node2', 'covey', 'backup', '--consul');
    await must('node2', 'covey', 'backup', app.name);
    const seen = writer.signed.length;
    await eventually(
      async () => writer.signed.length,
      (count) => count > seen + 20,
    );
    await writer.end();
    await target.save?.();

    for (const node of NODES) await lab.remove(node, { log });
    await lab.up(3, { log });
    const startedAt = performance.now();
    for (const node of NODES) await target.admit(node);
    const again = await store('--adopt');
    expect([again.exitCode, again.stderr]).toEqual([0, '']);
    await must('node2', 'covey', 'restore', '--consul', '--from-backup', '--yes');
    expect(await must('node2', 'covey', 'user', 'list')).toMatch(/fire-anna +viewer/);
    const { backups } = JSON.parse(await must('node2', 'covey', 'backups', app.name, '--json'));
    const restoreOutput = await must('node2', 'covey', 'restore', '--all', '--from-backup', '--yes');
    const at = Number(backups.at(-1).at);
    expect(restoreOutput).toContain(new Date(at).toISOString().slice(0, 19));
    expect(restoreOutput).toContain('Restored 1 of 1 apps.');
    const { body } = await requestVia('node1', { host: HOST, path: '/notes' });
    log(
      `all back from ${name} ${Math.round(performance.now() - startedAt)} ms after the new machines were there`,
    );

    const rows = new Set(JSON.parse(body).map(({ text }: { text: string }) => text));
    const before = writer.signed.filter((each) => each.at < at);
    expect(before.length).toBeGreaterThan(20);
    expect(before.filter(({ text }) => !rows.has(text))).toEqual([]);
  },
);
