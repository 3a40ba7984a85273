import { once } from 'node:events';
import { chmod, mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import path from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { createGit } from '../../../src/git/git.ts';
import { baseEnvironment, runCommand } from '../../../src/lib/command.ts';
import { bare, commit, git, inWork, repo, tempDir, useRepo, work } from './git-repo.ts';
import { serveGit } from './git-web.ts';

useRepo();

describe('checkout', () => {
  let dir: string;
  beforeEach(() => {
    dir = path.join(tempDir, 'deploy', 'app-1');
  });
  const content = () => readFile(path.join(dir, 'file'), 'utf8');

  it('reports progress, keeps a checkout of the same commit and replaces one of another commit', async () => {
    const first = await commit('one');
    const lines: string[] = [];
    expect(await git.checkout(repo, 'master', null, dir, { onLine: (line) => lines.push(line) })).toBe(first);
    expect(lines.join('\n')).toMatch(/Cloning into/);
    expect(await git.commitOf(dir)).toBe(first);
    await writeFile(path.join(dir, 'mine'), '');
    await git.checkout(repo, 'master', first, dir);
    expect(await readdir(dir)).toContain('mine');
    const second = await commit('two');
    await git.checkout(repo, 'master', second, dir);
    expect(await content()).toBe('two');
    expect(await readdir(path.dirname(dir))).toEqual(['app-1']);
  });

  it('checks out the requested commit after the branch has moved on', async () => {
    const first = await commit('one');
    await commit('two');
    await git.checkout(repo, 'master', first, dir);
    expect(await content()).toBe('one');
    expect(await git.commitOf(dir)).toBe(first);
    const missing = '0123456789012345678901234567890123456789';
    await expect(git.checkout(repo, 'master', missing, `${dir}x`)).rejects.toMatchObject({
      code: 'not-found',
    });
    expect(await readdir(path.dirname(dir))).toEqual(['app-1']);
  });

  it('checks out a tag with its submodules', async () => {
    await commit('library');
    const library = path.join(tempDir, 'library.git');
    await runCommand('git', ['clone', '-q', '--bare', bare, library]);
    await inWork('submodule', 'add', '-q', `file://${library}`, 'lib');
    const withLibrary = await commit('app');
    await inWork('tag', '-am', 'notes', 'v1');
    await inWork('push', '-q', '--tags', 'origin');
    await commit('later');
    expect(await git.checkout(repo, 'v1', null, dir)).toBe(withLibrary);
    expect(await readFile(path.join(dir, 'lib', 'file'), 'utf8')).toBe('library');
  });

  it('rejects a submodule URL that runs a command, and leaves no files behind', async () => {
    await writeFile(
      path.join(work, '.gitmodules'),
      `[submodule "x"]\n\tpath = x\n\turl = ext::touch ${tempDir}/owned\n`,
    );
    const first = await commit('one');
    await inWork('update-index', '--add', '--cacheinfo', `160000,${first},x`);
    await inWork('commit', '-qm', 'link');
    await inWork('push', '-q', '--all', 'origin');
    await expect(git.checkout(repo, 'master', null, dir)).rejects.toMatchObject({ code: 'unavailable' });
    expect(await readdir(path.dirname(dir))).toEqual([]);
    expect(await readdir(tempDir)).not.toContain('owned');
  });

  it('keeps the existing checkout if the fetch fails', async () => {
    await commit('one');
    await git.checkout(repo, 'master', null, dir);
    const second = await commit('two');
    await rm(bare, { recursive: true });
    await expect(git.checkout(repo, 'master', second, dir)).rejects.toMatchObject({ code: 'unavailable' });
    expect(await content()).toBe('one');
    expect(await readdir(path.dirname(dir))).toEqual(['app-1']);
  });

  it('clones from a static web server', async () => {
    const first = await commit('one');
    await runCommand('git', ['update-server-info'], { cwd: bare });
    const server = await serveGit(tempDir, { isPlain: true });
    expect(await git.checkout(`${server.url}/bare.git`, 'master', null, dir)).toBe(first);
    expect(await content()).toBe('one');
    // A rollback requests a commit that is older than the head of the branch.
    await commit('two');
    await runCommand('git', ['update-server-info'], { cwd: bare });
    const older = path.join(path.dirname(dir), 'app-2');
    expect(await git.checkout(`${server.url}/bare.git`, 'master', first, older)).toBe(first);
    expect(await readFile(path.join(older, 'file'), 'utf8')).toBe('one');
    server.close();
  });

  it('times out if a web server accepts the request and never responds', async () => {
    const unresponsive = createServer(() => undefined);
    unresponsive.listen(0, '127.0.0.1');
    await once(unresponsive, 'listening');
    const { port } = unresponsive.address() as AddressInfo;
    const shortTimeoutGit = createGit({ idleTimeoutSeconds: 1 });
    const commit = '0123456789012345678901234567890123456789';
    const startedAt = performance.now();
    await expect(
      shortTimeoutGit.checkout(`http://127.0.0.1:${port}/x`, 'master', commit, dir),
    ).rejects.toMatchObject({ code: 'unavailable' });
    expect(performance.now() - startedAt).toBeLessThan(10_000);
    expect(await readdir(path.dirname(dir))).toEqual([]);
    unresponsive.closeAllConnections();
    unresponsive.close();
  });

  it("calls ssh with only the operator's key and known_hosts", async () => {
    const ssh = path.join(tempDir, 'bin', 'ssh');
    const keys = path.join(tempDir, 'keys');
    await mkdir(path.dirname(ssh));
    await mkdir(keys);
    await writeFile(path.join(keys, 'id'), '');
    await writeFile(ssh, `#!/bin/sh\necho "$@" > ${tempDir}/asked\necho refused >&2\nexit 255\n`);
    await chmod(ssh, 0o755);
    const PATH = `${path.dirname(ssh)}:${baseEnvironment.PATH}`;
    const sshGit = createGit({ sshDirectory: keys, env: { PATH } });
    await expect(sshGit.resolve('git@host.example:a/b', 'master')).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringContaining('refused'),
    });
    const sshArgs = await readFile(path.join(tempDir, 'asked'), 'utf8');
    for (const option of [
      `-i ${keys}/id`,
      'BatchMode=yes',
      'StrictHostKeyChecking=yes',
      `UserKnownHostsFile=${keys}/known_hosts`,
      'ConnectTimeout=',
    ]) {
      expect(sshArgs).toContain(option);
    }
  });
});
