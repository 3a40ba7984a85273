import { randomBytes } from 'node:crypto';
import { glob, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { parseBackupState } from '../../../../../src/handlers/backups/backup-state.ts';
import { backupProblems } from '../../../../../src/handlers/backups/problems.ts';
import { createBackupRetention } from '../../../../../src/handlers/backups/store/retention.ts';
import { createUpkeep } from '../../../../../src/handlers/backups/store/upkeep.ts';
import type { UpkeepTask } from '../../../../../src/handlers/backups/store/upkeep-state.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { useDisk } from '../../../../support/disk-fixture.ts';
import { APP, createBackupCluster, MEMORY } from '../backup-cluster.ts';
import { fillUp, mountSmallDisk, signal } from '../restic/stores.ts';

useDisk();
afterAll(() => rm(MEMORY, { recursive: true, force: true }));

let cluster: Awaited<ReturnType<typeof createBackupCluster>>;

beforeEach(async () => {
  cluster = await createBackupCluster();
  cluster.backdate();
  await mountSmallDisk(cluster.url, '8M');
  await cluster.write('first');
  await cluster.set({ keep: 'off' });
});

const backupState = () => parseBackupState([...cluster.kv.entries.values()]);

function upkeep(task: UpkeepTask): Promise<boolean> {
  const { kv, restic, where, deps } = cluster;
  const retention = createBackupRetention({ kv, restic, backupStore: where, checkClock: () => null });
  return createUpkeep({ node: 'n1', kv, restic, backupStore: where, retention })(task, deps.acquire, signal);
}

/** Adds a backup of the size of `megabytes`, dated January 1 of that year. */
async function addOldBackup(app: string, year: number, megabytes = 0): Promise<void> {
  const { cluster: id } = (await cluster.where.open(signal)).settings;
  const args = ['backup', '--stdin', '--no-cache', '--time', `${year}-01-01 00:00:00`];
  await runCommand('restic', [...args, '--tag', `${app},cluster:${id}`], {
    env: { RESTIC_REPOSITORY: cluster.url, RESTIC_PASSWORD: 'correct horse battery' },
    input: randomBytes(megabytes * 1_000_000 + 1),
  });
}

const yearsOf = async (app: string) =>
  (await cluster.deps.backups.list(app, signal)).map(({ at }) => new Date(at).getUTCFullYear());

it('frees space for a backup when the store is full', async () => {
  await addOldBackup(APP, 2019, 4);
  await addOldBackup(APP, 2020);
  await fillUp(cluster.url);
  await cluster.set({ url: '', keep: '1d:1w' });
  await cluster.backup();
  expect(await yearsOf(APP)).toEqual([new Date().getUTCFullYear()]);
  expect(backupState().last.get(APP)).toEqual({ good: expect.objectContaining({ node: 'n2' }) });
});

it('applies a changed retention at once, and keeps the backups of apps that are gone', async () => {
  for (const year of [2019, 2020]) for (const app of [APP, 'gone.12345']) await addOldBackup(app, year, 1);
  const packs = async () => (await Array.fromAsync(glob('data/*/*', { cwd: cluster.url }))).length;
  const before = await packs();
  expect(await upkeep('prune')).toBe(false);
  await cluster.set({ url: '', keep: '1d:1w' });
  expect([await upkeep('prune'), await upkeep('prune')]).toEqual([true, false]);
  expect([await yearsOf(APP), await yearsOf('gone.12345')]).toEqual([[2020], [2019, 2020]]);
  expect(await packs()).toBeLessThan(before);
});

it('reports a missing pack as a problem, and clears it when the repository is intact again', async () => {
  await cluster.backup();
  const [pack = ''] = await Array.fromAsync(glob('data/*/*', { cwd: cluster.url }));
  await runCommand('mv', [join(cluster.url, pack), join(cluster.url, 'aside')]);
  await expect(upkeep('check')).rejects.toMatchObject({ code: 'failed' });
  expect(backupProblems(backupState(), [], Date.now())).toMatchObject([
    { reason: 'backup-check-failed', message: expect.stringMatching(/pack \w+: does not exist/) },
  ]);
  await runCommand('mv', [join(cluster.url, 'aside'), join(cluster.url, pack)]);
  expect(await upkeep('check')).toBe(false);
  await cluster.set({ url: '', every: '1d' });
  expect(await upkeep('check')).toBe(true);
  expect(backupProblems(backupState(), [], Date.now())).toEqual([]);
});

it('adopts a read-only store and restores a lost app from it', async () => {
  await cluster.backup();
  await cluster.lose();
  cluster.kv.entries.delete('covey/backup-store');
  await runCommand('mount', ['-o', 'remount,ro', cluster.url]);
  const { warnings } = await cluster.set({ adopt: true });
  expect(warnings).toEqual([expect.stringContaining('Backups can be restored, but a test write failed: ')]);
  await cluster.restore({ master: 'n1' });
  expect(await cluster.read()).toBe('first');
  await expect(cluster.set()).rejects.toMatchObject({ code: 'denied' });
  // The data that a failed backup may have uploaded is protected from the next prune.
  await expect(cluster.backup()).rejects.toMatchObject({ code: 'denied' });
  expect(backupState().last.get(APP)).toMatchObject({
    uploadStarted: expect.any(Number),
    failed: { tries: 1 },
  });
});
