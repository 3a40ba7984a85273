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
import { writeSealed } from '../../../src/docker/compose/release-files.ts';
import { sealed } from '../../../src/docker/compose/sealed.ts';
import { fetch } from '../../../src/engine/actions/fetch.ts';
import { remarksOf } from '../../../src/engine/actions/given-up.ts';
import { removeFolders } from '../../../src/git/put-away.ts';
import { run } from '../../../src/lib/command.ts';
import type { StepFakes } from '../../support/steps.ts';
import { bare, commit, folder, git, inWork, repo, useRepo, work } from '../git/git-repo.ts';

useRepo();
const { signal } = new AbortController();
let root: string;
let dir: string;
let place: string;

beforeEach(() => {
  root = path.join(folder, 'deploy');
  dir = path.join(root, 'app-1');
  place = path.join(root, '.written', 'app-1');
});

/** Writes files, by their paths below `dir`, with the folders that they need. */
async function write(files: Readonly<Record<string, string>>, below = dir): Promise<void> {
  for (const [file, text] of Object.entries(files)) {
    await mkdir(path.dirname(path.join(below, file)), { recursive: true });
    await writeFile(path.join(below, file), text);
  }
}

/**
 * A release that runs, of a repository with these files; `cloned`: by git with these options, as
 * earlier versions did, and not sealed.
 */
async function release(files: Readonly<Record<string, string>>, cloned?: readonly string[]): Promise<void> {
  await write(files, work);
  await commit('app');
  if (cloned) return void (await run('git', ['clone', '-q', ...cloned, '--', repo, dir]));
  await git.checkout(repo, 'master', null, dir);
  const volumes = [{ type: 'bind', source: dir, target: '/srv' }];
  await seal(volumes);
}

const seal = (volumes: object[]) =>
  writeSealed(dir, 'app', sealed({ services: { web: { volumes } } }, { images: {}, logBounds: undefined }));

const remove = (past: string[] = []) => removeFolders(root, 'app', { keep: '', past }, signal);

/** All files of a folder with what is in them. */
async function content(of: string): Promise<Record<string, string>> {
  const entries = await readdir(of, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => !entry.isDirectory());
  const read = files.map(async (entry) => {
    const file = path.join(entry.parentPath, entry.name);
    const text = entry.isSymbolicLink() ? `-> ${await readlink(file)}` : await readFile(file, 'utf8');
    return [path.relative(of, file), text];
  });
  return Object.fromEntries(await Promise.all(read));
}

describe('what a release has written stays', () => {
  it.each([
    ['a sealed one', undefined],
    ['one of version 0.1.0', ['--depth', '1', '--single-branch', '--branch', 'master']],
    ['one that was cloned whole', []],
  ])('also where git ignores it: %s', async (_what, cloned) => {
    await commit('before');
    await release({ '.gitignore': 'uploads/\n*.db\n', 'index.php': 'one', 'lib/a': 'a' }, cloned);
    const written = { 'uploads/deep/photo': 'p', 'lib/site.db': 'd', 'index.php': 'two' };
    await write(written);
    const { ino } = await stat(path.join(dir, 'uploads', 'deep', 'photo'));
    expect(await remove()).toEqual([{ place }]);
    expect(await content(place)).toEqual(written);
    expect((await stat(path.join(place, 'uploads', 'deep', 'photo'))).ino).toBe(ino); // nothing is copied
    expect(await readdir(root)).toEqual(['.written']);
  });

  it('also where the release is given up, whose folder goes', async () => {
    await release({ 'index.php': 'one' });
    await write({ 'inbox/mail': 'm' });
    const given = {
      kind: 'fetch',
      folder: dir,
      project: 'app',
      repo,
      branch: '',
      commit: '',
      from: '',
    } as const;
    const options = { signal, report: () => undefined, mandate: { app: 'app', fence: 1, operation: 'o' } };
    const undo = () => fetch.undo?.({ deployRoot: root } as StepFakes, given, undefined, options);
    expect(remarksOf(await undo())).toEqual([
      `saved the files that the release wrote to its directory in ${place}`,
    ]);
    expect([await content(place), await readdir(root)]).toEqual([{ 'inbox/mail': 'm' }, ['.written']]);
    expect(remarksOf(await undo())).toEqual([]);
  });

  it('but for what git ignores where no container could write', async () => {
    await release({ '.gitignore': 'cache/\ndata/\n*.log\n', 'index.php': 'one' });
    const mount = (source: string, more = {}) => ({ type: 'bind', source: path.join(dir, source), ...more });
    await symlink('data/inbox', path.join(dir, 'inbox'));
    await write({ 'cache/a': 'a', 'lib/b.log': 'b', 'data/inbox/c': 'c', 'new/d': 'd', 'e.log': 'e' });
    await seal([mount('inbox'), mount('e.log'), mount('cache', { read_only: true })]);
    await remove();
    expect(await content(place)).toEqual({
      'data/inbox/c': 'c',
      'new/d': 'd',
      'e.log': 'e',
      inbox: '-> data/inbox',
    });
  });

  it('whatever it is: a link to nowhere, a file for a folder, a repository of its own, a setting', async () => {
    await release({ '.env': 'KEY=', 'conf/a': 'a', 'site/page': 'p', 'docs/b': 'b' });
    await rm(path.join(dir, 'conf'), { recursive: true });
    await rm(path.join(dir, 'docs'), { recursive: true });
    await write({ conf: 'no folder any more', 'site/.git/HEAD': 'ref: refs/heads/main', 'a*[b]': 'odd' });
    await symlink('/srv/nowhere', path.join(dir, 'current'));
    await write({ '.env': (await readFile(path.join(dir, '.env'), 'utf8')).replace('KEY=', 'KEY=secret') });
    await remove();
    expect(await content(place)).toEqual({
      conf: 'no folder any more',
      'site/.git/HEAD': 'ref: refs/heads/main',
      'a*[b]': 'odd',
      current: '-> /srv/nowhere',
      '.env': 'KEY=secret\n',
    });
  });

  it('in submodules, and in what they have of their own', async () => {
    for (const name of ['inner', 'outer']) {
      await commit(name);
      await cp(bare, path.join(folder, `${name}.git`), { recursive: true });
      await inWork('submodule', 'add', '-q', `file://${folder}/${name}.git`, `${name}-lib`);
    }
    await release({ 'index.php': 'one' });
    const written = { 'outer-lib/new': 'n', 'outer-lib/inner-lib/file': 'changed', 'inner-lib/data/x': 'x' };
    await write(written);
    await remove();
    expect(await content(place)).toEqual(written);
  });

  it('with all of git where it has committed there', async () => {
    await release({ page: 'one' });
    await write({ page: 'two' });
    const own = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
    await run('git', [...own, 'commit', '-qam', 'edited'], { cwd: dir });
    await run('git', ['tag', 'saved'], { cwd: dir });
    await remove(['app-1']);
    expect((await run('git', ['log', '-1', '--format=%s'], { cwd: place })).stdout).toBe('edited');
    expect((await run('git', ['show', 'HEAD:page'], { cwd: place })).stdout).toBe('two');
  });

  it('beside what an earlier try has moved, and where git has gone already', async () => {
    await release({ page: 'one' });
    await write({ 'uploads/photo': 'new' });
    await write({ 'uploads/photo': 'old' }, place);
    await rm(path.join(dir, '.git'), { recursive: true });
    await rm(path.join(dir, 'page'));
    await rm(path.join(dir, 'file'));
    expect(await remove()).toEqual([{ place: `${place}.2` }]);
    expect(await content(place)).toEqual({ 'uploads/photo': 'old' });
    expect(await content(`${place}.2`)).toEqual({ 'uploads/photo': 'new' });
  });
});

describe('nothing is said to be written', () => {
  it('where only rights, ends of lines or settings of covey differ, or files are missing', async () => {
    const files = { '.gitattributes': '*.bat text\n*.txt eol=crlf\n', 'a.bat': 'a\r\n', 'b.txt': 'b\n' };
    await release({ ...files, '.env': 'A=1', 'gone/c': 'c', 'run.sh': '#!/bin/sh' });
    await rm(path.join(dir, 'gone'), { recursive: true });
    await mkdir(path.join(dir, 'mounted', 'empty'), { recursive: true });
    await chmod(path.join(dir, 'run.sh'), 0o777);
    await run('chown', ['-R', '33', dir]);
    await run('touch', ['-d', '2020-01-01', path.join(dir, 'a.bat')]);
    const server = createServer().listen(path.join(dir, 'mounted', 'php.sock'));
    onTestFinished(() => void server.close());
    expect(await remove()).toEqual([]);
    expect(await readdir(root)).toEqual([]);
  });

  it('where .env is a link in the repository', async () => {
    await write({ 'conf/env': 'A=1' }, work);
    await symlink('conf/env', path.join(work, '.env'));
    await release({});
    expect((await lstat(path.join(dir, '.env'))).isFile()).toBe(true);
    expect(await remove()).toEqual([]);
  });
});

describe('other filesystems', () => {
  let mounted: string[] = [];
  async function mount(from: string, at: string): Promise<void> {
    for (const each of [from, at]) await mkdir(each, { recursive: true });
    await run('mount', ['--bind', from, at]);
    mounted.push(at);
  }
  afterEach(async () => {
    for (const at of mounted) await run('umount', [at]);
    mounted = [];
  });

  it('a folder in which something is mounted is left alone, and said to be', async () => {
    await release({ 'uploads/.gitkeep': '', page: 'one' });
    const share = path.join(folder, 'share');
    await write({ '.gitkeep': '', photo: 'p' }, share);
    const at = path.join(dir, 'uploads');
    await mount(share, at);
    const before = await content(dir);
    expect(await remove()).toEqual([{ place: dir, mounted: [at] }]);
    expect(await content(dir)).toEqual(before);
    expect(await content(share)).toEqual({ '.gitkeep': '', photo: 'p' });
  });

  it('what cannot be moved stays where it is', async () => {
    await release({ page: 'one' });
    await write({ photo: 'p' });
    await mount(path.join(folder, 'elsewhere'), path.join(root, '.written'));
    expect(await remove()).toEqual([{ place: dir }]);
    expect(await content(dir)).toEqual({ photo: 'p' });
  });
});

it('a link in the place of a folder or submodule leads to nothing that is removed', async () => {
  await commit('library');
  await cp(bare, path.join(folder, 'library.git'), { recursive: true });
  await inWork('submodule', 'add', '-q', `file://${folder}/library.git`, 'lib');
  await release({ 'conf/a': 'same' });
  const elsewhere = path.join(folder, 'elsewhere');
  await mkdir(elsewhere);
  for (const each of ['conf', 'lib']) {
    await rename(path.join(dir, each), path.join(elsewhere, each));
    await symlink(path.join(elsewhere, each), path.join(dir, each));
  }
  const before = await content(elsewhere);
  expect(Object.keys(before).sort()).toEqual(['conf/a', 'lib/.git', 'lib/file']);
  await remove();
  expect(await content(elsewhere)).toEqual(before);
  expect(Object.keys(await content(place)).sort()).toEqual(['conf', 'lib']);
});
