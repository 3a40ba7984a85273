import { randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import {
  createSubvolume,
  isSubvolume,
  setSubvolumeReadonly,
  showSubvolume,
  snapshotSubvolume,
  subvolumesIn,
} from '../../../src/volumes/btrfs.ts';
import { formatSnapshotName } from '../../../src/volumes/snapshot-name.ts';
import { openVolumeStore } from '../../../src/volumes/store.ts';
import { pathOutsideStore, reopenStore, store, useStore } from '../../support/store-fixture.ts';

useStore();

const file = (volume: string) => path.join(store.volumePath(volume), 'row');
const write = (volume: string, text: string) => writeFile(file(volume), text);
const read = (volume: string) => readFile(file(volume), 'utf8');
const leftovers = async () =>
  (await readdir(path.join(store.root, 'volumes'))).filter((name) => name.startsWith('.'));

it('fails to create a snapshot at a path that exists', async () => {
  await store.create('db');
  const [source, target] = [store.volumePath('db'), store.volumePath('taken')];
  await mkdir(target);
  await expect(snapshotSubvolume(source, target, { readonly: true })).rejects.toMatchObject({
    code: 'conflict',
    message: `${target} already exists.`,
  });
});

describe('volumes', () => {
  it('can be listed while one of them is being replaced', async () => {
    for (const name of ['db', 'files']) await store.create(name);
    const visible = store.volumePath('db');
    const hidden = path.join(path.dirname(visible), '.aside');
    let isOver = false;
    const swap = async () => {
      for (let round = 0; !isOver; round += 1) {
        await rename(visible, hidden);
        await rename(hidden, visible);
        // Vary how long the volume stays, or the two loops can run in lockstep and always miss it.
        for (let call = 0; call < round % 8; call += 1) await readdir(visible);
      }
    };
    const swapping = swap();
    const seen = new Set<string>();
    try {
      for (let attempt = 0; attempt < 3_000; attempt += 1) seen.add((await store.list()).join());
    } finally {
      isOver = true;
      await swapping;
    }
    // The listing ran both while the volume was present and while it was absent.
    expect([...seen].toSorted()).toEqual(['db,files', 'files']);
  });

  it('are created once, listed, and removed without their snapshots', async () => {
    expect(await store.create('db')).toBe(true);
    await write('db', 'one');
    expect(await store.create('db')).toBe(false);
    expect(await read('db')).toBe('one');
    expect(await store.list()).toEqual(['db']);
    const snapshot = await store.snapshot('db');
    expect(await store.remove('db')).toBe(true);
    expect(await store.remove('db')).toBe(false);
    expect(await store.exists('db')).toBe(false);
    expect((await store.snapshots('db')).map(({ name }) => name)).toEqual([snapshot]);
  });

  it('are created once by two concurrent calls', async () => {
    expect((await Promise.all([store.create('db'), store.create('db')])).sort()).toEqual([false, true]);
  });

  it('have copy-on-write disabled if that is requested', async () => {
    await store.create('db', { copyOnWrite: false });
    await write('db', 'x');
    expect((await runCommand('lsattr', [file('db')])).stdout.split(' ')[0]).toContain('C');
  });

  it('are not created, removed or snapshotted at the path of a plain directory', async () => {
    const directory = path.join(store.root, 'volumes', 'plain');
    await mkdir(directory);
    await writeFile(path.join(directory, 'data'), 'x');
    await expect(store.create('plain')).rejects.toMatchObject({ code: 'conflict' });
    await expect(store.remove('plain')).rejects.toMatchObject({ code: 'conflict' });
    await expect(store.snapshot('plain')).rejects.toMatchObject({ code: 'conflict' });
    expect(await store.list()).toEqual([]);
    expect(await readdir(directory)).toEqual(['data']);
  });

  it('leave nothing behind if their creation is aborted', async () => {
    await expect(store.create('db', { signal: AbortSignal.abort() })).rejects.toMatchObject({
      code: 'cancelled',
    });
    expect(await readdir(path.join(store.root, 'volumes'))).toEqual([]);
  });
});

it('flush writes the cached data of volumes to disk', async () => {
  await store.create('db');
  await writeFile(file('db'), randomBytes(4 * 1024 * 1024));
  const isCached = async () => (await runCommand('filefrag', ['-v', file('db')])).stdout.includes('delalloc');
  expect(await isCached()).toBe(true);
  await store.flush();
  expect(await isCached()).toBe(false);
});

describe('snapshots', () => {
  it('are read-only, and have distinct names when created concurrently', async () => {
    await store.create('db');
    const names = await Promise.all(Array.from({ length: 5 }, () => store.snapshot('db')));
    expect(new Set(names).size).toBe(5);
    for (const name of names)
      expect(await showSubvolume(store.snapshotPath(name))).toMatchObject({ readonly: true });
    const listed = await store.snapshots('db');
    expect(listed.map(({ name }) => name)).toEqual([...names].sort());
    expect(listed[0]?.subvolume.parentUuid).toBe((await showSubvolume(store.volumePath('db'))).uuid);
    expect((await store.newest('db'))?.name).toBe([...names].sort().at(-1));
  });

  it('are named in UTC, and later than names that are ahead of the clock', async () => {
    await store.create('db');
    const before = Date.now() * 1000;
    const first = await store.snapshot('db');
    expect((await store.newest('db'))?.at).toBeGreaterThanOrEqual(before);
    expect((await store.newest('db'))?.at).toBeLessThan(Date.now() * 1000 + 1_000);
    // The name that the old handler would have used just now on a machine in UTC+2.
    const local = formatSnapshotName('db', (Date.now() + 7_200_000) * 1000);
    await rename(store.snapshotPath(first), store.snapshotPath(local));
    await write('db', 'newer');
    const second = await store.snapshot('db');
    expect((await store.newest('db'))?.name).toBe(second);
  });

  it('are not confused with those of a volume whose name starts the same', async () => {
    await store.create('db');
    await store.create('db2');
    const one = await store.snapshot('db');
    await store.snapshot('db2');
    expect((await store.snapshots('db')).map(({ name }) => name)).toEqual([one]);
    expect((await store.snapshots()).length).toBe(2);
  });

  it('are never the newest if they are sent markers, safety snapshots, undated or partially received', async () => {
    await store.create('db');
    const plain = await store.snapshot('db');
    const later = formatSnapshotName('db', (Date.now() + 60_000) * 1000);
    for (const name of [`${later}@node2`, 'db@whenever']) {
      await snapshotSubvolume(store.volumePath('db'), store.snapshotPath(name), { readonly: true });
    }
    await store.snapshot('db', { label: 'diverged' });
    await createSubvolume(store.snapshotPath(later));
    expect((await store.newest('db'))?.name).toBe(plain);
    expect((await store.snapshots('db')).map(({ kind }) => kind).sort()).toEqual([
      'aside',
      'plain',
      'plain',
      'sent',
      'undated',
    ]);
  });

  it('are removed individually, and removing a missing one is not an error', async () => {
    await store.create('db');
    const name = await store.snapshot('db');
    expect(await store.removeSnapshot(name)).toBe(true);
    expect(await store.removeSnapshot(name)).toBe(false);
    await expect(store.removeSnapshot('../volumes/db')).rejects.toMatchObject({ code: 'invalid' });
    expect(await store.exists('db')).toBe(true);
  });
});

describe('restore', () => {
  it('uses the newest snapshot, saves the replaced state, and can be repeated', async () => {
    await store.create('db');
    await write('db', 'good');
    const good = await store.snapshot('db');
    await write('db', 'bad');
    const { from, kept } = await store.restore('db', null);
    expect(from).toBe(good);
    expect(kept).toMatch(/^db@.*@\+before-restore$/);
    expect(await read('db')).toBe('good');
    await write('db', 'worse');
    expect((await store.restore('db', null)).from).toBe(good);
    expect(await read('db')).toBe('good');
    // The replaced state can be restored by its name.
    await store.restore('db', kept);
    expect(await read('db')).toBe('bad');
    expect(await leftovers()).toEqual([]);
  });

  it('restores a removed volume, and restores to another name', async () => {
    await store.create('db');
    await write('db', 'data');
    const name = await store.snapshot('db');
    await store.remove('db');
    expect(await store.restore('db', name)).toEqual({ from: name, kept: null });
    expect(await store.restore('db', null, { to: 'copy' })).toEqual({ from: name, kept: null });
    await write('copy', 'writable');
    expect([await read('db'), await read('copy')]).toEqual(['data', 'writable']);
  });

  it('fails and changes nothing if the snapshot does not exist', async () => {
    await store.create('db');
    await write('db', 'data');
    await expect(store.restore('db', null)).rejects.toMatchObject({
      code: 'not-found',
      message: 'Volume db has no snapshot to restore.',
    });
    await expect(store.restore('db', 'db@2020-01-01T00:00:00.000000')).rejects.toMatchObject({
      code: 'not-found',
    });
    expect(await read('db')).toBe('data');
    expect(await store.snapshots('db')).toEqual([]);
  });

  it('creates no safety snapshot if keep is false', async () => {
    await store.create('db');
    await write('db', 'good');
    const good = await store.snapshot('db');
    expect(await store.restore('db', null, { keep: false })).toEqual({ from: good, kept: null });
    expect((await store.snapshots('db')).map(({ name }) => name)).toEqual([good]);
  });

  it('recovers the old volume after a crash, unless the new one is already in place', async () => {
    await store.create('db');
    await write('db', 'data');
    const volumes = path.join(store.root, 'volumes');
    await rename(path.join(volumes, 'db'), path.join(volumes, '.old@db'));
    await createSubvolume(path.join(volumes, '.new@db'));
    await reopenStore();
    expect(await read('db')).toBe('data');
    await createSubvolume(path.join(volumes, '.old@db'));
    await reopenStore();
    expect(await read('db')).toBe('data');
    expect(await leftovers()).toEqual([]);
  });
});

it('promote copies an older snapshot only once, and does not copy the newest one', async () => {
  await store.create('db');
  await write('db', 'old');
  const old = await store.snapshot('db');
  await write('db', 'new');
  const last = await store.snapshot('db');
  expect(await store.promote(last)).toBe(last);
  const promoted = await store.promote(old);
  expect(await store.promote(old)).toBe(promoted);
  expect((await store.snapshots('db')).map(({ name }) => name)).toEqual([old, last, promoted]);
  expect(await readFile(path.join(store.snapshotPath(promoted), 'row'), 'utf8')).toBe('old');
  expect((await store.newest('db'))?.subvolume.readonly).toBe(true);
  await expect(store.promote('db@2020-01-01T00:00:00.000000')).rejects.toMatchObject({ code: 'not-found' });
});

it('clones a volume, and fails if the target exists or the source does not', async () => {
  await store.create('db');
  await write('db', 'data');
  await store.clone('db', 'copy');
  await write('copy', 'changed');
  expect(await read('db')).toBe('data');
  await expect(store.clone('db', 'copy')).rejects.toMatchObject({ code: 'conflict' });
  await expect(store.clone('nothing', 'other')).rejects.toMatchObject({ code: 'not-found' });
  expect(await leftovers()).toEqual([]);
});

describe('btrfs', () => {
  it('toggles the read-only flag, and distinguishes subvolumes from directories', async () => {
    await store.create('db');
    const db = store.volumePath('db');
    await setSubvolumeReadonly(db, true);
    await expect(write('db', 'x')).rejects.toMatchObject({ code: 'EROFS' });
    await setSubvolumeReadonly(db, false);
    await mkdir(path.join(db, 'folder'));
    expect(await isSubvolume(path.join(db, 'folder'))).toBe(false);
    expect((await subvolumesIn(path.dirname(db))).map((one) => one.path)).toEqual([db]);
  });

  it('lists snapshots through a bind mount of the store', async () => {
    await store.create('db');
    const elsewhere = pathOutsideStore('bind');
    await mkdir(elsewhere);
    await runCommand('mount', ['--bind', store.root, elsewhere]);
    try {
      const other = await openVolumeStore(elsewhere);
      const name = await other.snapshot('db');
      expect((await other.snapshots('db')).map((one) => one.name)).toEqual([name]);
    } finally {
      await runCommand('umount', [elsewhere]);
      await rm(elsewhere, { recursive: true });
    }
  });
});
