import type { Dirent } from 'node:fs';
import {
  chmod,
  cp,
  lstat,
  mkdir,
  readdir,
  readFile,
  readlink,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { createServer } from 'node:net';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { pinModel } from '../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../src/docker/compose/release-files.ts';
import { removeOldReleaseDirs } from '../../../src/docker/release-cleanup.ts';
import { fetchStep } from '../../../src/engine/actions/fetch.ts';
import { undoRemarksOf } from '../../../src/engine/actions/volume-undo.ts';
import { runCommand } from '../../../src/lib/command.ts';
import type { StepFakes } from '../../support/steps.ts';
import { bare, commit, git, inWork, repo, tempDir, useRepo, work } from '../git/git-repo.ts';

useRepo();
const { signal } = new AbortController();
let root: string;
let dir: string;
let savedDir: string;

beforeEach(() => {
  root = path.join(tempDir, 'deploy');
  dir = path.join(root, 'app-1');
  savedDir = path.join(root, '.written', 'app-1');
});

/** Writes files by their paths relative to `base`, and creates their parent directories. */
async function write(files: Readonly<Record<string, string>>, base = dir): Promise<void> {
  for (const [file, text] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(base, file)), { recursive: true });
    await writeFile(path.join(base, file), text);
  }
}

/**
 * Commits `files` and checks them out in `dir` as a pinned release. With `cloneOptions`, runs `git
 * clone` with those options instead and does not pin the release, as earlier versions did.
 */
async function checkOutRelease(
  files: Readonly<Record<string, string>>,
  cloneOptions?: readonly string[],
): Promise<void> {
  await write(files, work);
  await commit('app');
  if (cloneOptions) return void (await runCommand('git', ['clone', '-q', ...cloneOptions, '--', repo, dir]));
  await git.checkout(repo, 'master', null, dir);
  const volumes = [{ type: 'bind', source: dir, target: '/srv' }];
  await pin(volumes);
}

const pin = (volumes: object[]) =>
  writePinnedModel(
    dir,
    'app',
    pinModel({ services: { web: { volumes } } }, { images: {}, logLimits: undefined }),
  );

const remove = (past: string[] = []) => removeOldReleaseDirs(root, 'app', { keep: '', past }, signal);

/** A recursive `readdir` would follow symlinks. */
async function listFiles(directory: string): Promise<Dirent[]> {
  const lists = (await readdir(directory, { withFileTypes: true })).map(async (entry) =>
    entry.isDirectory() ? await listFiles(path.join(directory, entry.name)) : [entry],
  );
  return (await Promise.all(lists)).flat();
}

/** Maps the path of each file in a directory to its content, or to `-> TARGET` for a symlink. */
async function content(of: string): Promise<Record<string, string>> {
  const read = (await listFiles(of)).map(async (entry) => {
    const file = path.join(entry.parentPath, entry.name);
    const text = entry.isSymbolicLink() ? `-> ${await readlink(file)}` : await readFile(file, 'utf8');
    return [path.relative(of, file), text];
  });
  return Object.fromEntries(await Promise.all(read));
}

describe('removing a release directory', () => {
  it.each([
    ['a pinned release', undefined],
    ['a release of version 0.1.0', ['--depth', '1', '--single-branch', '--branch', 'master']],
    ['a full clone', []],
  ])(
    'saves the files that the release wrote, including those that git ignores: %s',
    async (_kind, cloneOptions) => {
      await commit('before');
      await checkOutRelease(
        { '.gitignore': 'uploads/\n*.db\n', 'index.php': 'one', 'lib/a': 'a' },
        cloneOptions,
      );
      const written = { 'uploads/deep/photo': 'p', 'lib/site.db': 'd', 'index.php': 'two' };
      await write(written);
      const { ino } = await stat(path.join(dir, 'uploads', 'deep', 'photo'));
      expect(await remove()).toEqual([{ place: savedDir }]);
      expect(await content(savedDir)).toEqual(written);
      // The file was moved, not copied.
      expect((await stat(path.join(savedDir, 'uploads', 'deep', 'photo'))).ino).toBe(ino);
      expect(await readdir(root)).toEqual(['.written']);
    },
  );

  it('saves the written files when the fetch step is undone', async () => {
    await checkOutRelease({ 'index.php': 'one' });
    await write({ 'inbox/mail': 'm' });
    const action = {
      kind: 'fetch',
      folder: dir,
      project: 'app',
      repo,
      branch: '',
      commit: '',
      from: '',
    } as const;
    const options = { signal, report: () => undefined, mandate: { app: 'app', fence: 1, operation: 'o' } };
    const undo = () => fetchStep.undo?.({ deployRoot: root } as StepFakes, action, undefined, options);
    expect(undoRemarksOf(await undo())).toEqual([
      `saved the files that the release wrote to its directory in ${savedDir}`,
    ]);
    expect([await content(savedDir), await readdir(root)]).toEqual([{ 'inbox/mail': 'm' }, ['.written']]);
    expect(undoRemarksOf(await undo())).toEqual([]);
  });

  it('saves ignored files only if a container could have written them', async () => {
    await checkOutRelease({ '.gitignore': 'cache/\ndata/\n*.log\n', 'index.php': 'one' });
    const mount = (source: string, more = {}) => ({ type: 'bind', source: path.join(dir, source), ...more });
    await symlink('data/inbox', path.join(dir, 'inbox'));
    await write({ 'cache/a': 'a', 'lib/b.log': 'b', 'data/inbox/c': 'c', 'new/d': 'd', 'e.log': 'e' });
    await pin([mount('inbox'), mount('e.log'), mount('cache', { read_only: true })]);
    await remove();
    expect(await content(savedDir)).toEqual({
      'data/inbox/c': 'c',
      'new/d': 'd',
      'e.log': 'e',
      inbox: '-> data/inbox',
    });
  });

  it('saves a dangling symlink, a file that replaced a directory, a nested repository and an edited .env', async () => {
    await checkOutRelease({ '.env': 'KEY=', 'conf/a': 'a', 'site/page': 'p', 'docs/b': 'b' });
    await rm(path.join(dir, 'conf'), { recursive: true });
    await rm(path.join(dir, 'docs'), { recursive: true });
    await write({ conf: 'no folder any more', 'site/.git/HEAD': 'ref: refs/heads/main', 'a*[b]': 'odd' });
    await symlink('/srv/nowhere', path.join(dir, 'current'));
    await write({ '.env': (await readFile(path.join(dir, '.env'), 'utf8')).replace('KEY=', 'KEY=secret') });
    await remove();
    expect(await content(savedDir)).toEqual({
      conf: 'no folder any more',
      'site/.git/HEAD': 'ref: refs/heads/main',
      'a*[b]': 'odd',
      current: '-> /srv/nowhere',
      '.env': 'KEY=secret\n',
    });
  });

  it('saves files written in submodules and in nested submodules', async () => {
    for (const name of ['inner', 'outer']) {
      await commit(name);
      await cp(bare, path.join(tempDir, `${name}.git`), { recursive: true });
      await inWork('submodule', 'add', '-q', `file://${tempDir}/${name}.git`, `${name}-lib`);
    }
    await checkOutRelease({ 'index.php': 'one' });
    const written = { 'outer-lib/new': 'n', 'outer-lib/inner-lib/file': 'changed', 'inner-lib/data/x': 'x' };
    await write(written);
    await remove();
    expect(await content(savedDir)).toEqual(written);
  });

  it('saves the git repository if the release has committed to it', async () => {
    await checkOutRelease({ page: 'one' });
    await write({ page: 'two' });
    const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
    await runCommand('git', [...identity, 'commit', '-qam', 'edited'], { cwd: dir });
    await runCommand('git', ['tag', 'saved'], { cwd: dir });
    await remove(['app-1']);
    expect((await runCommand('git', ['log', '-1', '--format=%s'], { cwd: savedDir })).stdout).toBe('edited');
    expect((await runCommand('git', ['show', 'HEAD:page'], { cwd: savedDir })).stdout).toBe('two');
  });

  it('uses a second location if an earlier attempt has saved files and removed .git', async () => {
    await checkOutRelease({ page: 'one' });
    await write({ 'uploads/photo': 'new' });
    await write({ 'uploads/photo': 'old' }, savedDir);
    await rm(path.join(dir, '.git'), { recursive: true });
    await rm(path.join(dir, 'page'));
    await rm(path.join(dir, 'file'));
    expect(await remove()).toEqual([{ place: `${savedDir}.2` }]);
    expect(await content(savedDir)).toEqual({ 'uploads/photo': 'old' });
    expect(await content(`${savedDir}.2`)).toEqual({ 'uploads/photo': 'new' });
  });
});

describe('a release directory without written files', () => {
  it("saves nothing if only permissions, line endings or covey's settings differ, or files are missing", async () => {
    const files = { '.gitattributes': '*.bat text\n*.txt eol=crlf\n', 'a.bat': 'a\r\n', 'b.txt': 'b\n' };
    await checkOutRelease({ ...files, '.env': 'A=1', 'gone/c': 'c', 'run.sh': '#!/bin/sh' });
    await rm(path.join(dir, 'gone'), { recursive: true });
    await mkdir(path.join(dir, 'mounted', 'empty'), { recursive: true });
    await chmod(path.join(dir, 'run.sh'), 0o777);
    await runCommand('chown', ['-R', '33', dir]);
    await runCommand('touch', ['-d', '2020-01-01', path.join(dir, 'a.bat')]);
    const server = createServer().listen(path.join(dir, 'mounted', 'php.sock'));
    onTestFinished(() => void server.close());
    expect(await remove()).toEqual([]);
    expect(await readdir(root)).toEqual([]);
  });

  it('saves nothing if .env is a symlink in the repository', async () => {
    await write({ 'conf/env': 'A=1' }, work);
    await symlink('conf/env', path.join(work, '.env'));
    await checkOutRelease({});
    expect((await lstat(path.join(dir, '.env'))).isFile()).toBe(true);
    expect(await remove()).toEqual([]);
  });
});

describe('removing a release directory that involves other file systems', () => {
  let mounted: string[] = [];
  async function mount(from: string, at: string): Promise<void> {
    for (const each of [from, at]) await mkdir(each, { recursive: true });
    await runCommand('mount', ['--bind', from, at]);
    mounted.push(at);
  }
  afterEach(async () => {
    for (const at of mounted) await runCommand('umount', [at]);
    mounted = [];
  });

  it('leaves a directory that contains a mount point untouched, and reports the mount', async () => {
    await checkOutRelease({ 'uploads/.gitkeep': '', page: 'one' });
    const share = path.join(tempDir, 'share');
    await write({ '.gitkeep': '', photo: 'p' }, share);
    const at = path.join(dir, 'uploads');
    await mount(share, at);
    const before = await content(dir);
    expect(await remove()).toEqual([{ place: dir, mounted: [at] }]);
    expect(await content(dir)).toEqual(before);
    expect(await content(share)).toEqual({ '.gitkeep': '', photo: 'p' });
  });

  it('leaves written files in the directory if they cannot be moved', async () => {
    await checkOutRelease({ page: 'one' });
    await write({ photo: 'p' });
    await mount(path.join(tempDir, 'elsewhere'), path.join(root, '.written'));
    expect(await remove()).toEqual([{ place: dir }]);
    expect(await content(dir)).toEqual({ photo: 'p' });
  });
});

it('does not follow a symlink that replaced a directory or a submodule when removing a release', async () => {
  await commit('library');
  await cp(bare, path.join(tempDir, 'library.git'), { recursive: true });
  await inWork('submodule', 'add', '-q', `file://${tempDir}/library.git`, 'lib');
  await checkOutRelease({ 'conf/a': 'same' });
  const elsewhere = path.join(tempDir, 'elsewhere');
  await mkdir(elsewhere);
  for (const each of ['conf', 'lib']) {
    await rename(path.join(dir, each), path.join(elsewhere, each));
    await symlink(path.join(elsewhere, each), path.join(dir, each));
  }
  const before = await content(elsewhere);
  expect(Object.keys(before).sort()).toEqual(['conf/a', 'lib/.git', 'lib/file']);
  await remove();
  expect(await content(elsewhere)).toEqual(before);
  expect(Object.keys(await content(savedDir)).sort()).toEqual(['conf', 'lib']);
});
