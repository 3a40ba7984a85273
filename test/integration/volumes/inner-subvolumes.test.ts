import { chmod, chown, mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { run } from '../../../src/lib/command.ts';
import { isSubvolume, subvolumesIn } from '../../../src/volumes/btrfs.ts';
import { isMadeOf, isUnchangedSince } from '../../../src/volumes/unchanged.ts';
import { disk } from '../../support/one-disk.ts';
import { reopen, store, useStore } from '../../support/one-store.ts';

useStore();

const NOBODY = 65_534;
const inVolume = (volume: string, ...names: string[]) => path.join(store.volumePath(volume), ...names);

/** As a container does it that has no privilege at all. */
async function makeInner(volume: string, ...names: string[]): Promise<string> {
  const inner = inVolume(volume, ...names);
  const nobody = ['--reuid=65534', '--regid=65534', '--clear-groups', '--bounding-set=-all'];
  await run('setpriv', [...nobody, 'btrfs', 'subvolume', 'create', inner]);
  return inner;
}

async function createOpen(volume: string): Promise<void> {
  await chmod(path.dirname(disk.path), 0o755);
  await store.create(volume);
  await chown(store.volumePath(volume), NOBODY, NOBODY);
}

const leftovers = async () =>
  (await readdir(path.join(store.root, 'volumes'))).filter((name) => name.startsWith('.'));

/** A line as `btrfs subvolume list` would print it of another volume. */
const FORGED =
  'x\nID 999 gen 9 cgen 9 top level 5 parent_uuid - received_uuid - uuid 80fb6e91-d843-f745-b281-293f2b788606 path y';

describe.each([['machines'], ['a\nb'], [' - {} "quoted" '], [FORGED.replaceAll('/', '')]])(
  'a subvolume %j that a container made in its volume',
  (name) => {
    it('is whole in snapshots, and comes back with them', async () => {
      await createOpen('db');
      await writeFile(inVolume('db', 'row'), 'outer');
      await writeFile(path.join(await makeInner('db', name), 'row'), 'inner');
      await writeFile(path.join(await makeInner('db', name, 'deeper'), 'row'), 'innermost');
      const snapshot = await store.snapshot('db');
      const at = (...names: string[]) => readFile(path.join(store.snapshotPath(snapshot), ...names), 'utf8');
      expect([await at('row'), await at(name, 'row'), await at(name, 'deeper', 'row')]).toEqual([
        'outer',
        'inner',
        'innermost',
      ]);
      await writeFile(inVolume('db', name, 'row'), 'changed');
      const { kept } = await store.restore('db', snapshot);
      expect(await readFile(inVolume('db', name, 'row'), 'utf8')).toBe('inner');
      expect(await isSubvolume(inVolume('db', name))).toBe(false);
      await store.restore('db', kept);
      expect(await readFile(inVolume('db', name, 'row'), 'utf8')).toBe('changed');
      expect(await leftovers()).toEqual([]);
    });

    it('concerns no other volume, and goes with its own', async () => {
      await createOpen('db');
      await store.create('other');
      const snapshot = await store.snapshot('other');
      await makeInner('db', name);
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

it('a volume goes whatever its subvolumes are: read-only ones, and names that are no UTF-8', async () => {
  await createOpen('db');
  const inner = await makeInner('db', 'frozen');
  await writeFile(path.join(await makeInner('db', 'frozen', 'deeper'), 'row'), 'x');
  await run('btrfs', ['property', 'set', '-ts', inner, 'ro', 'true']);
  await run('sh', [
    '-c',
    'd="$0/$(printf "\\377\\n")z"; btrfs subvolume create "$d"; echo odd > "$d/row"',
    inVolume('db'),
  ]);
  const snapshot = await store.snapshot('db');
  const kept = await run('find', [store.snapshotPath(snapshot), '-name', 'row', '-size', '+0']);
  expect(kept.stdout.split('row').length - 1).toBe(2);
  await store.restore('db', snapshot);
  await store.remove('db');
  expect((await subvolumesIn(path.join(store.root, 'volumes'))).length).toBe(0);
});

it('a copy of a volume has what its subvolumes hold', async () => {
  await createOpen('db');
  await writeFile(path.join(await makeInner('db', 'machines'), 'row'), 'inner');
  await store.clone('db', 'copy');
  expect(await readFile(inVolume('copy', 'machines', 'row'), 'utf8')).toBe('inner');
});

it('a volume with subvolumes is never taken for unchanged, and its snapshot is known as its own', async () => {
  await createOpen('db');
  const inner = await makeInner('db', 'machines');
  const snapshot = await store.snapshot('db');
  await writeFile(path.join(inner, 'row'), 'later');
  expect(await isUnchangedSince(store, 'db', snapshot)).toBe(false);
  expect(await isMadeOf(store, 'db', snapshot)).toBe(true);
  await store.restore('db', snapshot);
  expect(await isMadeOf(store, 'db', snapshot)).toBe(false);
});

it('a volume that was on its way out is not replaced by an empty one', async () => {
  await store.create('db');
  await writeFile(inVolume('db', 'row'), 'data');
  await rename(store.volumePath('db'), path.join(store.root, 'volumes', '.old@db'));
  await expect(store.create('db')).rejects.toThrow('Cannot create volume db: it was just recovered');
  expect(await store.create('db')).toBe(false);
  expect(await readFile(inVolume('db', 'row'), 'utf8')).toBe('data');
});

describe('what a deletion that failed has left', () => {
  it('goes when the store is opened, and what only subvolumes in it held is kept', async () => {
    await createOpen('db');
    await writeFile(inVolume('db', 'row'), 'data');
    await run('btrfs', ['subvolume', 'create', path.join(store.root, 'volumes', '.old@db')]);
    const inner = path.join(store.root, 'volumes', '.old@db', 'inner');
    await run('btrfs', ['subvolume', 'create', inner]);
    await writeFile(path.join(inner, 'row'), 'nowhere else');
    await reopen();
    const [kept] = await store.snapshots('db');
    expect(kept?.mark).toBe('before-restore');
    expect(await readFile(path.join(kept?.subvolume.path ?? '', 'inner', 'row'), 'utf8')).toBe(
      'nowhere else',
    );
    expect(await leftovers()).toEqual([]);
    expect(await store.troubles()).toEqual([]);
    expect(await readFile(inVolume('db', 'row'), 'utf8')).toBe('data');
  });

  it.each(['.old@db', '.new@db'])('is a trouble of its volume where it cannot be: %s', async (name) => {
    await store.create('db');
    await store.create('other');
    const left = path.join(store.root, 'volumes', name);
    // No subvolume, so nothing of covey's: it is not deleted.
    await mkdir(left);
    await writeFile(path.join(left, 'file'), 'whose?');
    await reopen();
    expect(await store.troubles()).toEqual([
      { volume: 'db', path: left, error: expect.stringContaining('is not a BTRFS subvolume') },
    ]);
    expect((await store.restore('other', await store.snapshot('other'))).kept).not.toBeNull();
    const snapshot = await store.snapshot('db');
    await writeFile(inVolume('db', 'row'), 'data');
    await expect(store.restore('db', snapshot)).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining(left),
    });
    expect(await readFile(inVolume('db', 'row'), 'utf8')).toBe('data');
    expect(await readFile(path.join(left, 'file'), 'utf8')).toBe('whose?');
    await run('rm', ['-r', left]);
    expect(await store.troubles()).toEqual([]);
    expect((await store.restore('db', snapshot)).from).toBe(snapshot);
  });
});
