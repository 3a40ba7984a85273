import { chmod, mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { aptInstall } from '../../../lab/host/apt.ts';
import { createGit } from '../../../src/git/git.ts';
import { baseEnvironment, runCommand } from '../../../src/lib/command.ts';
import { type Sshd, startSshd } from '../../support/sshd.ts';
import { createCleanup } from '../peer/support.ts';
import { bare, commit, git, inWork, repo, tempDir, useRepo, work } from './git-repo.ts';
import { serveGit } from './git-web.ts';

useRepo();
// These tests run git dozens of times, each with one or more processes.
vi.setConfig({ testTimeout: 120_000 });
beforeAll(() => aptInstall(['openssh-server']), 300_000);

const cleanup = createCleanup();
afterEach(() => cleanup.run());

let dir: string;
beforeEach(() => {
  dir = path.join(tempDir, 'deploy', 'app-1');
});
const content = () => readFile(path.join(dir, 'file'), 'utf8');

/** Serves the repository through a default sshd, which drops GIT_PROTOCOL, as Debian's does. */
async function serveOverSsh() {
  const keys = path.join(tempDir, 'keys');
  await mkdir(keys);
  const server = (await startSshd(keys)) as Sshd;
  cleanup.add(server.stop);
  await runCommand('cp', [server.key, path.join(keys, 'id')]);
  const [type, key] = (await readFile(`${server.key}.pub`, 'utf8')).split(' ');
  await writeFile(path.join(keys, 'known_hosts'), `[127.0.0.1]:${server.port} ${type} ${key}\n`);
  return { git: createGit({ sshDirectory: keys }), url: `ssh://root@127.0.0.1:${server.port}${bare}` };
}

/** Serves the repository through a web server. */
async function serveOverHttp(settings: Parameters<typeof serveGit>[1] = {}) {
  const server = await serveGit(tempDir, settings);
  cleanup.add(server.close);
  return { git: createGit(), url: `${server.url}/bare.git` };
}

/** Serves the repository through a static web server. */
async function serveStatic() {
  await runCommand('git', ['update-server-info'], { cwd: bare });
  return serveOverHttp({ isPlain: true });
}

describe.each([
  ['sshd', serveOverSsh],
  ["a web server with git's original protocol", serveOverHttp],
  ['a static web server', serveStatic],
  ['a web server with protocol v2', () => serveOverHttp({ speaksV2: true })],
])('checkout from %s', (_label, serve) => {
  it('fetches an earlier commit of the branch, however old it is', async () => {
    const first = await commit('one');
    for (let i = 0; i < 60; i++) await inWork('commit', '-q', '--allow-empty', '-m', `${i}`);
    const recent = await commit('two');
    await commit('three');
    const server = await serve();
    expect(await server.git.checkout(server.url, 'master', recent, dir)).toBe(recent);
    expect(await content()).toBe('two');
    expect(await server.git.checkout(server.url, 'master', first, dir)).toBe(first);
    expect(await content()).toBe('one');
  });

  it('fetches a commit that is only on another branch, and reports one that is on none', async () => {
    await commit('base');
    await inWork('checkout', '-q', '-b', 'other');
    const moved = await commit('moved');
    await commit('later');
    await inWork('checkout', '-q', 'master');
    await commit('replaced');
    const server = await serve();
    await server.git.checkout(server.url, 'master', moved, dir);
    expect(await content()).toBe('moved');
    const missing = '0123456789012345678901234567890123456789';
    await expect(server.git.checkout(server.url, 'master', missing, `${dir}x`)).rejects.toMatchObject({
      code: 'not-found',
      message: `${server.url} no longer has commit ${missing} of master.`,
    });
    expect(await readdir(path.dirname(dir))).toEqual(['app-1']);
  });

  it('fetches the resolved commit even if the branch is pushed to meanwhile', async () => {
    const first = await commit('one');
    const server = await serve();
    // Wrap git in a script that pushes a new commit right after the branch is resolved.
    const bin = path.join(tempDir, 'bin');
    await mkdir(bin);
    const inOther = `env -i PATH=${baseEnvironment.PATH} git -C ${work}`;
    const push = `${inOther} -c user.name=a -c user.email=a@example.com commit -q --allow-empty -m two && ${inOther} push -q --all origin`;
    const script = `#!/bin/sh\nPATH=${baseEnvironment.PATH}\ngit "$@" || exit\n[ "$1" != ls-remote ] || { ${push}; } >&2\n`;
    await writeFile(path.join(bin, 'git'), script);
    await chmod(path.join(bin, 'git'), 0o755);
    const sshDirectory = path.join(tempDir, 'keys');
    const racingGit = createGit({ sshDirectory, env: { PATH: `${bin}:${baseEnvironment.PATH}` } });
    expect(await racingGit.checkout(server.url, 'master', null, dir)).toBe(first);
    expect(await git.resolve(repo, 'master')).not.toBe(first);
    expect(await git.commitOf(dir)).toBe(first);
  });
});
