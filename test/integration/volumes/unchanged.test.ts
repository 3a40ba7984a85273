import { open, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Engine } from '../../../src/docker/engine.ts';
import { removeAddedVolumes } from '../../../src/engine/actions/volume-undo.ts';
import { runCommand } from '../../../src/lib/command.ts';
import {
  createSubvolume,
  deleteSubvolume,
  hasChangesAfter,
  setSubvolumeReadonly,
  showSubvolume,
  snapshotSubvolume,
  syncFilesystem,
} from '../../../src/volumes/btrfs.ts';
import { flushSubvolume } from '../../../src/volumes/flush.ts';
import { lastVolumeStateOf } from '../../../src/volumes/snapshot-name.ts';
import {
  findUnchangedVolumes,
  isSnapshotOfCurrentVolume,
  isVolumeAtSnapshot,
  isVolumeUnchangedSince,
  readVolumeOrigins,
  snapshotIfOnlyCopy,
} from '../../../src/volumes/unchanged.ts';
import { store, useStore } from '../../support/store-fixture.ts';

useStore();

const file = () => path.join(store.volumePath('db'), 'row');
const unchanged = (snapshot: string) => isVolumeUnchangedSince(store, 'db', snapshot);

/** Writes in the middle of the file, as a database does. */
async function overwrite(text: string, { sync }: { sync: boolean }): Promise<void> {
  const handle = await open(file(), 'r+');
  try {
    await handle.write(text, 4096);
    if (sync) await handle.sync();
  } finally {
    await handle.close();
  }
}

/**
 * Creates a volume with a 64 KiB file, and snapshots it while the file is only in the page cache.
 */
async function createWithSnapshot(copyOnWrite = true): Promise<string> {
  await store.create('db', { copyOnWrite });
  await writeFile(file(), 'x'.repeat(64 * 1024));
  return store.snapshot('db');
}

it('compares a volume without writing out the cached data of another one', async () => {
  const snapshot = await createWithSnapshot();
  await store.create('other');
  await writeFile(path.join(store.volumePath('other'), 'row'), 'y'.repeat(64 * 1024));
  expect(await unchanged(snapshot)).toBe(true);
  const { generation } = await showSubvolume(store.volumePath('other'));
  expect(await hasChangesAfter(store.volumePath('other'), generation)).toBe(false);
  await flushSubvolume(store.root, store.volumePath('other'));
  expect(await hasChangesAfter(store.volumePath('other'), generation)).toBe(true);
});

describe('a volume is unchanged', () => {
  it('right after its snapshot, and after changes to other volumes', async () => {
    const snapshot = await createWithSnapshot();
    expect(await unchanged(snapshot)).toBe(true);
    await store.create('other');
    await writeFile(path.join(store.volumePath('other'), 'row'), 'y');
    await syncFilesystem(store.root);
    expect(await unchanged(snapshot)).toBe(true);
  });

  it('since a snapshot created several transactions after its last write, until the next write', async () => {
    await createWithSnapshot();
    await store.create('other');
    await syncFilesystem(store.root);
    const later = await store.snapshot('db');
    expect(await unchanged(later)).toBe(true);
    await overwrite('one', { sync: true });
    expect(await unchanged(later)).toBe(false);
  });

  it('after its snapshot was sent or was itself snapshotted', async () => {
    const snapshot = await createWithSnapshot();
    await runCommand('sh', ['-c', 'btrfs send -q "$0" > /dev/null', store.snapshotPath(snapshot)]);
    await snapshotSubvolume(store.snapshotPath(snapshot), store.snapshotPath(`${snapshot}@+copy`), {
      readonly: true,
    });
    expect(await unchanged(snapshot)).toBe(true);
  });
});

describe('a volume is treated as changed', () => {
  it.each([true, false])('after a write that is only in the page cache (copy-on-write: %s)', async (cow) => {
    const snapshot = await createWithSnapshot(cow);
    await overwrite('one', { sync: false });
    expect(await unchanged(snapshot)).toBe(false);
    // Even without copy-on-write, the first write after a snapshot is a copy. Later writes are in
    // place.
    const next = await store.snapshot('db');
    await overwrite('two', { sync: true });
    const last = await store.snapshot('db');
    expect(await unchanged(next)).toBe(false);
    expect(await unchanged(last)).toBe(true);
    await overwrite('six', { sync: true });
    await overwrite('ten', { sync: false });
    expect(await unchanged(last)).toBe(false);
  });

  it('after a file was created and deleted', async () => {
    const snapshot = await createWithSnapshot();
    await writeFile(`${file()}2`, '');
    await rm(`${file()}2`);
    expect(await unchanged(snapshot)).toBe(false);
  });

  it('after a restore', async () => {
    await createWithSnapshot();
    const later = await store.snapshot('db');
    expect(await unchanged(later)).toBe(true);
    await store.restore('db', later);
    expect(await readFile(file(), 'utf8')).toHaveLength(64 * 1024);
    expect(await unchanged(later)).toBe(false);
  });

  it('if the snapshot no longer exists', async () => {
    const snapshot = await createWithSnapshot();
    await store.removeSnapshot(snapshot);
    expect(await unchanged(snapshot)).toBe(false);
  });
});

it('fails with not-found for a volume that was removed', async () => {
  const snapshot = await createWithSnapshot();
  await store.remove('db');
  await expect(unchanged(snapshot)).rejects.toMatchObject({ code: 'not-found' });
});

it('attributes a snapshot to the current volume until a restore replaces the volume', async () => {
  const snapshot = await createWithSnapshot();
  await overwrite('y', { sync: true });
  expect(await isSnapshotOfCurrentVolume(store, 'db', snapshot)).toBe(true);
  await store.restore('db', snapshot);
  expect(await isSnapshotOfCurrentVolume(store, 'db', snapshot)).toBe(false);
  expect(await isSnapshotOfCurrentVolume(store, 'db', 'db@2020-01-01T00:00:00.000000')).toBe(false);
});

it('reports a restored volume as being at its snapshot until it is written to, and reports its origin', async () => {
  const snapshot = await createWithSnapshot();
  const still = () => isVolumeAtSnapshot(store, 'db', snapshot);
  expect(await still()).toBe(true);
  await overwrite('one', { sync: false });
  expect(await still()).toBe(false);
  await store.restore('db', snapshot);
  expect(await still()).toBe(true);
  await overwrite('two', { sync: false });
  expect(await still()).toBe(false);
  const uuid = (await store.snapshots('db')).find(({ name }) => name === snapshot)?.subvolume.uuid;
  expect(await readVolumeOrigins(store, ['db', 'none'])).toEqual(new Set([uuid]));
  await store.remove('db');
  expect(await still()).toBe(false);
});

describe('the safety snapshot before a volume is removed', () => {
  const saveAndRead = async (...names: string[]) => {
    const name = await snapshotIfOnlyCopy(store, 'db', 'removed');
    return name && readFile(path.join(store.snapshotPath(name), ...names), 'utf8');
  };

  it('is created if the existing snapshot of that state was modified', async () => {
    const snapshot = store.snapshotPath(await createWithSnapshot());
    expect(await saveAndRead('row')).toBeNull();
    await setSubvolumeReadonly(snapshot, false);
    await writeFile(path.join(snapshot, 'row'), 'spoilt');
    await setSubvolumeReadonly(snapshot, true);
    expect(await saveAndRead('row')).toHaveLength(64 * 1024);
  });

  it('includes nested subvolumes, which the snapshot of an older version omits', async () => {
    await store.create('db');
    const inner = path.join(store.volumePath('db'), 'inner');
    await createSubvolume(inner);
    const snapshot = store.snapshotPath('db@2026-03-01T09:00:00.000000');
    await snapshotSubvolume(store.volumePath('db'), snapshot, { readonly: true });
    await writeFile(path.join(inner, 'row'), 'inner');
    expect(await saveAndRead('inner', 'row')).toBe('inner');
  });

  it('becomes the last state, even after a future-dated snapshot of a discarded state', async () => {
    const first = await createWithSnapshot();
    const ahead = store.snapshotPath('db@2126-03-01T09:00:00.000000');
    await writeFile(file(), 'given up');
    await snapshotSubvolume(store.volumePath('db'), ahead, { readonly: true });
    const last = async () => lastVolumeStateOf(await store.snapshots('db'))?.name;
    await store.restore('db', first, { keep: false });
    expect(await saveAndRead('row')).toHaveLength(64 * 1024);
    expect(await last()).toMatch(/@\+removed$/);
    expect(await saveAndRead('row')).toBeNull();
    await writeFile(file(), 'newer');
    expect(await saveAndRead('row')).toBe('newer');
    expect(await readFile(path.join(store.snapshotPath((await last()) ?? ''), 'row'), 'utf8')).toBe('newer');
  });

  it('is created only once if covey has Docker remove the volume through the driver', async () => {
    await store.create('db');
    await createSubvolume(path.join(store.volumePath('db'), 'inner'));
    const removeVolume = async (volume: string) => {
      await snapshotIfOnlyCopy(store, volume, 'removed');
      await store.remove(volume);
    };
    const engine = { containers: async () => [], removeVolume } as unknown as Engine;
    await removeAddedVolumes({ engine, store }, ['db'], ['db'], new AbortController().signal);
    expect(await store.exists('db')).toBe(false);
    expect((await store.snapshots('db')).map(({ mark }) => mark)).toEqual(['undone']);
    await store.create('db');
    await writeFile(file(), 'later');
    await removeVolume('db');
    expect((await store.snapshots('db')).map(({ mark }) => mark)).toEqual(['undone', 'removed']);
  });
});

describe('findUnchangedVolumes', () => {
  const found = async () => Object.fromEntries(await findUnchangedVolumes(store, ['missing', 'db']));

  it.each([true, false])(
    'detects a write that is only in the page cache (copy-on-write: %s)',
    async (copyOnWrite) => {
      const snapshot = await createWithSnapshot(copyOnWrite);
      expect(await found()).toEqual({ db: snapshot });
      await overwrite('y', { sync: false });
      expect(await found()).toEqual({});
    },
  );

  it('includes a restored volume until its first write', async () => {
    const snapshot = await createWithSnapshot();
    await deleteSubvolume(store.volumePath('db'));
    await snapshotSubvolume(store.snapshotPath(snapshot), store.volumePath('db'), { readonly: false });
    expect(await found()).toEqual({ db: snapshot });
    await overwrite('y', { sync: true });
    expect(await found()).toEqual({});
  });

  it('omits a volume with a nested subvolume, whose writes it cannot detect', async () => {
    await store.create('db');
    await createSubvolume(path.join(store.volumePath('db'), 'nested'));
    await store.snapshot('db');
    expect(await found()).toEqual({});
  });
});
