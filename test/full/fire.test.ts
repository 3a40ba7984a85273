import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { aptInstall } from '../../lab/host/apt.ts';
import * as lab from '../../lab/lab.ts';
import { pipe, run } from '../../lab/run.ts';
import { names } from '../../lab/settings.ts';
import { identify } from '../../src/app/identity.ts';
import { deploy, destroy, eventually, must, NODES, on, type PublishedApp, through } from '../e2e/support.ts';
import { startS3 } from '../support/s3.ts';
import { startSshd } from '../support/sshd.ts';

// All machines burn, with their disks and Consul's data, and what is left is a store of backups.

const HOST = 'guestbook.lab';
const PASSWORD = 'RESTIC_PASSWORD=correct horse battery staple';
const log = (line: string) => void process.stderr.write(`lab: ${line}\n`);
const stack = new AsyncDisposableStack();
let app: PublishedApp;
/** Outside of the machines: what they do not take with them. */
let outside: string;
/** Of the host, where the machines see it. */
let address: string;

beforeAll(async () => {
  outside = await mkdtemp(join(tmpdir(), 'covey-fire-'));
  stack.defer(() => rm(outside, { recursive: true }));
  address = (await lab.address('node1')).replace(/\d+$/, '1');
  const published = await lab.publish('examples/guestbook', 'fire', 'master');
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

/** A place for backups, and how machines reach it, which new ones have to be told. */
interface Place {
  url: string;
  credentials: Record<string, string>;
  /** Does what an operator does on a machine, as docs/guides/restore-backup.md says. */
  admit(node: string): Promise<void>;
  /** The last moment before the fire. */
  save?(): Promise<void>;
}

const PLACES: Record<string, () => Promise<Place>> = {
  'a folder of each node': async () => {
    // As if it were on a disk that is carried from the old machines to the new ones.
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
      // The slave sends it, and alone has it. A later place finds the app on other nodes.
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
        const { exitCode } = await on(node, trust, { input: await readFile(s3.certificate, 'utf8') });
        expect(exitCode).toBe(0);
      },
    };
  },
  'an SFTP server': async () => {
    await aptInstall(['openssh-server']);
    const sshd = await startSshd(outside, address);
    if (!sshd) throw new Error('There is no sshd.');
    stack.defer(sshd.stop);
    const own = join(outside, 'node-key');
    await writeFile(own, await must('node1', 'cat', '/etc/covey/ssh/id'), { mode: 0o600 });
    const letIn = await run(['ssh-keygen', '-y', '-f', own]);
    await writeFile(join(outside, 'authorized'), `${letIn}\n`);
    const [type, key] = (await readFile(`${sshd.key}.pub`, 'utf8')).split(' ');
    const known = `[${address}]:${sshd.port} ${type} ${key}\n`;
    return {
      url: `sftp://root@${address}:${sshd.port}/${outside}/by-sftp`,
      credentials: {},
      admit: async (node) => {
        const { exitCode } = await on(node, ['tee', '-a', '/etc/covey/ssh/known_hosts'], { input: known });
        expect(exitCode).toBe(0);
      },
    };
  },
};

/** Writes until told to stop; gives what was acknowledged, and when. */
function signing(prefix: string) {
  const signed: { text: string; at: number }[] = [];
  let isOver = false;
  const ended = (async () => {
    for (let count = 1; !isOver; count++) {
      const text = `${prefix} ${count}`;
      const { status } = await through('node3', { host: HOST, path: '/notes', form: { text } });
      expect(status).toBe(201);
      signed.push({ text, at: Date.now() });
      await pause(20);
    }
  })();
  ended.catch(() => undefined); // thrown by `end`
  return {
    signed,
    end: async () => {
      isOver = true;
      await ended;
    },
  };
}

it.each(Object.entries(PLACES))(
  'three new machines bring all back from %s, and no row is missing',
  async (name, open) => {
    const place = await open();
    const secrets = Object.entries(place.credentials).map(([key, value]) => `${key}=${value}`);
    const store = (...options: string[]) =>
      on('node2', ['covey', 'backup-store', place.url, ...options], {
        input: [PASSWORD, ...secrets].join('\n'),
      });
    for (const node of NODES) await place.admit(node);
    const set = await store();
    expect([set.exitCode, set.stderr]).toEqual([0, '']);

    const visitors = signing(name);
    await eventually(
      async () => visitors.signed.length,
      (count) => count > 20,
    );
    await must('node2', 'covey', 'backup', '--consul');
    await must('node2', 'covey', 'backup', app.name);
    const seen = visitors.signed.length;
    await eventually(
      async () => visitors.signed.length,
      (count) => count > seen + 20,
    );
    await visitors.end();
    await place.save?.();

    for (const node of NODES) await lab.remove(node, { log });
    await lab.up(3, { log });
    const began = performance.now();
    for (const node of NODES) await place.admit(node);
    const again = await store('--adopt');
    expect([again.exitCode, again.stderr]).toEqual([0, '']);
    await must('node2', 'covey', 'restore', '--consul', '--from-backup', '--yes');
    expect(await must('node2', 'covey', 'user', 'list')).toMatch(/fire-anna +viewer/);
    const { backups } = JSON.parse(await must('node2', 'covey', 'backups', app.name, '--json'));
    const back = await must('node2', 'covey', 'restore', '--all', '--from-backup', '--yes');
    const at = Number(backups.at(-1).at);
    expect(back).toContain(new Date(at).toISOString().slice(0, 19));
    expect(back).toContain('Restored 1 of 1 apps.');
    const { body } = await through('node1', { host: HOST, path: '/notes' });
    log(
      `all back from ${name} ${Math.round(performance.now() - began)} ms after the new machines were there`,
    );

    const rows = new Set(JSON.parse(body).map(({ text }: { text: string }) => text));
    const before = visitors.signed.filter((each) => each.at < at);
    expect(before.length).toBeGreaterThan(20);
    expect(before.filter(({ text }) => !rows.has(text))).toEqual([]);
  },
);
