import { chmod, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { makeGit } from '../../../src/git/git.ts';
import { baseEnvironment, run } from '../../../src/lib/command.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';
import { createCleanup } from '../peer/support.ts';
import { bare, commit, folder, git, inWork, repo, useRepo, work } from './git-repo.ts';
import { serveGit } from './git-web.ts';

useRepo();
// Dozens of calls of git, each a process or more.
vi.setConfig({ testTimeout: 120_000 });
beforeAll(() => aptInstall(['openssh-server']), 300_000);

const cleanup = createCleanup();
afterEach(() => cleanup.run());

let dir: string;
beforeEach(() => {
  dir = path.join(folder, 'deploy', 'app-1');
});
const content = () => readFile(path.join(dir, 'file'), 'utf8');

/** The repository by a plain sshd, which drops GIT_PROTOCOL, as Debian's does. */
async function bySsh() {
  const keys = path.join(folder, 'keys');
  await mkdir(keys);
  const server = (await startSshd(keys)) as Sshd;
  cleanup.add(server.stop);
  await run('cp', [server.key, path.join(keys, 'id')]);
  const [type, key] = (await readFile(`${server.key}.pub`, 'utf8')).split(' ');
  await writeFile(path.join(keys, 'known_hosts'), `[127.0.0.1]:${server.port} ${type} ${key}\n`);
  return { git: makeGit({ sshFolder: keys }), url: `ssh://root@127.0.0.1:${server.port}${bare}` };
}

/** The same by a web server. */
async function byHttp(settings: Parameters<typeof serveGit>[1] = {}) {
  const server = await serveGit(folder, settings);
  cleanup.add(server.close);
  return { git: makeGit(), url: `${server.url}/bare.git` };
}

/** The same by one that has its files, and nothing else. */
async function byFiles() {
  await run('git', ['update-server-info'], { cwd: bare });
  return byHttp({ isPlain: true });
}

describe.each([
  ['sshd', bySsh],
  ['a web server that speaks the first protocol', byHttp],
  ['a web server that knows nothing of git', byFiles],
  ['a web server that speaks the second one', () => byHttp({ speaksV2: true })],
])('%s gives', (_what, serve) => {
  it('a commit that the branch has left behind, however long ago', async () => {
    const first = await commit('one');
    for (let i = 0; i < 60; i++) await inWork('commit', '-q', '--allow-empty', '-m', `${i}`);
    const near = await commit('two');
    await commit('three');
    const server = await serve();
    expect(await server.git.checkout(server.url, 'master', near, dir)).toBe(near);
    expect(await content()).toBe('two');
    expect(await server.git.checkout(server.url, 'master', first, dir)).toBe(first);
    expect(await content()).toBe('one');
  });

  it('a commit that only another branch or a tag has by now, and says of one that none has', async () => {
    await commit('base');
    await inWork('checkout', '-q', '-b', 'other');
    const moved = await commit('moved');
    await commit('later');
    await inWork('checkout', '-q', 'master');
    await commit('replaced');
    const server = await serve();
    await server.git.checkout(server.url, 'master', moved, dir);
    expect(await content()).toBe('moved');
    const gone = '0123456789012345678901234567890123456789';
    await expect(server.git.checkout(server.url, 'master', gone, `${dir}x`)).rejects.toMatchObject({
      code: 'not-found',
      message: `${server.url} no longer has commit ${gone} of master.`,
    });
    expect(await readdir(path.dirname(dir))).toEqual(['app-1']);
  });

  it('what the branch had when it was asked, though somebody pushes meanwhile', async () => {
    const first = await commit('one');
    const server = await serve();
    // A git that pushes once the branch was looked up.
    const bin = path.join(folder, 'bin');
    await mkdir(bin);
    const inOther = `env -i PATH=${baseEnvironment.PATH} git -C ${work}`;
    const push = `${inOther} -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m two && ${inOther} push -q --all origin`;
    const script = `#!/bin/sh\nPATH=${baseEnvironment.PATH}\ngit "$@" || exit\n[ "$1" != ls-remote ] || { ${push}; } >&2\n`;
    await writeFile(path.join(bin, 'git'), script);
    await chmod(path.join(bin, 'git'), 0o755);
    const sshFolder = path.join(folder, 'keys');
    const busy = makeGit({ sshFolder, env: { PATH: `${bin}:${baseEnvironment.PATH}` } });
    expect(await busy.checkout(server.url, 'master', null, dir)).toBe(first);
    expect(await git.resolve(repo, 'master')).not.toBe(first);
    expect(await git.commitOf(dir)).toBe(first);
  });
});
