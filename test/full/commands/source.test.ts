import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  must,
  type PublishedApp,
  publish,
  record,
  runOn,
} from '../../e2e/support.ts';
import { removeApp } from '../../e2e/up/laptop.ts';

/** Runs the CLI on node2, the only node that has the backup directory. */
const cli = (...args: string[]) => must('node2', 'covey', ...args);
const inApp = (app: string, script: string) => cli('exec', app, '--', 'sh', '-c', script);

describe('covey source', () => {
  const TENANT = 'source-tenant';
  let first: PublishedApp;
  let second: PublishedApp;

  async function clean(): Promise<void> {
    await covey('node1', 'destroy', first.name, '--yes', '--wait');
    await destroy(second.http);
    await dropSnapshots(first);
    await covey('node1', 'user', 'remove', TENANT);
  }

  beforeAll(async () => {
    const compose = composeFile('source.lab');
    first = await publish('source-first', { compose, release: 'first' });
    second = await publish('source-second', { compose, release: 'second' });
    await clean();
  });
  afterAll(clean);

  it('deploys from another repository with the same name and data', async () => {
    await deploy('node1', first.http, '--master', 'node1', '--slave', 'node2');
    await inApp(first.name, 'echo kept > /data/notes');
    await must('node3', 'covey', 'source', first.name, second.http, '--yes');
    expect(await inApp(first.name, 'cat /srv/release /data/notes')).toBe('second\nkept\n');
    expect(await cli('source', first.name)).toContain('source-second');
    expect(await record(second.name)).toBeUndefined();
  });

  it('leaves the app alone for the old URL, a missing branch and a tenant', async () => {
    const before = await record(first.name);
    await cli('user', 'add', TENANT, '--role', 'tenant', '--repo', second.http);
    const token = (await cli('token', 'add', TENANT)).trim();
    const asTenant = ['env', `COVEY_TOKEN=${token}`, 'covey', 'source', first.name, second.http, '--yes'];
    const results = [
      await covey('node3', 'deploy', first.http, 'master'),
      await covey('node3', 'destroy', first.http, 'master', '--yes'),
      await covey('node3', 'source', first.name, '--branch', 'missing', '--yes'),
      await runOn('node3', asTenant),
    ];
    expect(results.map(({ exitCode }) => exitCode)).not.toContain(0);
    expect(await record(first.name)).toEqual(before);
  });

  it('rolls back across the change, and then moves with the new source', async () => {
    await cli('rollback', first.name, '--yes');
    expect(await inApp(first.name, 'cat /srv/release')).toBe('first\n');
    await deploy('node3', second.http, '--master', 'node2', '--slave', 'node1');
    expect(await inApp(first.name, 'cat /srv/release /data/notes')).toBe('second\nkept\n');
  });
});

describe('covey restore --from', () => {
  const BACKUPS = '/var/lib/buttervolume/source-backups';
  const compose = `services:
  web:
    build: .
    ports: ["80:8000"]
    environment: { PASSWORD: "\${PASSWORD}" }
    volumes: ["notes:/data"]
volumes:
  notes:
`;

  async function clean(): Promise<void> {
    for (const app of ['origin', 'renamed', 'replica']) await removeApp(app);
    await runOn('node2', ['consul', 'kv', 'delete', 'covey/backup-store']);
    for (const prefix of ['backup-upkeep/', 'backups/', 'backup-proofs/', 'former-names/'])
      await runOn('node2', ['consul', 'kv', 'delete', '-recurse', `covey/${prefix}`]);
    await runOn('node2', ['rm', '-rf', BACKUPS]);
  }

  beforeAll(async () => {
    await clean();
    const { http } = await publish('source-origin', { compose });
    const settings = ['--name', 'origin', '--domain', 'origin.lab', '--env', 'PASSWORD=secret'];
    await cli(
      'up',
      http,
      '--branch',
      'master',
      ...settings,
      '--master',
      'node1',
      '--slave',
      'node2',
      '--yes',
    );
    await inApp('origin', 'echo backed up > /data/notes');
    await must('node2', 'mkdir', BACKUPS);
    const store = ['covey', 'backup-store', BACKUPS, '--between', '01:00-01:01', '--zone', 'UTC'];
    expect((await runOn('node2', store, { input: 'RESTIC_PASSWORD=correct horse battery' })).exitCode).toBe(
      0,
    );
    await cli('backup', 'origin');
  });
  afterAll(clean);

  it('lists and verifies the backup of a renamed app', async () => {
    await cli('rename', 'origin', 'renamed');
    expect(await cli('backups')).toMatch(/^renamed .* origin$/m);
    await cli('verify', 'renamed');
  });

  it('creates a new app from that backup, with its variables and without its domain', async () => {
    await cli('restore', 'replica', '--from', 'renamed', '--from-backup', '--yes');
    expect(await inApp('replica', 'cat /data/notes; echo "$PASSWORD"')).toBe('backed up\nsecret\n');
    expect(await record('replica')).toMatchObject({ master: 'node2', domains: [] });
    await cli('domain', 'add', 'replica', 'replica.lab');
    expect(await record('replica')).toMatchObject({ domains: ['replica.lab'] });
  });

  it('restores the last state of a destroyed app from another node', async () => {
    await inApp('renamed', 'echo last > /data/notes');
    await cli('destroy', 'renamed', '--yes');
    await cli('restore', 'replica', '--from', 'renamed', '--yes');
    expect(await inApp('replica', 'cat /data/notes')).toBe('last\n');
  });
});
