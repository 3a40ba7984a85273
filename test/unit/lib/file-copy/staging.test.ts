import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { COPY_CHUNK_BYTES, type TreeItem } from '../../../../src/lib/file-copy/entries.ts';
import { stageTree } from '../../../../src/lib/file-copy/staging.ts';
import { treeEntry as entry, streamOf } from '../../../support/file-trees.ts';

let parent: string;
beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'covey-staging-'));
});
afterEach(() => rm(parent, { recursive: true }));

const stage = (...items: TreeItem[]) =>
  stageTree(streamOf(...items), { parent, shownAs: '/to', accepts: () => true });
const root = entry('DIRECTORY', '');
const link = entry('SYMLINK', 'link', { linkTarget: '.' });

test.each<[string, TreeItem[]]>([
  ['no entries', []],
  ['no root', [entry('FILE', 'a')]],
  ['a second root', [root, root]],
  ['".." in a path', [root, entry('FILE', '../a')]],
  ['".." after a directory', [root, entry('DIRECTORY', 'a'), entry('DIRECTORY', 'a/..')]],
  ['an absolute path', [root, entry('FILE', '/a')]],
  ['a NUL in a name', [root, entry('FILE', 'a\0')]],
  ['a name of 256 bytes', [root, entry('FILE', 'a'.repeat(256))]],
  ['an entry below a link', [root, link, entry('FILE', 'link/a')]],
  ['an entry below a root that is a link', [{ ...link, path: '' }, entry('FILE', 'a')]],
  ['a link and a directory of one name', [root, link, entry('DIRECTORY', 'link')]],
  ['a directory and a link of one name', [root, entry('DIRECTORY', 'link'), link]],
  ['an entry without its directory', [root, entry('DIRECTORY', 'ab'), entry('FILE', 'a/b')]],
  ['an entry after its directory was left', [root, entry('DIRECTORY', 'a'), link, entry('FILE', 'a/b')]],
  ['a hard link to another file', [root, entry('HARD_LINK', 'a', { linkTarget: '../secret' })]],
  ['a hard link to a symbolic link', [root, link, entry('HARD_LINK', 'a', { linkTarget: 'link' })]],
  ['too few bytes', [entry('FILE', '', { size: 2 }), Buffer.from('a')]],
  ['too many bytes', [entry('FILE', '', { size: 1 }), Buffer.from('ab')]],
  ['data for a directory', [root, Buffer.from('a')]],
  ['a negative size', [entry('FILE', '', { size: -1 })]],
])('a tree with %s is rejected and leaves no files', async (_, items) => {
  await expect(stage(...items)).rejects.toMatchObject({ code: 'invalid' });
  expect(await readdir(parent)).toEqual([]);
});

test('removes setuid and setgid from files, and retains setgid and sticky on directories', async () => {
  await using tree = await stage({ ...root, mode: 0o7775 }, entry('FILE', 'a', { mode: 0o6755 }));
  expect((await Array.fromAsync(tree.entries())).map(({ mode }) => mode)).toEqual([0o3775, 0o755]);
});

test('stores chunks of zeros as holes', async () => {
  const size = 8 * COPY_CHUNK_BYTES;
  const zeros = Array.from({ length: 8 }, () => Buffer.alloc(COPY_CHUNK_BYTES));
  await using tree = await stage(entry('FILE', '', { size }), ...zeros);
  expect(await stat(tree.contentsPath({ path: '' }))).toMatchObject({ size, blocks: 0 });
});
