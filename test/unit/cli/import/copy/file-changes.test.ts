import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import {
  createChangeTracker,
  type ListedFile,
  parseFileListing,
} from '../../../../../src/cli/import/copy/file-changes.ts';

const FLUSH = { at: 1000, isHostWide: false };
const file: ListedFile = {
  isRegular: true,
  device: '1',
  inode: '7',
  changedAt: '900.5',
  size: 10,
  isSparse: false,
  fileSystem: 'ext4',
  path: 'db',
};
const root = { ...file, isRegular: false, path: '' };

it('parses entries that span chunks, with spaces and any bytes in their paths', async () => {
  const chunks = ['d 1 2 5.0 4096 8 ext4 \0f 1 7 900.5 9000000 0 ext4 a ', 'b\xff\0f 1'];
  const batches = await Array.fromAsync(
    parseFileListing(Readable.from(chunks.map((each) => Buffer.from(each, 'latin1')))),
  );
  expect(batches.flat()).toMatchObject([
    { isRegular: false, path: '' },
    { ...file, size: 9_000_000, isSparse: true, path: 'a b\xff' },
  ]);
});

it.each([
  { name: 'skips a file that was old and is unchanged', isChanged: false },
  { name: 'compares a file with a new ctime', after: { changedAt: '900.6' }, isChanged: true },
  { name: 'compares a file of a swapped directory', after: { inode: '8' }, isChanged: true },
  {
    name: 'compares a file that was written just before the flush',
    before: { changedAt: '998.5' },
    isChanged: true,
  },
  { name: 'compares a file in memory', before: { fileSystem: 'tmpfs' }, isChanged: true },
  { name: 'compares a file on a file system that was not flushed', before: { device: '2' }, isChanged: true },
  {
    name: 'skips such a file after a host-wide flush',
    before: { device: '2' },
    isHostWide: true,
    isChanged: false,
  },
  { name: 'compares a file again after a failed round', hasFailed: true, isChanged: true },
])('the second scan $name', ({ before, after, isHostWide = false, hasFailed, isChanged }) => {
  const tracker = createChangeTracker();
  const first = tracker.scan({ ...FLUSH, isHostWide });
  expect([root, { ...file, ...before }].map(first.hasChanged)).toEqual([false, true]);
  if (!hasFailed) first.commit();
  const second = tracker.scan(undefined);
  expect([root, { ...file, ...before, ...after }].map(second.hasChanged)).toEqual([false, isChanged]);
  expect(tracker.needsHostWideFlush()).toBe(before?.device !== undefined);
});
