// Two clusters use one repository, which is real, like the volumes.
import { randomBytes } from 'node:crypto';
import { glob, link, mkdir, readFile, rm, stat, symlink, utimes, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { parseBackupState } from '../../../../../src/handlers/backups/backup-state.ts';
import { backupProblems } from '../../../../../src/handlers/backups/problems.ts';
import { createBackupRetention } from '../../../../../src/handlers/backups/store/retention.ts';
import { upkeepDue } from '../../../../../src/handlers/backups/store/upkeep.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { useDisk } from '../../../../support/disk-fixture.ts';
import { APP, createBackupCluster, MEMORY, VOLUME } from '../backup-cluster.ts';
import { signal } from '../restic/stores.ts';

useDisk();
afterAll(() => rm(MEMORY, { recursive: true, force: true }));

type Cluster = Awaited<ReturnType<typeof createBackupCluster>>;
let [old, fresh]: Cluster[] = [];

beforeEach(async () => {
  [old, fresh] = [await createBackupCluster(), await createBackupCluster()];
  for (const each of [old, fresh]) each.backdate();
  await old.write('first');
  await old.set();
});

const filesOfStore = async () =>
  (await Array.fromAsync(glob('{data/*,index,snapshots}/*', { cwd: old.url }))).sort();
const prune = ({ kv, restic, where }: Cluster) =>
  createBackupRetention({ kv, restic, backupStore: where, checkClock: () => null }).prune('all', signal);

it('lets a second cluster restore from a store that is in use, without a change to it', async () => {
  await old.backup();
  const before = await filesOfStore();
  await fresh.lose();
  await fresh.set({ url: old.url, readOnly: true, every: '1d' });
  await fresh.set({ url: '', keep: '1h:2h' });
  await fresh.restore({ master: 'n1' });
  expect(await fresh.read()).toBe('first');
  for (const write of [fresh.backup, () => prune(fresh)]) await expect(write()).rejects.toThrow('only reads');
  await expect(fresh.set({ url: old.url })).rejects.toThrow('contains backups of another cluster');
  const state = parseBackupState([...fresh.kv.entries.values()]);
  expect([state.every, upkeepDue('prune', state, Date.now())]).toEqual([0, Number.POSITIVE_INFINITY]);
  expect(backupProblems(state, [], Date.now())).toMatchObject([
    { message: expect.stringContaining('No app is backed up') },
  ]);
  expect(await filesOfStore()).toEqual(before);
  await old.backup();
});

it('stops the writes of a cluster whose store another has adopted, until it adopts the store again', async () => {
  await fresh.set({ url: old.url, readOnly: true });
  await fresh.set({ url: '', adopt: true });
  const before = await filesOfStore();
  for (const write of [old.backup, () => prune(old), old.set])
    await expect(write()).rejects.toThrow('Another cluster has adopted');
  expect(await filesOfStore()).toEqual(before);
  await fresh.backup();
  await old.set({ url: '', adopt: true });
  await expect(fresh.backup()).rejects.toThrow('Another cluster has adopted');
  await old.backup();
  expect((await old.deps.backups.list('', signal)).map(({ app }) => app)).toEqual([APP, APP]);
});

it('creates no repository for a reader with a wrong URL', async () => {
  await expect(fresh.set({ readOnly: true })).rejects.toThrow('contains no backups of covey');
  expect(await Array.fromAsync(glob('*', { cwd: fresh.url }))).toEqual([]);
});

it('downloads only the changes since an earlier download, and yields exactly the later backup', async () => {
  const inVolume = (name: string) => join(old.of('n1').store.volumePath(VOLUME), name);
  await old.backup(); // The files outside the volume then have another pack than the large file.
  await mkdir(inVolume('was-directory/inner'), { recursive: true });
  await writeFile(inVolume('large'), randomBytes(3_000_000));
  for (const name of ['deleted', 'same-time', 'shrunk', 'linked', 'was-file', 'was-directory/inner/file'])
    await writeFile(inVolume(name), `${name}, old`);
  await link(inVolume('linked'), inVolume('unlinked'));
  await symlink('deleted', inVolume('was-link'));
  await utimes(inVolume('same-time'), 1, 1);
  await old.backup();
  await fresh.lose();
  await fresh.set({ url: old.url, readOnly: true });
  await fresh.restore({ master: 'n1', downloadOnly: true });
  expect(fresh.record()).toBeUndefined();

  for (const name of ['deleted', 'was-directory', 'was-file', 'unlinked', 'was-link'])
    await rm(inVolume(name), { recursive: true });
  for (const name of ['same-time', 'was-directory', 'unlinked', 'was-link', 'added'])
    await writeFile(inVolume(name), `${name}, new`);
  await utimes(inVolume('same-time'), 1, 1);
  await writeFile(inVolume('shrunk'), 's');
  await mkdir(inVolume('was-file'));
  await old.backup();
  // With a damaged large file in the store, only an increment can succeed.
  for await (const pack of glob(join(old.url, 'data/*/*')))
    if ((await stat(pack)).size > 1_000_000)
      await writeFile(pack, Buffer.from(await readFile(pack)).fill(0, 500_000, 2_500_000));
  await fresh.restore({ master: 'n1' });
  const [source, restored] = [old, fresh].map((each) => each.of('n1').store.volumePath(VOLUME));
  await runCommand('diff', ['--recursive', '--no-dereference', source, restored]);
  expect((await stat(join(restored, 'linked'))).nlink).toBe(1);
});
