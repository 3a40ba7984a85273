import { execFileSync } from 'node:child_process';
import { link, mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openRegularFile } from '../../../src/lib/file-copy/directory.ts';
import { readVolumePath, type VolumeEntry } from '../../../src/volumes/read-path.ts';

let top: string;
let volume: string;
beforeAll(async () => {
  top = await mkdtemp(join(tmpdir(), 'covey-look-'));
  volume = join(top, 'volume');
  await mkdir(join(volume, 'uploads/ä b'), { recursive: true });
  await writeFile(join(volume, 'uploads/ä b/<b>.html'), 'x'.repeat(200_000));
  await writeFile(join(top, 'secret'), 'secret');
  await symlink('../secret', join(volume, 'file'));
  await symlink('..', join(volume, 'folder'));
  await symlink('/proc/self/root', join(volume, 'root'));
  await symlink('uploads', join(volume, 'inner'));
  execFileSync('mkfifo', [join(volume, 'pipe')]);
});
afterAll(() => rm(top, { recursive: true }));

const readAll = (path: string, root = volume) => Array.fromAsync(readVolumePath(root, path));

test('yields the entries of a directory and the bytes of a file', async () => {
  const entries = (await readAll('')) as VolumeEntry[];
  expect(entries.map(({ name, kind }) => `${name} ${kind}`).sort()).toEqual([
    'file link',
    'folder link',
    'inner link',
    'pipe other',
    'root link',
    'uploads directory',
  ]);
  expect(await readAll('/uploads/ä b/')).toEqual([
    {
      name: '<b>.html',
      kind: 'file',
      size: 200_000,
      modifiedAt: expect.any(Number),
      mode: expect.any(Number),
    },
  ]);
  expect(Buffer.concat((await readAll('uploads/ä b/<b>.html')) as Buffer[]).toString()).toBe(
    'x'.repeat(200_000),
  );
});

test.each([
  ['file', 'file is not a regular file or a directory.'],
  ['folder', 'folder is not a regular file or a directory.'],
  ['pipe', 'pipe is not a regular file or a directory.'],
  ['folder/secret', 'Cannot find folder/secret in the volume.'],
  ['root/etc/passwd', 'Cannot find root/etc/passwd in the volume.'],
  ['inner/ä b', 'Cannot find inner/ä b in the volume.'],
  ['file/x', 'Cannot find file/x in the volume.'],
  ['nothing', 'Cannot find nothing in the volume.'],
  ['../secret', '"../secret" is not a valid path in a volume.'],
  ['uploads/../../secret', 'is not a valid path in a volume.'],
  ['./uploads', 'is not a valid path in a volume.'],
  ['a\0b', 'is not a valid path in a volume.'],
])('rejects a link, a special file, a missing path or an invalid path: %j', async (path, message) => {
  await expect(readAll(path)).rejects.toThrow(message);
});

test('rejects a volume whose root is a symbolic link', async () => {
  await expect(readAll('', join(volume, 'folder'))).rejects.toThrow('Cannot find the volume.');
});

test('an empty file yields one empty chunk, and each name of a hard link is listed as a file', async () => {
  const other = join(top, 'other');
  await mkdir(other);
  await writeFile(join(other, 'empty'), '');
  expect(await readAll('empty', other)).toEqual([Buffer.alloc(0)]);
  await link(join(other, 'empty'), join(other, 'second'));
  expect(await readAll('', other)).toMatchObject([{ kind: 'file' }, { kind: 'file' }]);
});

test.each(['file', 'pipe'])('does not open %s, as if it had just replaced a regular file', async (name) => {
  expect(await openRegularFile(Buffer.from(join(volume, name)))).toBeNull();
});
