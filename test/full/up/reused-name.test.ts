import { afterAll, beforeAll, expect, it } from 'vitest';
import { covey, must, publish, runOn } from '../../e2e/support.ts';
import { removeApp } from '../../e2e/up/laptop.ts';

const APP = 'reused';
const BACKUPS = '/var/lib/buttervolume/reused-backups';
const WAIT = { timeout: 30_000, interval: 1_000 };
const compose = (command = '') => `services:
  web:
    build: .
    ${command && `command: ["sh", "-c", "${command}"]`}
    volumes: ["notes:/data"]
volumes:
  notes:
`;

/** Runs the CLI on node2, the only node that has the backup directory. */
const cli = (...args: string[]) => must('node2', 'covey', ...args);
const inApp = (script: string) => cli('exec', APP, '--', 'sh', '-c', script);
const up = (url: string) =>
  covey(
    'node2',
    'up',
    url,
    '--branch',
    'master',
    '--name',
    APP,
    '--master',
    'node1',
    '--slave',
    'node2',
    '--yes',
  );

async function notices(): Promise<{ reason: string; subject: string; fix: string }[]> {
  const { details } = JSON.parse((await covey('node2', 'status', '--json')).stdout);
  return details.filter(
    ({ kind, volume }: Record<string, string>) => kind === 'snapshot' && volume?.startsWith(`${APP}_`),
  );
}

/** Runs a command from the fix of the only notice in a shell. */
async function runSuggestion(verb: string): Promise<string> {
  await expect.poll(notices, WAIT).toHaveLength(1);
  const [{ fix } = { fix: '' }] = await notices();
  const command = fix.split('`').find((part) => part.startsWith(`covey ${verb}`));
  return must('node2', 'sh', '-c', `${command} --yes --wait`);
}

async function clean(): Promise<void> {
  await removeApp(APP);
  await cli('backup', 'store', '--remove', '--yes');
  await runOn('node2', ['rm', '-rf', BACKUPS]);
}
beforeAll(clean);
afterAll(clean);

it('clears the notice of a failed first deploy with the command that it names', async () => {
  const { http } = await publish('reused-broken', { compose: compose('echo x > /data/notes; exit 1') });
  expect((await up(http)).exitCode).not.toBe(0);
  expect(await runSuggestion('snapshot remove')).toContain('Deleted 1 snapshot on node1.');
  await expect.poll(notices, WAIT).toEqual([]);
});

it("keeps a destroyed app's data and backups for a new app of its name, until they are deleted", async () => {
  const { http } = await publish('reused-working', { compose: compose() });
  expect(await up(http)).toMatchObject({ exitCode: 0 });
  await must('node2', 'mkdir', BACKUPS);
  const input = 'RESTIC_PASSWORD=correct horse battery';
  expect(await runOn('node2', ['covey', 'backup-store', BACKUPS], { input })).toMatchObject({ exitCode: 0 });
  await cli('backup', APP);
  await inApp('echo last > /data/notes');
  await cli('destroy', APP, '--yes', '--wait');

  const { stdout, stderr } = await up(http);
  expect(stdout + stderr).toMatch(/covey snapshot restore reused --snapshot \S+@\+removed/);
  expect(await cli('backups', APP)).toContain('(earlier app)');
  expect(JSON.parse((await covey('node2', 'status', '--json')).stdout).backedUpAt ?? {}).not.toHaveProperty(
    APP,
  );
  await runSuggestion('snapshot restore');
  expect(await inApp('cat /data/notes')).toBe('last\n');
  await expect.poll(notices, WAIT).toEqual([]);

  await cli('snapshot', 'remove', APP, '--all', '--yes', '--wait');
  expect(await cli('snapshots', APP)).not.toContain('@+');
  await cli('destroy', APP, '--yes', '--wait');
  expect(await runSuggestion('snapshot remove')).toMatch(/Deleted \d+ snapshots on node1, node2/);
  expect((await covey('node2', 'snapshots', APP)).stderr).toContain('no snapshot');
});
