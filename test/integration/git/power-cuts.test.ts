// A power cut leaves a file empty if its name was written out, but not its contents.
import { glob, mkdtemp, rm, truncate, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createPushedRepositories } from '../../../src/git/pushed-repositories.ts';
import { createShallowCopies } from '../../../src/git/shallow-copies.ts';
import { runCommand, streamCommandOutput } from '../../../src/lib/command.ts';

const signal = AbortSignal.timeout(120_000);
let dir: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-cut-'));
  await git('init', '-q', '-b', 'master', '.');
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

it.each([
  'HEAD',
  'config',
  'refs/heads/pushed',
  'refs/heads/retained',
  'HEAD.lock',
  'refs/heads/pushed.lock',
])('an upload succeeds after a power cut has left %s empty', async (name) => {
  const copies = createPushedRepositories(join(dir, 'deploy'));
  const upload = async (text: string, running?: string) => {
    const id = await commit(text);
    const options = { signal, label: 'git', cwd: dir, input: `${id}\n` };
    await copies.listObjects('shop', signal);
    const pack = streamCommandOutput('git', ['pack-objects', '--revs', '--stdout', '--quiet'], options);
    await copies.receivePack('shop', pack, { commit: id, upload: { running } }, signal);
    return id;
  };
  const second = await upload('second', await upload('first'));
  await writeFile(join(copies.pathOf('shop'), name), '');

  const third = await upload('third', second);
  expect(await copies.latestCommit('shop', signal)).toBe(third);
  expect(await git('--git-dir', copies.pathOf('shop'), 'show', 'HEAD:file')).toBe('third');
  await git('--git-dir', copies.pathOf('shop'), 'fsck', '--full', '--strict');
});

it.each(['HEAD', 'config', 'shallow', 'refs/fetched/*'])(
  'a catalog is fetched again after a power cut has left %s empty',
  async (pattern) => {
    await commit('first');
    const id = await commit('second');
    const copies = createShallowCopies(join(dir, 'catalogs'), { allowFile: true });
    const repo = `file://${dir}`;
    await copies.fetch(repo, '', signal);
    const [file = ''] = await Array.fromAsync(glob(join(dir, 'catalogs', '*', pattern)));
    await truncate(file);

    expect(await copies.lastFetched(repo, '', signal)).toBeUndefined();
    expect(await copies.fetch(repo, '', signal)).toBe(id);
    expect(await copies.listFiles(repo, id, signal)).toMatchObject([{ path: 'file' }]);
  },
);
