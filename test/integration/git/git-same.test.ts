import { createHash } from 'node:crypto';
import { chmod, lstat, mkdir, readdir, readFile, readlink, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { makeGit } from '../../../src/git/git.ts';
import { run } from '../../../src/lib/command.ts';
import { createCleanup } from '../peer/support.ts';
import { bare, commit, folder, git, inWork, repo, useRepo, work } from './git-repo.ts';
import { serveGit } from './git-web.ts';

useRepo();
// Dozens of calls of git, each a process or more.
vi.setConfig({ testTimeout: 120_000 });

const cleanup = createCleanup();
afterEach(() => cleanup.run());

/** All that a builder gets of a folder: a line for each file, with its mode and its content. */
async function contentOf(dir: string): Promise<string[]> {
  const names = (await readdir(dir, { recursive: true })).sort();
  const describe = async (name: string) => {
    const file = path.join(dir, name);
    const found = await lstat(file);
    const content = found.isSymbolicLink()
      ? await readlink(file)
      : found.isFile()
        ? await readFile(file)
        : '';
    return `${(found.mode & 0o7777).toString(8)} ${name} ${createHash('sha1').update(content).digest('hex')}`;
  };
  return Promise.all(['.', ...names].map(describe));
}

/** A commit with all that git keeps of files, a tag and submodules, one in the other. */
async function release(): Promise<string> {
  await commit('inner');
  await run('cp', ['-r', bare, path.join(folder, 'inner.git')]);
  await inWork('submodule', 'add', '-q', '../inner.git', 'deep/inner');
  await commit('library');
  await run('cp', ['-r', bare, path.join(folder, 'library.git')]);
  await inWork('submodule', 'add', '-q', '../library.git', 'lib');
  await mkdir(path.join(work, 'bin'));
  await writeFile(path.join(work, 'bin', 'run.sh'), 'echo hello\n');
  await chmod(path.join(work, 'bin', 'run.sh'), 0o700);
  await symlink('bin/run.sh', path.join(work, 'run'));
  for (let i = 0; i < 150; i++) await writeFile(path.join(work, 'bin', `${i}`), `${i}\n`.repeat(i * 100));
  const at = await commit('app');
  await inWork('tag', '-am', 'notes', 'v1.0');
  await inWork('push', '-q', '--tags', 'origin');
  return at;
}

describe('the same commit', () => {
  let before: number;
  beforeEach(() => {
    before = process.umask();
  });
  afterEach(() => void process.umask(before));

  it('is the same folder to the last byte and mode, however, wherever and whenever it is fetched', async () => {
    const at = await release();
    const fetched = async (name: string, url: string, umask: number) => {
      process.umask(umask);
      const dir = path.join(folder, 'deploy', name);
      await makeGit({ allowFile: true }).checkout(url, 'master', at, dir);
      return contentOf(dir);
    };
    const first = await fetched('first', repo, 0o022);
    expect(first.length).toBeGreaterThan(150);
    // By what git kept of it.
    const own = path.join(folder, 'deploy', 'first', '.git');
    for (const umask of [0o022, 0o077]) {
      process.umask(umask);
      const again = path.join(folder, 'deploy', `kept${umask}`);
      await git.restore(own, { branch: 'master', commit: at }, again);
      expect(await contentOf(again)).toEqual(first);
    }
    // Later, when the servers have packed it otherwise and the branch has gone on; from one that
    // gives the whole, too.
    await commit('later');
    for (const name of ['bare', 'library', 'inner']) {
      const cwd = path.join(folder, `${name}.git`);
      await run('git', ['gc', '-q', '--aggressive', '--prune=now'], { cwd });
      await run('git', ['update-server-info'], { cwd });
    }
    expect(await fetched('later', repo, 0o077)).toEqual(first);
    for (const settings of [{}, { speaksV2: true }, { isPlain: true }]) {
      const server = await serveGit(folder, settings);
      cleanup.add(server.close);
      const name = Object.keys(settings).join() || 'http';
      expect(await fetched(name, `${server.url}/bare.git`, 0o002)).toEqual(first);
    }
  });

  it('is a checkout that git works in', async () => {
    const at = await release();
    const dir = path.join(folder, 'deploy', 'app-1');
    await git.checkout(repo, 'master', null, dir);
    const asked = async (...args: string[]) => (await run('git', args, { cwd: dir })).stdout;
    expect(await asked('rev-parse', 'HEAD')).toBe(at);
    expect(await asked('rev-parse', '--abbrev-ref', 'HEAD')).toBe('master');
    expect(await asked('describe', '--dirty')).toBe('v1.0');
    expect(await asked('log', '--format=%s')).toBe('app');
    expect(await asked('status', '--porcelain')).toBe('');
    expect(await asked('submodule', 'status', '--recursive')).toMatch(
      /^ \S+ deep\/inner \(.*\)\n \S+ lib \(.*\)\n \S+ lib\/deep\/inner \(.*\)$/,
    );
    expect(await asked('submodule', 'foreach', '--recursive', '--quiet', 'git status --porcelain')).toBe('');
    await asked('fsck', '--strict');
    await writeFile(path.join(dir, 'lib', 'deep', 'inner', 'file'), 'changed');
    expect(await asked('status', '--porcelain')).toBe(' M lib');
    await asked('checkout', '--recurse-submodules', '--force', 'HEAD');
    expect(await asked('status', '--porcelain')).toBe('');
  });
});
