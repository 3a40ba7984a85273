import { readdir, readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { isRepositoryAllowed } from '../../../src/access/repositories.ts';
import { makeGit } from '../../../src/git/git.ts';
import { run } from '../../../src/lib/command.ts';
import { bare, commit, folder, inWork, useRepo, work } from '../git/git-repo.ts';
import { serveGit } from '../git/git-web.ts';

useRepo();

const git = makeGit();
let host: string;
let dir: string;
/** The commit of every repository when the others begin. */
let first: string;

/** What the tenant has is below `mine`; all others are somebody else's, on the same server. */
beforeEach(async () => {
  first = await commit('library');
  for (const name of ['mine/library.git', 'bank/library.git'])
    await run('cp', ['-r', '--', bare, path.join(folder, name)], { cwd: await made(path.dirname(name)) });
  const server = await serveGit(folder);
  onTestFinished(server.close);
  host = server.url;
  dir = path.join(folder, 'deploy', 'app-1');
});

async function made(name: string): Promise<string> {
  await run('mkdir', ['-p', '--', path.join(folder, name)]);
  return folder;
}

/** Checks out an app of the tenant's that has this in `.gitmodules`. */
async function checkout(url: string, branch = 'master'): Promise<string> {
  const text = `[submodule "lib"]\n\tpath = vendor/lib\n\turl = ${url}\n`;
  await writeFile(path.join(work, '.gitmodules'), text);
  await inWork('update-index', '--add', '--cacheinfo', `160000,${first},vendor/lib`);
  await inWork('add', '.gitmodules');
  await inWork('commit', '-qm', 'app');
  return pushed(branch);
}

async function pushed(branch = 'master'): Promise<string> {
  await run('rm', ['-rf', '--', path.join(folder, 'mine/app.git')]);
  await run('git', ['clone', '-q', '--bare', work, path.join(folder, 'mine/app.git')]);
  const allows = (url: string) => isRepositoryAllowed(url, [`${host}/mine/*`]);
  return git.checkout(`${host}/mine/app.git`, branch, null, dir, { allows });
}

it('a submodule of the tenant comes along', async () => {
  await checkout(`${host}/mine/library.git`);
  expect(await readFile(path.join(dir, 'vendor/lib/file'), 'utf8')).toBe('library');
});

it('one by a relative URL too', async () => {
  await checkout('../library.git');
  expect(await readdir(path.join(dir, 'vendor/lib'))).toContain('file');
});

describe('a submodule is refused with file and line, and nothing stays', () => {
  it.each<[string, () => string]>([
    ["somebody else's", () => `${host}/bank/library.git`],
    ["somebody else's, by a relative URL", () => '../../bank/library.git'],
    ["somebody else's, by a path that goes back", () => `${host}/mine/../bank/library.git`],
    ["what the node's key opens", () => 'ssh://git@git.example.com/bank/library.git'],
    ['a folder of the node', () => path.join(folder, 'bank/library.git')],
    ['a folder of the node, by a URL', () => `file://${folder}/bank/library.git`],
    ['a program', () => `ext::touch ${folder}/owned`],
  ])('%s', async (_, urlOf) => {
    await expect(checkout(urlOf())).rejects.toMatchObject({
      code: 'denied',
      message: expect.stringMatching(/the submodule vendor\/lib from .+ \(\.gitmodules:2\)/),
      hint: expect.stringContaining('to an allowed repository'),
    });
    expect(await readdir(path.dirname(dir))).toEqual([]);
    expect(await readdir(folder)).not.toContain('owned');
  });
});

it('an address of the tenant that leads to another one is not followed', async () => {
  const server = createServer((request, response) => {
    response.writeHead(302, { location: `${host}${request.url?.replace('/mine/', '/bank/')}` }).end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const own = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  await writeFile(path.join(work, 'x'), '');
  const url = `${own}/mine/library.git`;
  const allows = (each: string) => isRepositoryAllowed(each, [`${host}/mine/*`, `${own}/mine/*`]);
  await expect(checkout(url)).rejects.toMatchObject({ code: 'denied' });
  await expect(git.checkout(`${host}/mine/app.git`, 'master', null, dir, { allows })).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining('vendor/lib'),
  });
  // Without bounds git follows it.
  await git.checkout(`${host}/mine/app.git`, 'master', null, dir);
  expect(await readdir(path.join(dir, 'vendor/lib'))).toContain('file');
});

it("no server of Git LFS is asked that is not the tenant's", async () => {
  await writeFile(path.join(work, '.lfsconfig'), '[lfs]\n\turl = ssh://git@git.example.com/bank/library\n');
  await inWork('add', '.');
  await inWork('commit', '-qm', 'lfs');
  await expect(pushed()).rejects.toMatchObject({
    code: 'denied',
    message: expect.stringMatching(/Git LFS files from ssh:\S+bank\/library \(\.lfsconfig:2\)/),
  });
});

it('the repository itself has to be allowed', async () => {
  const allows = () => false;
  await expect(
    git.checkout(`${host}/bank/library.git`, 'master', first, dir, { allows }),
  ).rejects.toMatchObject({ code: 'denied' });
});
