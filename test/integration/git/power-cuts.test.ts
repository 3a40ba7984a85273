// A power cut leaves a file empty if its name was written out, but not its contents.
import { glob, mkdtemp, rename, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { createPushedRepositories, type PushedRepositories } from '../../../src/git/pushed-repositories.ts';
import { createShallowCopies } from '../../../src/git/shallow-copies.ts';
import { runCommand, streamCommandOutput } from '../../../src/lib/command.ts';

const signal = AbortSignal.timeout(120_000);
let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-cut-'));
});
afterEach(() => rm(dir, { recursive: true }));

async function git(...args: string[]): Promise<string> {
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  return (await runCommand('git', [...identity, ...args], { cwd: dir })).stdout.trim();
}

async function commit(text: string): Promise<string> {
  await writeFile(join(dir, 'file'), text);
  await git('add', 'file');
  await git('commit', '-q', '-m', text);
  return git('rev-parse', 'HEAD');
}

/** Returns the repositories as a peer sees them that has just started. */
const startPeer = () => createPushedRepositories(join(dir, 'deploy'));

async function upload(copies: PushedRepositories, text: string, running?: string): Promise<string> {
  const id = await commit(text);
  const options = { signal, label: 'git', cwd: dir, input: `${id}\n` };
  await copies.listObjects('shop', signal);
  const pack = streamCommandOutput('git', ['pack-objects', '--revs', '--stdout', '--quiet'], options);
  await copies.receivePack('shop', pack, { commit: id, upload: { running } }, signal);
  return id;
}

describe('an upload', () => {
  it.each([
    ['HEAD', 'sha1', true],
    ['config', 'sha1', true],
    ['config', 'sha256', true],
    ['refs/heads/pushed', 'sha1', false],
    ['refs/heads/retained', 'sha1', true],
    ['HEAD.lock', 'sha1', true],
    ['refs/heads/pushed.lock', 'sha1', true],
  ])('succeeds after a power cut has left %s empty (%s)', async (name, format, keepsLatest) => {
    await git('init', '-q', '-b', 'master', `--object-format=${format}`, '.');
    const before = startPeer();
    const second = await upload(before, 'second', await upload(before, 'first'));
    await writeFile(join(before.pathOf('shop'), name), '');

    const copies = startPeer();
    const inCopy = (...args: string[]) => git('--git-dir', copies.pathOf('shop'), ...args);
    expect(await copies.has('shop', second, signal)).toBe(keepsLatest);
    expect(await inCopy('show', `${second}:file`)).toBe('second');
    const third = await upload(copies, 'third', second);
    expect(await copies.latestCommit('shop', signal)).toBe(third);
    expect(await inCopy('show', 'HEAD:file')).toBe('third');
    await inCopy('fsck', '--full', '--strict');
  });

  it.each(['HEAD', 'config'])('succeeds if %s is empty and there is no pack yet', async (name) => {
    await git('init', '-q', '-b', 'master', '.');
    const copies = startPeer();
    await git('init', '-q', '--bare', '-b', 'pushed', copies.pathOf('shop'));
    await truncate(join(copies.pathOf('shop'), name));

    const first = await upload(copies, 'first');
    expect(await copies.latestCommit('shop', signal)).toBe(first);
  });
});

describe('a catalog', () => {
  const startCatalogs = () => createShallowCopies(join(dir, 'catalogs'), { allowFile: true });
  const findFile = async (pattern: string) =>
    (await Array.fromAsync(glob(join(dir, 'catalogs', '*', pattern))))[0] ?? '';
  let repo: string;
  let id: string;

  beforeEach(async () => {
    await git('init', '-q', '-b', 'master', '.');
    await commit('first');
    id = await commit('second');
    repo = `file://${dir}`;
    await startCatalogs().fetch(repo, '', signal);
  });

  it.each(['HEAD', 'config', 'shallow', 'refs/fetched/*', 'objects/??/*'])(
    'is fetched again after a power cut has left %s empty',
    async (pattern) => {
      const file = await findFile(pattern);
      await writeFile(`${file}.new`, '');
      await rename(`${file}.new`, file);

      const copies = startCatalogs();
      expect(await copies.lastFetched(repo, '', signal)).toBeUndefined();
      expect(await copies.fetch(repo, '', signal)).toBe(id);
      expect(await copies.listFiles(repo, id, signal)).toMatchObject([{ path: 'file', size: 6 }]);
    },
  );

  it.each(['shallow', 'refs/fetched/*'])(
    'is kept and updated after a crash left %s locked',
    async (pattern) => {
      await writeFile(`${await findFile(pattern)}.lock`, '');
      const third = await commit('third');

      const copies = startCatalogs();
      expect(await copies.lastFetched(repo, '', signal)).toBe(id);
      expect(await copies.fetch(repo, '', signal)).toBe(third);
    },
  );
});
