import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { findConflicts, hasAppFiles } from '../../../../src/docker/code-volumes/changes.ts';
import { readCodeState } from '../../../../src/docker/code-volumes/index-file.ts';
import { readReleaseListing } from '../../../../src/docker/code-volumes/listing.ts';
import { updateCodeVolume } from '../../../../src/docker/code-volumes/update.ts';
import { openDirectory } from '../../../../src/lib/file-copy/directory.ts';

const { signal } = new AbortController();
const SQLITE = 'SQLite format 3\0';
/** A text that starts with `->` stands for a symbolic link. */
type Files = Record<string, string>;

async function write(root: string, files: Files): Promise<void> {
  for (const [name, text] of Object.entries(files)) {
    const path = Buffer.from(join(root, name), 'latin1');
    await fs.mkdir(dirname(join(root, name)), { recursive: true });
    await (text.startsWith('->') ? fs.symlink(text.slice(2), path) : fs.writeFile(path, text));
  }
}

async function read(root: string, prefix = ''): Promise<Files> {
  const files: Files = {};
  for (const entry of await fs.readdir(join(root, prefix), { withFileTypes: true, encoding: 'latin1' })) {
    const name = join(prefix, entry.name);
    const path = Buffer.from(join(root, name), 'latin1');
    if (entry.isDirectory()) Object.assign(files, await read(root, name));
    else
      files[name] = entry.isSymbolicLink() ? `->${await fs.readlink(path)}` : await fs.readFile(path, 'utf8');
  }
  return files;
}

async function setUp(source = '.') {
  const dir = await fs.mkdtemp(join(tmpdir(), 'covey-code-'));
  onTestFinished(() => fs.rm(dir, { recursive: true }));
  const volume = join(dir, 'volume');
  const mounted = join(volume, 'files');
  await fs.mkdir(volume);
  const parent = await openDirectory(Buffer.from(volume));
  onTestFinished(() => parent[Symbol.asyncDispose]());
  async function release(files: Files, { data = [] as string[], disposablePaths = [] as string[] } = {}) {
    const root = await fs.mkdtemp(join(dir, 'release-'));
    await write(root, files);
    const git = (...args: string[]) =>
      execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@t', ...args], { cwd: root });
    git('init', '-q');
    git('add', '-A');
    git('commit', '-qm', 'release');
    const paths = data.map((path) => ({
      path,
      mounts: [],
      protection: 'replicated' as const,
      unprotected: false,
      volume: 'v',
    }));
    return readReleaseListing(root, { path: '.', source }, signal, { paths, disposablePaths });
  }
  type Release = Awaited<ReturnType<typeof release>>;
  return {
    dir,
    volume,
    mounted,
    release,
    apply: (next: Release, until = signal) => updateCodeVolume(volume, next, until),
    conflicts: async (next: Release) =>
      findConflicts({ parent, name: 'files' }, await readCodeState(volume), next),
    isWritten: async () => hasAppFiles({ parent, name: 'files' }, await readCodeState(volume)),
    appWrites: (files: Files) => write(mounted, files),
    files: () => read(mounted),
  };
}

it("applies added, changed and removed files, and leaves the app's own alone", async () => {
  const { release, apply, appWrites, files, isWritten, conflicts, mounted } = await setUp();
  const first = {
    'a.js': '1',
    'lib/old.js': '1',
    'gone/x': '1',
    'same.js': '1',
    'caf\xe9': '1',
    link: '->a.js',
    x: 'file',
    'y/z': '1',
  };
  const second = {
    'a.js': '2',
    'lib/new/b.js': '2',
    'same.js': '1',
    'caf\xe9': '2',
    link: '->same.js',
    'x/y': '2',
    y: 'file',
  };
  const [one, two] = [await release(first), await release(second)];
  await apply(one);
  expect([await files(), await isWritten()]).toEqual([first, false]);
  const own = { 'lib/upload.png': 'app', 'same.js': 'edited', 'audit.log': 'app' };
  await appWrites(own);
  expect([await conflicts(two), await isWritten()]).toEqual([[], true]);
  expect(await apply(two)).toMatchObject({ replaced: [], skipped: [] });
  expect(await files()).toEqual({ ...second, ...own });
  expect(await fs.readdir(mounted)).not.toContain('gone');
  expect(await apply(two)).toBeUndefined();
  await apply(one);
  expect(await files()).toEqual({ ...first, ...own });
});

it("saves the app's version of a file that both have changed, and returns it in the opposite update", async () => {
  const { release, apply, appWrites, files, conflicts, volume } = await setUp();
  const one = await release({ 'conf/a.ini': '1', hotfix: '1' });
  const two = await release({ 'conf/a.ini': '2', hotfix: '2', added: '2' });
  await apply(one);
  const own = { 'conf/a.ini': 'app', hotfix: '2', added: 'app' };
  await appWrites(own);
  expect(await conflicts(two)).toEqual(['added', 'conf/a.ini']);
  const { savedIn = '', replaced } = (await apply(two)) ?? {};
  expect([replaced, await files()]).toEqual([
    ['added', 'conf/a.ini'],
    { 'conf/a.ini': '2', hotfix: '2', added: '2' },
  ]);
  expect(await read(join(volume, savedIn, 'files'))).toEqual(own);
  await apply(one);
  expect(await files()).toEqual(own);
});

it('keeps a changed file that the release removes, also in the opposite update', async () => {
  const { release, apply, appWrites, files, conflicts } = await setUp();
  const [one, two] = [await release({ a: '1', 'state.json': '1' }), await release({ a: '1' })];
  await apply(one);
  await appWrites({ 'state.json': 'app' });
  for (const next of [two, one]) {
    expect(await conflicts(next)).toEqual([]);
    await apply(next);
    expect(await files()).toEqual({ a: '1', 'state.json': 'app' });
  }
});

it('never replaces a database or a data path', async () => {
  const { release, apply, appWrites, files, conflicts } = await setUp();
  const one = await release({ store: `${SQLITE}1`, 'media/a': '1', 'media/b': '1' });
  const two = await release({ store: `${SQLITE}2`, 'media/a': '2' }, { data: ['./media'] });
  await apply(one);
  await appWrites({ store: `${SQLITE}app`, 'media/a': 'app' });
  expect(await conflicts(two)).toEqual([]);
  expect(await apply(two)).toMatchObject({ skipped: ['store'] });
  await apply(one);
  expect(await files()).toEqual({ store: `${SQLITE}app`, 'media/a': 'app', 'media/b': '1' });
});

it('resets a disposable path, unless it contains data', async () => {
  const { release, apply, appWrites, files, conflicts } = await setUp();
  const options = { disposablePaths: ['./dist', './public'], data: ['./public/uploads'] };
  await apply(await release({ a: '1', 'dist/main.js': '1', 'public/x': '1' }, options));
  await appWrites({ 'dist/main.js': 'app', 'dist/map': 'app', 'public/x': 'app', 'public/uploads/a': 'app' });
  const two = await release({ a: '2', 'dist/main.js': '1', 'public/x': '2' }, options);
  expect(await conflicts(two)).toEqual([]);
  await apply(two);
  expect(await files()).toEqual({ a: '2', 'dist/main.js': '1', 'public/x': '2', 'public/uploads/a': 'app' });
});

it('writes through no link that the app has created', async () => {
  const { release, apply, appWrites, files, conflicts, mounted, dir } = await setUp();
  await apply(await release({ 'lib/a': '1', 'lib/old': '1', b: '1' }));
  await write(join(dir, 'outside'), { a: 'outside', old: '1' });
  for (const name of ['lib', 'b']) await fs.rm(join(mounted, name), { recursive: true });
  await appWrites({ lib: `->${dir}/outside`, b: `->${dir}/outside/a` });
  const two = await release({ 'lib/a': '2', b: '2' });
  expect(await conflicts(two)).toEqual(['b', 'lib']);
  await apply(two);
  expect(await files()).toEqual({ 'lib/a': '2', b: '2' });
  expect(await read(join(dir, 'outside'))).toEqual({ a: 'outside', old: '1' });
});

it('updates a single mounted file', async () => {
  const { release, apply, mounted } = await setUp('conf/site.conf');
  for (const text of ['1', '2']) {
    await apply(await release({ 'conf/site.conf': text, other: '1' }));
    expect(await fs.readFile(mounted, 'utf8')).toBe(text);
  }
});

it('takes a file that the checkout has converted as unchanged', async () => {
  const { release, apply, conflicts } = await setUp();
  const one = await release({ 'run.bat': 'a\n' });
  await fs.writeFile(join(one.releaseDir, 'run.bat'), 'a\r\n');
  await apply(one);
  expect(await conflicts(await release({ 'run.bat': 'b\n' }))).toEqual([]);
});

it.each(['completes', 'reverses'])('%s an update that was interrupted at any path', async (goal) => {
  const first = { a: '1', b: '1', 'c/d': '1', e: '1' };
  const second = { a: '2', b: '2', 'c/f': '2', g: '2' };
  for (let checks = 1, isComplete = false; !isComplete; checks++) {
    const { release, apply, appWrites, files, volume } = await setUp();
    const [one, two] = [await release(first), await release(second)];
    await apply(one);
    await appWrites({ b: 'app' });
    let left = checks;
    const interrupted = Object.assign(new AbortController().signal, {
      throwIfAborted() {
        if (--left < 0) throw new Error('interrupted');
      },
    });
    isComplete = await apply(two, interrupted).then(
      () => true,
      () => false,
    );
    await apply(goal === 'completes' ? two : one);
    expect(await files()).toEqual(goal === 'completes' ? second : { ...first, b: 'app' });
    expect(Object.values(await read(volume))).toContain('app');
  }
});
