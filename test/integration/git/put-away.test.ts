import { lstat, mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';
import { putAwayOf, removeFolders } from '../../../src/git/put-away.ts';
import { run } from '../../../src/lib/command.ts';
import { bare, commit, folder, git, inWork, repo, useRepo } from './git-repo.ts';

useRepo();
const { signal } = new AbortController();

/** A checkout with a submodule, in which a release has written, and its commit. */
async function ran(): Promise<{ dir: string; at: string }> {
  await commit('library');
  const library = path.join(folder, 'library.git');
  await run('git', ['clone', '-q', '--bare', bare, library]);
  await inWork('submodule', 'add', '-q', `file://${library}`, 'lib');
  const at = await commit('app');
  const dir = path.join(folder, 'deploy', 'app-1');
  await git.checkout(repo, 'master', null, dir);
  await mkdir(path.join(dir, 'data'));
  for (const file of ['data/big', '.env', 'file', 'lib/file'])
    await writeFile(path.join(dir, file), 'written');
  // Nobody can be asked for anything any more.
  for (const each of [library, bare]) await rm(each, { recursive: true });
  return { dir, at };
}

it('what git keeps of a release stays as long as one may go back to it, and is enough for its files', async () => {
  const { dir, at } = await ran();
  const root = path.dirname(dir);
  for (const other of ['app-0', 'app-2']) await mkdir(path.join(root, other));
  const keep = path.join(root, 'app-2');
  const written = path.join(root, '.written', 'app-1');
  expect(await removeFolders(root, 'app', { keep, past: ['app-0', 'app-1'] }, signal)).toEqual([
    { place: written },
  ]);
  expect(await readFile(path.join(written, 'data', 'big'), 'utf8')).toBe('written');
  expect((await readdir(written)).sort()).toEqual(['.env', 'data', 'file', 'lib']);
  expect((await readdir(root)).sort()).toEqual(['.past', '.written', 'app-2']);
  const kept = path.join(root, '.past', 'app-1');
  // What is no checkout has nothing to keep.
  expect([await putAwayOf(root, 'app'), await readdir(kept)]).toEqual([[kept], ['.git']]);

  const back = path.join(root, 'app-3');
  await git.restore(path.join(kept, '.git'), { branch: 'master', commit: at }, back);
  expect((await readdir(back)).sort()).toEqual(['.git', '.gitmodules', 'file', 'lib']);
  expect(await readFile(path.join(back, 'file'), 'utf8')).toBe('app');
  expect(await readFile(path.join(back, 'lib', 'file'), 'utf8')).toBe('library');

  await removeFolders(root, 'app', { keep: back, past: [] }, signal);
  expect([await putAwayOf(root, 'app'), (await readdir(root)).sort()]).toEqual([
    [],
    ['.past', '.written', 'app-3'],
  ]);
});

it('one that is put away again replaces what was there', async () => {
  const { dir } = await ran();
  const root = path.dirname(dir);
  await mkdir(path.join(root, '.past', 'app-1', 'old'), { recursive: true });
  await removeFolders(root, 'app', { keep: '', past: ['app-1'] }, signal);
  expect(await readdir(path.join(root, '.past', 'app-1'))).toEqual(['.git']);
});

it('a release that lacks a submodule is an error that names it, and nobody is asked for it', async () => {
  const { dir, at } = await ran();
  await rm(path.join(dir, '.git', 'modules'), { recursive: true });
  const back = path.join(folder, 'back');
  await expect(
    git.restore(path.join(dir, '.git'), { branch: 'master', commit: at }, back),
  ).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('the submodule lib '),
  });
});

it('no program runs that a container has put into the settings of git', async () => {
  const { dir, at } = await ran();
  const sign = path.join(folder, 'ran');
  const program = path.join(folder, 'program');
  await writeFile(program, `#!/bin/sh\ntouch '${sign}'\ncat\n`, { mode: 0o755 });
  const settings = ['core.fsmonitor', 'filter.any.clean', 'filter.any.smudge', 'uploadpack.packObjectsHook'];
  for (const each of [dir, path.join(dir, 'lib')]) {
    for (const name of [...settings, 'core.sshCommand', 'core.alternateRefsCommand'])
      await run('git', ['config', name, program], { cwd: each });
    const own = await run('git', ['rev-parse', '--absolute-git-dir'], { cwd: each });
    await mkdir(path.join(own.stdout, 'info'), { recursive: true });
    await writeFile(path.join(own.stdout, 'info', 'attributes'), '* filter=any\n');
    await mkdir(path.join(own.stdout, 'hooks'), { recursive: true });
    for (const hook of ['post-checkout', 'post-index-change', 'reference-transaction'])
      await symlink(program, path.join(own.stdout, 'hooks', hook));
  }
  await run('git', ['status'], { cwd: dir });
  await rm(sign); // they work
  await git.restore(path.join(dir, '.git'), { branch: 'master', commit: at }, path.join(folder, 'back'));
  await removeFolders(path.dirname(dir), 'app', { keep: '', past: ['app-1'] }, signal);
  await expect(lstat(sign)).rejects.toMatchObject({ code: 'ENOENT' });
});

it('nobody is asked for a commit that is missing, whatever server a container has named', async () => {
  const { dir } = await ran();
  const sign = path.join(folder, 'ran');
  const settings = {
    'core.repositoryFormatVersion': '1',
    'extensions.partialClone': 'any',
    'protocol.ext.allow': 'always',
    'remote.any.promisor': 'true',
    'remote.any.url': `ext::touch ${sign}`,
  };
  for (const [name, value] of Object.entries(settings))
    await run('git', ['config', name, value], { cwd: dir });
  await writeFile(path.join(dir, '.git', 'HEAD'), `${'f'.repeat(40)}\n`);
  await run('git', ['rev-list', 'HEAD'], { cwd: dir, accept: [128] });
  await rm(sign); // git asks
  const place = path.join(path.dirname(dir), '.written', 'app-1');
  expect(await removeFolders(path.dirname(dir), 'app', { keep: '', past: [] }, signal)).toEqual([{ place }]);
  await expect(lstat(sign)).rejects.toMatchObject({ code: 'ENOENT' });
  expect(await readdir(place)).toContain('.git');
});
