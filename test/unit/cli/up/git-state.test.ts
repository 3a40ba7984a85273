import { mkdir, mkdtempDisposable, realpath, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createGitStateReader, readLocalGitState } from '../../../../src/cli/up/upload/git-state.ts';
import { runCommand } from '../../../../src/lib/command.ts';

it('a reader for many directories returns what git reports in each of them', async () => {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'covey-git-state-'));
  const root = await realpath(temporary.path);
  const track = async (cwd: string) => {
    for (const args of [
      ['init', '--quiet'],
      ['add', '.'],
    ])
      await runCommand('git', args, { cwd });
  };
  const create = async (directory: string, file: string) => {
    await mkdir(join(root, directory), { recursive: true });
    await writeFile(join(root, directory, file), '');
  };
  const tracked = ['ops', 'ops/shop', 'ops/shop/é', 'ops/shop2', 'ops/nested', 'ops/nested/app', 'other'];
  for (const directory of tracked) await create(directory, 'compose.yaml');
  await track(root);
  await create('ops/nested/app', 'only-in-nested');
  await track(join(root, 'ops/nested'));
  await create('ops/untracked', 'compose.yaml');

  const { signal } = new AbortController();
  const read = createGitStateReader(join(root, 'ops'), signal);
  for (const directory of [...tracked, 'ops/untracked', '.'].map((each) => join(root, each)))
    expect(await read(directory), directory).toEqual(await readLocalGitState(directory, signal));
  expect((await read(join(root, 'ops/shop'))).prefix).toBe('ops/shop');
});
