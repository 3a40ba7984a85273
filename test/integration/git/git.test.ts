import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { runReleaseScript } from '../../../src/docker/compose/script-outside.ts';
import { createGit } from '../../../src/git/git.ts';
import { assertBranch } from '../../../src/git/names.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { commit, git, repo, tempDir, useRepo, work } from './git-repo.ts';

useRepo();

describe('commitOf', () => {
  it('rejects a directory that is not the root of a checkout', async () => {
    await expect(git.commitOf(tempDir)).rejects.toMatchObject({
      code: 'not-found',
      message: `${tempDir} is not a git checkout.`,
    });
    await mkdir(path.join(work, 'below'));
    await expect(git.commitOf(path.join(work, 'below'))).rejects.toMatchObject({ code: 'not-found' });
  });
});

it('works in a checkout whose owner a container has changed', async () => {
  const dir = path.join(tempDir, 'deploy', 'app-1');
  const first = await commit('one');
  await writeFile(path.join(work, 'update.sh'), 'git log -1 --format=%s > said\n');
  const second = await commit('two');
  await git.checkout(repo, 'master', second, dir);
  await runCommand('chown', ['-R', '33:33', dir]);
  expect(await git.commitOf(dir)).toBe(second);
  expect(await git.checkout(repo, 'master', second, dir)).toBe(second);
  await runReleaseScript({ releaseDir: dir, script: 'update.sh', args: [], project: 'app1' });
  expect(await readFile(path.join(dir, 'said'), 'utf8')).toBe('two\n');
  expect(await git.checkout(repo, 'master', first, dir)).toBe(first);
});

it('reports an invalid commit, SSH key directory or checkout', async () => {
  const dir = path.join(tempDir, 'checkout');
  await expect(git.checkout(repo, 'master', 'HEAD', dir)).rejects.toMatchObject({
    code: 'invalid',
    message: '"HEAD" is not a full commit hash.',
  });
  const gitWithBadKeyPath = createGit({ sshDirectory: '/etc/my keys' });
  await expect(gitWithBadKeyPath.resolve('git@host.example:a/b', 'master')).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringContaining('The path of the SSH key directory /etc/my keys must contain only'),
  });
  await mkdir(dir);
  await runCommand('git', ['init', '--quiet'], { cwd: dir });
  await expect(git.commitOf(dir)).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining(`Cannot determine the commit of ${dir}: `),
  });
});

it('assertBranch accepts no name that git rejects', async () => {
  const characters = fc.constantFrom(...'ab.-/@{~^:?*[\\ é', '\u0001', '..', '.lock', '@{', 'HEAD');
  const names = await fc.sample(fc.string({ unit: characters, minLength: 1, maxLength: 6 }), 150);
  for (const name of names) {
    const isAccepted = (() => {
      try {
        assertBranch(name);
        return true;
      } catch {
        return false;
      }
    })();
    if (!isAccepted) continue;
    const { exitCode } = await runCommand('git', ['check-ref-format', '--branch', name], {
      accept: [0, 1, 128],
    });
    expect([name, exitCode]).toEqual([name, 0]);
  }
});
