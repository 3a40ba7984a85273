import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { disk } from '../../support/disk-fixture.ts';
import { reopenStore, store, useStore } from '../../support/store-fixture.ts';

useStore();

let first: string;

const write = (text: string) => writeFile(join(store.volumePath('db'), 'row'), text);

/** Returns the content of every file in the store's volumes and snapshots, by its path. */
async function readStore(): Promise<Record<string, string>> {
  const contents: Record<string, string> = {};
  for (const entry of await readdir(store.root, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    contents[path] = entry.isFile() ? await readFile(path, 'utf8') : '';
  }
  return contents;
}

async function cutPower(): Promise<void> {
  await disk.cutPower();
  await reopenStore();
}

beforeEach(async () => {
  await store.create('db');
  await write('one');
  first = await store.snapshot('db');
  await write('two');
  await store.snapshot('db');
});

it('a power cut discards a write that was not synced', async () => {
  await write('three');
  await cutPower();
  expect(await readFile(join(store.volumePath('db'), 'row'), 'utf8')).not.toBe('three');
});

it.each<[string, () => Promise<unknown>]>([
  ['a new volume', () => store.create('other')],
  ['a snapshot of unsynced data', () => write('three').then(() => store.snapshot('db'))],
  ['a restore', () => store.restore('db', first)],
  ['a restore to a new volume', () => store.restore('db', first, { to: 'other' })],
  [
    'the replacement of a provisional volume',
    async () => {
      await store.restore('db', first, { to: 'other', provisional: true });
      await store.restore('db', null, { to: 'other' });
    },
  ],
  ['a clone', () => store.clone('db', 'other')],
  ['the removal of a volume', () => store.remove('db')],
  ['the new names of snapshots', () => store.renameSnapshots('db', 'other')],
  ['the marks of diverged snapshots', () => store.markLaterAsDiverged(first)],
])('%s survives a power cut', async (_, change) => {
  await change();
  const before = await readStore();
  await cutPower();
  expect(await readStore()).toEqual(before);
});
