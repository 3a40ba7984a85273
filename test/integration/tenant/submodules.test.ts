import { readdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { isRepositoryAllowed } from '../../../src/access/repositories.ts';
import { createGit } from '../../../src/git/git.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { bare, commit, inWork, tempDir, useRepo, work } from '../git/git-repo.ts';
import { serveGit } from '../git/git-web.ts';

useRepo();

const git = createGit();
let host: string;
let dir: string;
/** The first commit, which all repositories in a test share. */
let first: string;

/**
 * The tenant's repositories are below `mine`. The others on the same server belong to other users.
 */
beforeEach(async () => {
  first = await commit('library');
  for (const name of ['mine/library.git', 'bank/library.git'])
    await runCommand('cp', ['-r', '--', bare, path.join(tempDir, name)], {
      cwd: await ensureDir(path.dirname(name)),
    });
  const server = await serveGit(tempDir);
  onTestFinished(server.close);
  host = server.url;
  dir = path.join(tempDir, 'deploy', 'app-1');
});

async function ensureDir(name: string): Promise<string> {
  await runCommand('mkdir', ['-p', '--', path.join(tempDir, name)]);
  return tempDir;
}

/** Commits a submodule with this URL to the tenant's app, and checks out the app. */
async function checkout(url: string, branch = 'master'): Promise<string> {
  const text = `[submodule "lib"]\n\tpath = vendor/lib\n\turl = ${url}\n`;
  await writeFile(path.join(work, '.gitmodules'), text);
  await inWork('update-index', '--add', '--cacheinfo', `160000,${first},vendor/lib`);
  await inWork('add', '.gitmodules');
  await inWork('commit', '-qm', 'app');
  return pushAndCheckOut(branch);
}

async function pushAndCheckOut(branch = 'master'): Promise<string> {
  await runCommand('rm', ['-rf', '--', path.join(tempDir, 'mine/app.git')]);
  await runCommand('git', ['clone', '-q', '--bare', work, path.join(tempDir, 'mine/app.git')]);
  const allows = (url: string) => isRepositoryAllowed(url, [`${host}/mine/*`]);
  return git.checkout(`${host}/mine/app.git`, branch, null, dir, { allows });
}

it("checks out a submodule from one of the tenant's repositories", async () => {
  await checkout(`${host}/mine/library.git`);
  expect(await readFile(path.join(dir, 'vendor/lib/file'), 'utf8')).toBe('library');
});

it('checks out a submodule of the tenant that has a relative URL', async () => {
  await checkout('../library.git');
  expect(await readdir(path.join(dir, 'vendor/lib'))).toContain('file');
});

describe("a submodule outside the tenant's repositories", () => {
  it.each<[string, () => string]>([
    ["another user's repository", () => `${host}/bank/library.git`],
    ["another user's repository through a relative URL", () => '../../bank/library.git'],
    ['another user\'s repository through ".." in the URL', () => `${host}/mine/../bank/library.git`],
    ["an SSH URL, which would use the node's key", () => 'ssh://git@git.example.com/bank/library.git'],
    ['a directory on the node', () => path.join(tempDir, 'bank/library.git')],
    ['a directory on the node through a file URL', () => `file://${tempDir}/bank/library.git`],
    ['an ext:: URL, which would run a program', () => `ext::touch ${tempDir}/owned`],
  ])('is rejected with file and line, and leaves no checkout: %s', async (_, urlOf) => {
    await expect(checkout(urlOf())).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/the submodule vendor\/lib from .+ \(\.gitmodules:2\)/),
      hint: expect.stringContaining('to an allowed repository'),
    });
    expect(await readdir(path.dirname(dir))).toEqual([]);
    expect(await readdir(tempDir)).not.toContain('owned');
  });
});

it("does not follow a redirect from an allowed URL to another user's repository", async () => {
  const server = createServer((request, response) => {
    response.writeHead(302, { location: `${host}${request.url?.replace('/mine/', '/bank/')}` }).end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const redirector = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await writeFile(path.join(work, 'x'), '');
  const url = `${redirector}/mine/library.git`;
  const allows = (each: string) => isRepositoryAllowed(each, [`${host}/mine/*`, `${redirector}/mine/*`]);
  await expect(checkout(url)).rejects.toMatchObject({ code: 'denied' });
  await expect(git.checkout(`${host}/mine/app.git`, 'master', null, dir, { allows })).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('vendor/lib'),
  });
  // Without an allowlist, git follows the redirect.
  await git.checkout(`${host}/mine/app.git`, 'master', null, dir);
  expect(await readdir(path.join(dir, 'vendor/lib'))).toContain('file');
});

it("rejects a Git LFS server that is not among the tenant's repositories", async () => {
  await writeFile(path.join(work, '.lfsconfig'), '[lfs]\n\turl = ssh://git@git.example.com/bank/library\n');
  await inWork('add', '.');
  await inWork('commit', '-qm', 'lfs');
  await expect(pushAndCheckOut()).rejects.toMatchObject({
    code: 'denied',
    message: expect.stringMatching(/Git LFS files from ssh:\S+bank\/library \(\.lfsconfig:2\)/),
  });
});

it("rejects a checkout if the app's own repository is not allowed", async () => {
  const allows = () => false;
  await expect(
    git.checkout(`${host}/bank/library.git`, 'master', first, dir, { allows }),
  ).rejects.toMatchObject({ code: 'denied' });
});
