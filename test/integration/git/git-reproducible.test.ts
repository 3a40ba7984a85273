import { createHash } from 'node:crypto';
import { chmod, lstat, mkdir, readdir, readFile, readlink, symlink, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { createGit } from '../../../src/git/git.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { createCleanup } from '../peer/support.ts';
import { bare, commit, git, inWork, repo, tempDir, useRepo, work } from './git-repo.ts';
import { serveGit } from './git-web.ts';

useRepo();
// These tests run git dozens of times, each with one or more processes.
vi.setConfig({ testTimeout: 120_000 });

const cleanup = createCleanup();
afterEach(() => cleanup.run());

/** Returns what a build sees of a directory: one line per file, with its mode and content hash. */
async function contentOf(dir: string): Promise<string[]> {
  const names = (await readdir(dir, { recursive: true })).sort();
  const describe = async (name: string) => {
    const file = path.join(dir, name);
    const stats = await lstat(file);
    const content = stats.isSymbolicLink()
      ? await readlink(file)
      : stats.isFile()
        ? await readFile(file)
        : '';
    return `${(stats.mode & 0o7777).toString(8)} ${name} ${createHash('sha1').update(content).digest('hex')}`;
  };
  return Promise.all(['.', ...names].map(describe));
}

/** Creates a commit with every kind of file that git stores, a tag and nested submodules. */
async function commitRelease(): Promise<string> {
  await commit('inner');
  await runCommand('cp', ['-r', bare, path.join(tempDir, 'inner.git')]);
  await inWork('submodule', 'add', '-q', '../inner.git', 'deep/inner');
  await commit('library');
  await runCommand('cp', ['-r', bare, path.join(tempDir, 'library.git')]);
  await inWork('submodule', 'add', '-q', '../library.git', 'lib');
  await mkdir(path.join(work, 'bin'));
  await writeFile(path.join(work, 'bin', 'run.sh'), 'echo hello\n');
  await chmod(path.join(work, 'bin', 'run.sh'), 0o700);
  await symlink('bin/run.sh', path.join(work, 'run'));
  for (let i = 0; i < 150; i++) await writeFile(path.join(work, 'bin', `${i}`), `${i}\n`.repeat(i * 100));
  const head = await commit('app');
  await inWork('tag', '-am', 'notes', 'v1.0');
  await inWork('push', '-q', '--tags', 'origin');
  return head;
}

describe('checkouts of the same commit', () => {
  let originalUmask: number;
  beforeEach(() => {
    originalUmask = process.umask();
  });
  afterEach(() => void process.umask(originalUmask));

  it('have identical bytes and modes, regardless of the server, umask and time of the fetch', async () => {
    const head = await commitRelease();
    const fetched = async (name: string, url: string, umask: number) => {
      process.umask(umask);
      const dir = path.join(tempDir, 'deploy', name);
      await createGit({ allowFile: true }).checkout(url, 'master', head, dir);
      return contentOf(dir);
    };
    const first = await fetched('first', repo, 0o022);
    expect(first.length).toBeGreaterThan(150);
    // Restore the release from its `.git`.
    const gitDir = path.join(tempDir, 'deploy', 'first', '.git');
    for (const umask of [0o022, 0o077]) {
      process.umask(umask);
      const again = path.join(tempDir, 'deploy', `kept${umask}`);
      await git.restore(gitDir, { branch: 'master', commit: head }, again);
      expect(await contentOf(again)).toEqual(first);
    }
    // Fetch again after the servers have repacked and the branch has moved on, also from a server
    // that sends only complete histories.
    await commit('later');
    for (const name of ['bare', 'library', 'inner']) {
      const cwd = path.join(tempDir, `${name}.git`);
      await runCommand('git', ['gc', '-q', '--aggressive', '--prune=now'], { cwd });
      await runCommand('git', ['update-server-info'], { cwd });
    }
    expect(await fetched('later', repo, 0o077)).toEqual(first);
    for (const settings of [{}, { speaksV2: true }, { isPlain: true }]) {
      const server = await serveGit(tempDir, settings);
      cleanup.add(server.close);
      const name = Object.keys(settings).join() || 'http';
      expect(await fetched(name, `${server.url}/bare.git`, 0o002)).toEqual(first);
    }
  });

  it('are valid repositories in which git commands work', async () => {
    const head = await commitRelease();
    const dir = path.join(tempDir, 'deploy', 'app-1');
    await git.checkout(repo, 'master', null, dir);
    const gitOutput = async (...args: string[]) => (await runCommand('git', args, { cwd: dir })).stdout;
    expect(await gitOutput('rev-parse', 'HEAD')).toBe(head);
    expect(await gitOutput('rev-parse', '--abbrev-ref', 'HEAD')).toBe('master');
    expect(await gitOutput('describe', '--dirty')).toBe('v1.0');
    expect(await gitOutput('log', '--format=%s')).toBe('app');
    expect(await gitOutput('status', '--porcelain')).toBe('');
    expect(await gitOutput('submodule', 'status', '--recursive')).toMatch(
      /^ \S+ deep\/inner \(.*\)\n \S+ lib \(.*\)\n \S+ lib\/deep\/inner \(.*\)$/,
    );
    expect(await gitOutput('submodule', 'foreach', '--recursive', '--quiet', 'git status --porcelain')).toBe(
      '',
    );
    await gitOutput('fsck', '--strict');
    await writeFile(path.join(dir, 'lib', 'deep', 'inner', 'file'), 'changed');
    expect(await gitOutput('status', '--porcelain')).toBe(' M lib');
    await gitOutput('checkout', '--recurse-submodules', '--force', 'HEAD');
    expect(await gitOutput('status', '--porcelain')).toBe('');
  });
});
