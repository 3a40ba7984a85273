import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import {
  describeSubvolumes,
  listSubvolumeEntries,
  setSubvolumeReadonly,
  showSubvolume,
  subvolumesIn,
} from '../../../src/volumes/btrfs.ts';
import { findUnchangedVolumes, snapshotIfOnlyCopy } from '../../../src/volumes/unchanged.ts';
import { store, useStore } from '../../support/store-fixture.ts';

useStore();

async function createSnapshot(): Promise<string> {
  await store.create('db');
  await writeFile(path.join(store.volumePath('db'), 'row'), 'x');
  return store.snapshot('db');
}

it('reads the same metadata as `btrfs subvolume show`', async () => {
  const target = store.snapshotPath(await createSnapshot());
  const { stdout } = await runCommand('btrfs', ['subvolume', 'show', target]);
  const field = (name: string) => new RegExp(`^\\s+${name}:\\s+(.*)$`, 'm').exec(stdout)?.[1];
  expect(await showSubvolume(target)).toMatchObject({
    id: Number(field('Subvolume ID')),
    uuid: field('UUID'),
    parentUuid: field('Parent UUID'),
    receivedUuid: null,
    generation: Number(field('Generation')),
    createdAtGeneration: Number(field('Gen at creation')),
    readonly: true,
    hasNested: false,
  });
});

it('lists more subvolumes than one search returns, with any characters in their names', async () => {
  const prefix = path.join(store.root, `"\\\n\u2028é ${'x'.repeat(230)}`);
  await runCommand('sh', ['-ec', 'for n in $(seq 260); do btrfs subvolume create "$0$n"; done', prefix]);
  const listed = (await subvolumesIn(store.root)).map((each) => each.path);
  expect(listed).toEqual(Array.from({ length: 260 }, (_, index) => `${prefix}${index + 1}`));
});

it('omits a subvolume that is deleted while the directory is listed', async () => {
  const snapshot = await createSnapshot();
  const directory = path.join(store.root, 'snapshots');
  const entries = await listSubvolumeEntries(directory, 'db@');
  expect(entries).toHaveLength(1);
  await store.removeSnapshot(snapshot);
  expect(await describeSubvolumes(directory, entries)).toEqual([]);
});

it('fails with not-found for a missing directory', async () => {
  await expect(subvolumesIn(path.join(store.root, 'missing'))).rejects.toMatchObject({ code: 'not-found' });
});

it('shows added, renamed and deleted snapshots in the list of all volumes at once', async () => {
  const volumes = async () => (await store.snapshots()).map(({ volume }) => volume);
  const first = await createSnapshot();
  expect(await volumes()).toEqual(['db']);
  await store.snapshot('db');
  expect(await volumes()).toEqual(['db', 'db']);
  await store.removeSnapshot(first);
  await store.renameSnapshots('db', 'other');
  expect(await volumes()).toEqual(['other']);
});

it('does not rely on cached metadata to decide that a snapshot has the state of a volume', async () => {
  const snapshot = await createSnapshot();
  await store.snapshots();
  await setSubvolumeReadonly(store.snapshotPath(snapshot), false);
  expect(await findUnchangedVolumes(store, ['db'])).toEqual(new Map());
  expect(await snapshotIfOnlyCopy(store, 'db', 'undone')).not.toBeNull();
});
