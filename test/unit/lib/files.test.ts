import { mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { readIfExists, writeIfChanged, writeNewFile } from '../../../src/lib/files.ts';

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-files-'));
});
afterEach(() => rm(directory, { recursive: true }));

const pathOf = (name: string) => join(directory, name);

it('a failed read names the file', async () => {
  await expect(readIfExists(directory)).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining(`Cannot read ${directory}: Error: EISDIR`),
  });
});

it('a failed write names the file and leaves nothing behind', async () => {
  // The name is valid, but the longer name of its temporary file is not.
  const path = pathOf('x'.repeat(250));
  await expect(writeIfChanged(path, 'text')).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining(`Cannot write ${path}: Error: ENAMETOOLONG`),
  });
  expect(await readdir(directory)).toEqual([]);
});

it('writeNewFile leaves no temporary file if the target cannot be replaced', async () => {
  await mkdir(pathOf('folder'));
  await expect(
    writeNewFile(pathOf('folder'), 'text', { mode: 0o600, overwrite: true }),
  ).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining(`Cannot write ${pathOf('folder')}`),
  });
  expect(await readdir(directory)).toEqual(['folder']);
});

it('writeNewFile replaces an existing file only if overwrite is set', async () => {
  await writeFile(pathOf('file'), 'old');
  await expect(writeNewFile(pathOf('file'), 'new', { mode: 0o600, overwrite: false })).rejects.toMatchObject({
    code: 'conflict',
    message: `${pathOf('file')} already exists.`,
    hint: 'Use `--force` to overwrite it.',
  });
  await writeNewFile(pathOf('file'), 'new', { mode: 0o600, overwrite: true });
  expect(await readIfExists(pathOf('file'))).toBe('new');
});
