import { chmod, chown, mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { isSubvolume, subvolumesIn } from '../../../src/volumes/btrfs.ts';
import { isSnapshotOfCurrentVolume, isVolumeUnchangedSince } from '../../../src/volumes/unchanged.ts';
import { disk } from '../../support/disk-fixture.ts';
import { reopenStore, store, useStore } from '../../support/store-fixture.ts';

useStore();

const NOBODY = 65_534;
const inVolume = (volume: string, ...names: string[]) => path.join(store.volumePath(volume), ...names);

/** Creates a nested subvolume as an unprivileged container would. */
async function createNested(volume: string, ...names: string[]): Promise<string> {
  const inner = inVolume(volume, ...names);
  const nobody = ['--reuid=65534', '--regid=65534', '--clear-groups', '--bounding-set=-all'];
  await runCommand('setpriv', [...nobody, 'btrfs', 'subvolume', 'create', inner]);
  return inner;
}

async function createWorldAccessible(volume: string): Promise<void> {
  await chmod(path.dirname(disk.path), 0o755);
  await store.create(volume);
  await chown(store.volumePath(volume), NOBODY, NOBODY);
}

const leftovers = async () =>
  (await readdir(path.join(store.root, 'volumes'))).filter((name) => name.startsWith('.'));

/** A name that imitates a line of `btrfs subvolume list` for another volume. */
const FORGED =
  'x\nID 999 gen 9 cgen 9 top level 5 parent_uuid - received_uuid - uuid 80fb6e91-d843-f745-b281-293f2b788606 path y';

describe.each([['machines'], ['a\nb'], [' - {} "quoted" '], [FORGED.replaceAll('/', '')]])(
  'a nested subvolume named %j',
  (name) => {
    it('is included completely in snapshots and restored as a directory', async () => {
      await createWorldAccessible('db');
      await writeFile(inVolume('db', 'row'), 'outer');
      await writeFile(path.join(await createNested('db', name), 'row'), 'inner');
      await writeFile(path.join(await createNested('db', name, 'deeper'), 'row'), 'innermost');
      const snapshot = await store.snapshot('db');
      const readFromSnapshot = (...names: string[]) =>
        readFile(path.join(store.snapshotPath(snapshot), ...names), 'utf8');
      expect([
        await readFromSnapshot('row'),
        await readFromSnapshot(name, 'row'),
        await readFromSnapshot(name, 'deeper', 'row'),
      ]).toEqual(['outer', 'inner', 'innermost']);
      await writeFile(inVolume('db', name, 'row'), 'changed');
      const { kept } = await store.restore('db', snapshot);
      expect(await readFile(inVolume('db', name, 'row'), 'utf8')).toBe('inner');
      expect(await isSubvolume(inVolume('db', name))).toBe(false);
      await store.restore('db', kept);
      expect(await readFile(inVolume('db', name, 'row'), 'utf8')).toBe('changed');
      expect(await leftovers()).toEqual([]);
    });

    it('does not affect other volumes, and is deleted with its volume', async () => {
      await createWorldAccessible('db');
      await store.create('other');
      const snapshot = await store.snapshot('other');
      await createNested('db', name);
      expect((await store.snapshots()).map((each) => each.name)).toEqual([snapshot]);
      expect((await store.restore('other', null)).from).toBe(snapshot);
      expect([...(await store.subvolumes())]).toEqual([['db', [name]]]);
      expect(await store.remove('db')).toBe(true);
      expect(await store.create('db')).toBe(true);
      expect(await readdir(store.volumePath('db'))).toEqual([]);
      expect((await store.subvolumes()).size).toBe(0);
    });
  },
);

it('snapshots, restores and deletes a volume whose nested subvolumes are read-only or have non-UTF-8 names', async () => {
  await createWorldAccessible('db');
  const inner = await createNested('db', 'frozen');
  await writeFile(path.join(await createNested('db', 'frozen', 'deeper'), 'row'), 'x');
  await runCommand('btrfs', ['property', 'set', '-ts', inner, 'ro', 'true']);
  await runCommand('sh', [
    '-c',
    'd="$0/$(printf "\\377\\n")z"; btrfs subvolume create "$d"; echo odd > "$d/row"',
    inVolume('db'),
  ]);
  const snapshot = await store.snapshot('db');
  const kept = await runCommand('find', [store.snapshotPath(snapshot), '-name', 'row', '-size', '+0']);
  expect(kept.stdout.split('row').length - 1).toBe(2);
  await store.restore('db', snapshot);
  await store.remove('db');
  expect((await subvolumesIn(path.join(store.root, 'volumes'))).length).toBe(0);
});

it('includes the content of nested subvolumes in a clone', async () => {
  await createWorldAccessible('db');
  await writeFile(path.join(await createNested('db', 'machines'), 'row'), 'inner');
  await store.clone('db', 'copy');
  expect(await readFile(inVolume('copy', 'machines', 'row'), 'utf8')).toBe('inner');
});

it('always treats a volume with nested subvolumes as changed, but recognizes its snapshots', async () => {
  await createWorldAccessible('db');
  const inner = await createNested('db', 'machines');
  const snapshot = await store.snapshot('db');
  await writeFile(path.join(inner, 'row'), 'later');
  expect(await isVolumeUnchangedSince(store, 'db', snapshot)).toBe(false);
  expect(await isSnapshotOfCurrentVolume(store, 'db', snapshot)).toBe(true);
  await store.restore('db', snapshot);
  expect(await isSnapshotOfCurrentVolume(store, 'db', snapshot)).toBe(false);
});

it('recovers a volume from an interrupted replacement instead of creating an empty one', async () => {
  await store.create('db');
  await writeFile(inVolume('db', 'row'), 'data');
  await rename(store.volumePath('db'), path.join(store.root, 'volumes', '.old@db'));
  await expect(store.create('db')).rejects.toThrow('Cannot create volume db: it was just recovered');
  expect(await store.create('db')).toBe(false);
  expect(await readFile(inVolume('db', 'row'), 'utf8')).toBe('data');
});

describe('a leftover of a failed deletion', () => {
  it('is deleted when the store is opened, after its nested subvolumes are saved in a snapshot', async () => {
    await createWorldAccessible('db');
    await writeFile(inVolume('db', 'row'), 'data');
    await runCommand('btrfs', ['subvolume', 'create', path.join(store.root, 'volumes', '.old@db')]);
    const inner = path.join(store.root, 'volumes', '.old@db', 'inner');
    await runCommand('btrfs', ['subvolume', 'create', inner]);
    await writeFile(path.join(inner, 'row'), 'nowhere else');
    await reopenStore();
    const [kept] = await store.snapshots('db');
    expect(kept?.mark).toBe('before-restore');
    expect(await readFile(path.join(kept?.subvolume.path ?? '', 'inner', 'row'), 'utf8')).toBe(
      'nowhere else',
    );
    expect(await leftovers()).toEqual([]);
    expect(await store.blockingLeftovers()).toEqual([]);
    expect(await readFile(inVolume('db', 'row'), 'utf8')).toBe('data');
  });

  it.each(['.old@db', '.new@db'])(
    'is reported and blocks only its own volume if it cannot be deleted: %s',
    async (name) => {
      await store.create('db');
      await store.create('other');
      const leftover = path.join(store.root, 'volumes', name);
      // covey did not create this plain directory, so it must not delete it.
      await mkdir(leftover);
      await writeFile(path.join(leftover, 'file'), 'whose?');
      await reopenStore();
      expect(await store.blockingLeftovers()).toEqual([
        { volume: 'db', path: leftover, error: expect.stringContaining('is not a BTRFS subvolume') },
      ]);
      expect((await store.restore('other', await store.snapshot('other'))).kept).not.toBeNull();
      const snapshot = await store.snapshot('db');
      await writeFile(inVolume('db', 'row'), 'data');
      await expect(store.restore('db', snapshot)).rejects.toMatchObject({
        code: 'conflict',
        message: expect.stringContaining(leftover),
      });
      expect(await readFile(inVolume('db', 'row'), 'utf8')).toBe('data');
      expect(await readFile(path.join(leftover, 'file'), 'utf8')).toBe('whose?');
      await runCommand('rm', ['-r', leftover]);
      expect(await store.blockingLeftovers()).toEqual([]);
      expect((await store.restore('db', snapshot)).from).toBe(snapshot);
    },
  );
});
