// An app from git with two releases and a snapshot. Format 2 adds a secret, a user and backups.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { postNote } from '../../e2e/placement.ts';
import { startSftpStore } from '../../e2e/sftp-store.ts';
import {
  composeFile,
  must,
  NODES,
  type PublishedApp,
  publish,
  requestVia,
  runOn,
} from '../../e2e/support.ts';

/** An app that a released version stores, and the tests in which this version opens it. */
export interface StoredApp {
  title: string;
  name(): string;
  /** Runs the CLI of the released version, and therefore uses the oldest spellings. */
  write(): Promise<void>;
  declareTests(): void;
}

export const WAIT = { timeout: 180_000, interval: 1_000 };
const HOST = 'kept.lab';
const SECRET = 'correct-horse-4711';
const COMPOSE_WITH_SECRET = `${composeFile(HOST, '    secrets: [password]')}secrets:
  password: { external: true }
`;
const ALL_NOTES = 'text=first\ntext=second\ntext=third\n';

export const deployWithOldCli = ({ http }: PublishedApp, ...flags: string[]) =>
  must('node1', 'covey', 'deploy', http, 'master', ...flags);

/** Waits until every node serves this page. */
export async function expectPage(host: string, path: string, body: string): Promise<void> {
  for (const node of NODES)
    await expect.poll(() => requestVia(node, { host, path }), WAIT).toMatchObject({ status: 200, body });
}

async function coveyWithInput(input: string, ...args: string[]): Promise<void> {
  expect(await runOn('node2', ['covey', ...args], { input })).toMatchObject({ exitCode: 0 });
}

/** Sets a store that makes no backup on its own while the tests run. */
async function setBackupStore(cleanup: AsyncDisposableStack): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-formats-'));
  cleanup.defer(() => rm(directory, { recursive: true }));
  const { url, stop, admit } = await startSftpStore(directory);
  cleanup.defer(stop);
  for (const node of NODES) await admit(node);
  const hour = `${(new Date().getUTCHours() + 12) % 24}`.padStart(2, '0');
  const muchLater = ['--between', `${hour}:00-${hour}:01`, '--zone', 'UTC'];
  await coveyWithInput('RESTIC_PASSWORD=correct horse battery', 'backup-store', url, ...muchLater);
}

const whoIs = (token: string) =>
  must('node1', 'docker', 'exec', '-e', `COVEY_TOKEN=${token}`, 'covey-peer', 'covey', 'user', 'whoami');

/** @param cleanup gets the removal of the backup store */
export function gitApp(format: number, cleanup: AsyncDisposableStack): StoredApp {
  const compose = format >= 2 ? COMPOSE_WITH_SECRET : composeFile(HOST);
  let app: PublishedApp;
  let snapshot: string;
  let token: string;

  async function write(): Promise<void> {
    app = await publish('kept', { compose });
    if (format >= 2)
      await coveyWithInput(SECRET, 'secret', 'set', app.http, 'password', '--branch', 'master');
    await deployWithOldCli(app, '--master', 'node3', '--slave', 'node1');
    await postNote('node1', HOST, 'first');
    const printed = await must('node1', 'covey', 'snapshot', app.name);
    snapshot = /\S+_data@\S+/.exec(printed)?.[0] ?? printed;
    await publish('kept', { compose, release: 'two' });
    await deployWithOldCli(app, '--master', 'node3', '--slave', 'node1');
    await postNote('node1', HOST, 'second');
    if (format >= 2) {
      await must('node2', 'covey', 'user', 'add', 'anna', '--role', 'viewer');
      token = (await must('node2', 'covey', 'token', 'add', 'anna')).trim();
      await setBackupStore(cleanup);
      await must('node2', 'covey', 'backup', app.name);
      await must('node2', 'covey', 'backup', '--consul');
    }
    await postNote('node1', HOST, 'third');
  }

  function declareBackupTests(): void {
    it('is restored from its backup, and gets a new one in the same repository', async () => {
      await must('node2', 'covey', 'backup', 'restore', app.name, '--yes');
      await expectPage(HOST, '/notes', 'text=first\ntext=second\n');
      await must('node2', 'covey', 'backup', 'create', app.name);
      const { backups } = JSON.parse(await must('node2', 'covey', 'backup', 'list', app.name, '--json'));
      expect(backups).toHaveLength(2);
    });

    it("authenticates a user's token, also after the user is restored from the backup of Consul", async () => {
      expect(await whoIs(token)).toMatch(/anna.*viewer/s);
      await must('node2', 'covey', 'user', 'remove', 'anna');
      // A removed user still has an entry.
      await must('node2', 'covey', 'backup', 'restore', '--consul', '--overwrite', '--yes');
      await expect.poll(() => whoIs(token), WAIT).toMatch(/anna.*viewer/s);
    });
  }

  function declareTests(): void {
    it('has its data and the history of its deploys', async () => {
      await expectPage(HOST, '/notes', ALL_NOTES);
      const { operations } = JSON.parse(await must('node2', 'covey', 'app', 'history', app.name, '--json'));
      const deploys = operations.filter(({ operation }: { operation: string }) => operation === 'deploy');
      expect(deploys).toMatchObject([{ outcome: 'done' }, { outcome: 'done' }]);
    });

    it('is rolled back to its previous release', async () => {
      await must('node2', 'covey', 'rollback', app.name, '--code-only', '--yes');
      await expectPage(HOST, '/release', 'one\n');
      await expectPage(HOST, '/notes', ALL_NOTES);
    });

    if (format >= 2) declareBackupTests();

    it('is restored from its snapshot', async () => {
      await must('node2', 'covey', 'snapshot', 'restore', app.name, '--snapshot', snapshot, '--yes');
      await expectPage(HOST, '/notes', 'text=first\n');
    });

    it('moves to its replica with its volume, and with its secret if it has one', async () => {
      await must('node2', 'covey', 'move', app.name, '--to', 'node1', '--same-commit');
      await expectPage(HOST, '/notes', 'text=first\n');
      if (format >= 2)
        expect(await must('node2', 'covey', 'exec', app.name, '--', 'cat', '/run/secrets/password')).toBe(
          SECRET,
        );
    });
  }

  return { title: 'an app from git', name: () => app.name, write, declareTests };
}
