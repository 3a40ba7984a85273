import { lstat, mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it } from 'vitest';
import { listArchivedReleases, removeOldReleaseDirs } from '../../../src/docker/release-cleanup.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { bare, commit, git, inWork, repo, tempDir, useRepo } from '../git/git-repo.ts';

useRepo();
const { signal } = new AbortController();

/** Creates a checkout with a submodule and files that the app wrote. Returns it with its commit. */
async function createUsedRelease(): Promise<{ dir: string; at: string }> {
  await commit('library');
  const library = path.join(tempDir, 'library.git');
  await runCommand('git', ['clone', '-q', '--bare', bare, library]);
  await inWork('submodule', 'add', '-q', `file://${library}`, 'lib');
  const at = await commit('app');
  const dir = path.join(tempDir, 'deploy', 'app-1');
  await git.checkout(repo, 'master', null, dir);
  await mkdir(path.join(dir, 'data'));
  for (const file of ['data/big', '.env', 'file', 'lib/file'])
    await writeFile(path.join(dir, file), 'written');
  // Remove the remote repositories, so that nothing can be fetched.
  for (const each of [library, bare]) await rm(each, { recursive: true });
  return { dir, at };
}

it('archives the .git of a release while it is a rollback target, and restores the files from it', async () => {
  const { dir, at } = await createUsedRelease();
  const root = path.dirname(dir);
  for (const other of ['app-0', 'app-2']) await mkdir(path.join(root, other));
  const keep = path.join(root, 'app-2');
  const written = path.join(root, '.written', 'app-1');
  expect(await removeOldReleaseDirs(root, 'app', { keep, past: ['app-0', 'app-1'] }, signal)).toEqual([
    { place: written },
  ]);
  expect(await readFile(path.join(written, 'data', 'big'), 'utf8')).toBe('written');
  expect((await readdir(written)).sort()).toEqual(['.env', 'data', 'file', 'lib']);
  expect((await readdir(root)).sort()).toEqual(['.past', '.written', 'app-2']);
  const archive = path.join(root, '.past', 'app-1');
  // A directory that is not a checkout has nothing to archive.
  expect([await listArchivedReleases(root, 'app'), await readdir(archive)]).toEqual([[archive], ['.git']]);

  const restored = path.join(root, 'app-3');
  await git.restore(path.join(archive, '.git'), { branch: 'master', commit: at }, restored);
  expect((await readdir(restored)).sort()).toEqual(['.git', '.gitmodules', 'file', 'lib']);
  expect(await readFile(path.join(restored, 'file'), 'utf8')).toBe('app');
  expect(await readFile(path.join(restored, 'lib', 'file'), 'utf8')).toBe('library');

  await removeOldReleaseDirs(root, 'app', { keep: restored, past: [] }, signal);
  expect([await listArchivedReleases(root, 'app'), (await readdir(root)).sort()]).toEqual([
    [],
    ['.past', '.written', 'app-3'],
  ]);
});

it('replaces an existing archive if a release is archived again', async () => {
  const { dir } = await createUsedRelease();
  const root = path.dirname(dir);
  await mkdir(path.join(root, '.past', 'app-1', 'old'), { recursive: true });
  await removeOldReleaseDirs(root, 'app', { keep: '', past: ['app-1'] }, signal);
  expect(await readdir(path.join(root, '.past', 'app-1'))).toEqual(['.git']);
});

it('fails to restore a release with a missing submodule, and names it instead of fetching it', async () => {
  const { dir, at } = await createUsedRelease();
  await rm(path.join(dir, '.git', 'modules'), { recursive: true });
  const restored = path.join(tempDir, 'back');
  await expect(
    git.restore(path.join(dir, '.git'), { branch: 'master', commit: at }, restored),
  ).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('the submodule lib '),
  });
});

it("runs no command that a container has added to git's configuration or hooks", async () => {
  const { dir, at } = await createUsedRelease();
  const marker = path.join(tempDir, 'ran');
  const program = path.join(tempDir, 'program');
  await writeFile(program, `#!/bin/sh\ntouch '${marker}'\ncat\n`, { mode: 0o755 });
  const settings = ['core.fsmonitor', 'filter.any.clean', 'filter.any.smudge', 'uploadpack.packObjectsHook'];
  for (const each of [dir, path.join(dir, 'lib')]) {
    for (const name of [...settings, 'core.sshCommand', 'core.alternateRefsCommand'])
      await runCommand('git', ['config', name, program], { cwd: each });
    const gitDir = await runCommand('git', ['rev-parse', '--absolute-git-dir'], { cwd: each });
    await mkdir(path.join(gitDir.stdout, 'info'), { recursive: true });
    await writeFile(path.join(gitDir.stdout, 'info', 'attributes'), '* filter=any\n');
    await mkdir(path.join(gitDir.stdout, 'hooks'), { recursive: true });
    for (const hook of ['post-checkout', 'post-index-change', 'reference-transaction'])
      await symlink(program, path.join(gitDir.stdout, 'hooks', hook));
  }
  await runCommand('git', ['status'], { cwd: dir });
  await rm(marker); // This proves that the injected commands normally run.
  await git.restore(path.join(dir, '.git'), { branch: 'master', commit: at }, path.join(tempDir, 'back'));
  await removeOldReleaseDirs(path.dirname(dir), 'app', { keep: '', past: ['app-1'] }, signal);
  await expect(lstat(marker)).rejects.toMatchObject({ code: 'ENOENT' });
});

it('does not fetch a missing commit from a remote that a container has configured', async () => {
  const { dir } = await createUsedRelease();
  const marker = path.join(tempDir, 'ran');
  const settings = {
    'core.repositoryFormatVersion': '1',
    'extensions.partialClone': 'any',
    'protocol.ext.allow': 'always',
    'remote.any.promisor': 'true',
    'remote.any.url': `ext::touch ${marker}`,
  };
  for (const [name, value] of Object.entries(settings))
    await runCommand('git', ['config', name, value], { cwd: dir });
  await writeFile(path.join(dir, '.git', 'HEAD'), `${'f'.repeat(40)}\n`);
  await runCommand('git', ['rev-list', 'HEAD'], { cwd: dir, accept: [128] });
  await rm(marker); // This proves that git normally contacts the remote.
  const written = path.join(path.dirname(dir), '.written', 'app-1');
  expect(await removeOldReleaseDirs(path.dirname(dir), 'app', { keep: '', past: [] }, signal)).toEqual([
    { place: written },
  ]);
  await expect(lstat(marker)).rejects.toMatchObject({ code: 'ENOENT' });
  expect(await readdir(written)).toContain('.git');
});
