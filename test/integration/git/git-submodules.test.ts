import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { createCleanup } from '../peer/support.ts';
import { bare, commit, git, inWork, repo, tempDir, useRepo, work } from './git-repo.ts';
import { serveGit } from './git-web.ts';

useRepo();

const cleanup = createCleanup();
afterEach(() => cleanup.run());

let dir: string;
let library: string;
/** The commit of the `library` repository at the start of each test. */
let first: string;
beforeEach(async () => {
  dir = path.join(tempDir, 'deploy', 'app-1');
  library = path.join(tempDir, 'library.git');
  first = await commit('library');
  await runCommand('cp', ['-r', bare, library]);
});

const expectCheckoutError = async (expected: { code: string; message: unknown }) => {
  await expect(git.checkout(repo, 'master', null, dir)).rejects.toMatchObject(expected);
  expect(await readdir(path.dirname(dir))).toEqual([]);
};

it('reports an unreadable submodule with its path and URL, but without the password', async () => {
  await inWork('submodule', 'add', '-q', '../library.git', 'vendor/lib');
  await commit('app');
  await rm(library, { recursive: true });
  const name = `the submodule vendor/lib (file://${library}) of the repository ${repo}`;
  await expectCheckoutError({
    code: 'unavailable',
    message: expect.stringContaining(`Cannot read ${name}: git fetch exited`),
  });

  const server = await serveGit(path.join(tempDir, 'none'));
  cleanup.add(server.close);
  const secret = server.url.replace('//', '//me:hunter2@');
  await inWork('config', '--file', '.gitmodules', 'submodule.vendor/lib.url', `${secret}/x.git`);
  await commit('by http');
  const shown = `${server.url.replace('//', '//***@')}/x.git`;
  await expectCheckoutError({
    code: 'unavailable',
    message: expect.stringMatching(
      new RegExp(
        `^Cannot read the submodule vendor/lib \\(${shown.replaceAll('*', '\\*')}\\) of (?!.*hunter2)`,
        's',
      ),
    ),
  });
});

it('names the parent submodule if a nested one is unreadable', async () => {
  await inWork('submodule', 'add', '-q', '../library.git', 'inner');
  await commit('library with one of its own');
  await runCommand('cp', ['-r', bare, path.join(tempDir, 'outer.git')]);
  await inWork('rm', '-qf', 'inner');
  await inWork('submodule', 'add', '-q', '../outer.git', 'outer');
  await commit('app');
  await rm(library, { recursive: true });
  await expectCheckoutError({
    code: 'unavailable',
    message: expect.stringMatching(
      /^Cannot read the submodule inner \(.*\) of the submodule outer \(.*\) of the repository /,
    ),
  });
});

it('names a submodule whose commit was not pushed, or that has no URL', async () => {
  await inWork('submodule', 'add', '-q', '../library.git', 'lib');
  const missing = '0123456789012345678901234567890123456789';
  await inWork('update-index', '--cacheinfo', `160000,${missing},lib`);
  await inWork('commit', '-qm', 'app');
  await inWork('push', '-q', '--all', 'origin');
  const name = `the submodule lib (file://${library}) of the repository ${repo}`;
  await expectCheckoutError({ code: 'not-found', message: `Commit ${missing} does not exist in ${name}.` });

  await writeFile(path.join(work, '.gitmodules'), '');
  await inWork('add', '.gitmodules');
  await inWork('commit', '-qm', 'forgotten');
  await inWork('push', '-q', '--all', 'origin');
  await expectCheckoutError({
    code: 'invalid',
    message: expect.stringMatching(
      /^The \.gitmodules file of the repository .* does not list all submodules: .*'lib'/s,
    ),
  });
});

it('checks out the recorded commit of a submodule, and leaves one with update=none empty', async () => {
  await inWork('submodule', 'add', '-q', '../library.git', 'lib');
  await inWork('submodule', 'add', '-q', '../library.git', 'docs');
  await inWork('config', '--file', '.gitmodules', 'submodule.docs.update', 'none');
  await commit('app');
  await runCommand('git', ['fetch', '-q', bare, '+master:master'], { cwd: library });
  expect(await runCommand('git', ['rev-parse', 'master'], { cwd: library })).not.toMatchObject({
    stdout: first,
  });
  const server = await serveGit(tempDir); // This server uses git's original protocol.
  cleanup.add(server.close);
  await git.checkout(`${server.url}/bare.git`, 'master', null, dir);
  expect(await readFile(path.join(dir, 'lib', 'file'), 'utf8')).toBe('library');
  expect(await readdir(path.join(dir, 'docs'))).toEqual([]);
  expect((await runCommand('git', ['status', '--porcelain'], { cwd: dir })).stdout).toBe('');
});
