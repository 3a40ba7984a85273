import { describe, expect, it } from 'vitest';
import { composeFile, deploy, must, type PublishedApp, publish, runOn } from '../e2e/support.ts';
import { addNote, page, testUpgradeFrom } from './upgrade.ts';

const HOST = 'vault.lab';
const SECRET = 'correct-horse-4711';
/** A directory that only node2 has. So the app runs there and has no slave to send its backups. */
const BACKUP_STORE = '/var/lib/buttervolume/upgrade-backups';

/** An app that serves its secret as the name of its release. */
const compose = `${composeFile(
  HOST,
  `    command: ["sh", "-c", "cp /run/secrets/password /srv/release; exec perl /srv/server.pl"]
    secrets: [password]`,
)}secrets:
  password: { external: true }
`;

let app: PublishedApp;
let token: string;

async function mustWithInput(input: string, ...argv: string[]): Promise<void> {
  expect(await runOn('node2', argv, { input })).toMatchObject({ exitCode: 0 });
}

async function writeSecretBackupAndToken(): Promise<void> {
  app = await publish('vault', { compose });
  await mustWithInput(SECRET, 'covey', 'secret', 'set', app.http, 'password', '--branch', 'master');
  await deploy('node2', app.http, '--master', 'node2');
  await addNote(HOST, 'backed-up');
  await must('node2', 'mkdir', BACKUP_STORE);
  const rarely = ['--between', '01:00-01:01', '--zone', 'UTC'];
  await mustWithInput(
    'RESTIC_PASSWORD=correct horse battery',
    'covey',
    'backup-store',
    BACKUP_STORE,
    ...rarely,
  );
  await must('node2', 'covey', 'backup', app.name);
  await addNote(HOST, 'later');
  await must('node2', 'covey', 'user', 'add', 'anna', '--role', 'viewer');
  token = (await must('node2', 'covey', 'token', 'add', 'anna')).trim();
}

describe('an upgrade from 0.2.0', () => {
  testUpgradeFrom('0.2.0', writeSecretBackupAndToken);

  it('a token that the old version issued authenticates its user', async () => {
    const withToken = ['docker', 'exec', '-e', `COVEY_TOKEN=${token}`, 'covey-peer'];
    expect(await must('node1', ...withToken, 'covey', 'whoami')).toMatch(/anna.*viewer/s);
  });

  it('a backup that the old version made is restored', async () => {
    await must('node2', 'covey', 'restore', app.name, '--from-backup', '--yes');
    expect(await page('node3', HOST, '/notes')).toBe('text=backed-up\n');
  });

  it('a secret that the old version stored reaches its app on another node', async () => {
    await must('node2', 'covey', 'move', app.name, '--to', 'node1', '--same-commit');
    expect(await page('node3', HOST, '/release')).toBe(SECRET);
  });
});
