import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { createPushedRepositories } from '../../../src/git/pushed-repositories.ts';
import { runCommand, streamCommandOutput } from '../../../src/lib/command.ts';

const APP = 'shop_master.12345';
const signal = AbortSignal.timeout(120_000);
let dir: string;
let root: string;

beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), 'covey-copies-'));
  root = join(dir, 'deploy');
  await inWork('init', '-q', '-b', 'master', '.');
});
afterEach(() => rm(dir, { recursive: true }));

async function inWork(...args: string[]): Promise<string> {
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  return (await runCommand('git', [...identity, ...args], { cwd: dir })).stdout.trim();
}

/** Commits this text, and returns the commit. */
async function commit(text: string): Promise<string> {
  await writeFile(join(dir, 'file'), text);
  await inWork('add', 'file');
  await inWork('commit', '-q', '-m', 'next');
  return inWork('rev-parse', 'HEAD');
}

/** Returns the pack that `covey app push` sends to a node that has the commit `base`. */
const pack = (tip: string, base = '') =>
  streamCommandOutput('git', ['pack-objects', '--revs', '--stdout', '--thin', '--quiet'], {
    signal,
    label: 'git',
    cwd: dir,
    input: `${tip}\n${base && `^${base}\n`}`,
  });

async function sizeOf(chunks: AsyncIterable<Uint8Array>): Promise<number> {
  let size = 0;
  for await (const { length } of chunks) size += length;
  return size;
}

/** Returns deterministic pseudo-random text, which compresses poorly. */
function randomText(length: number): string {
  let state = 1;
  const next = () => {
    state = (state * 48_271) % 2_147_483_647;
    return state.toString(36);
  };
  let text = '';
  while (text.length < length) text += next();
  return text;
}

it('stores pushed commits, and transfers only new objects for the next push or to another node', async () => {
  const copies = createPushedRepositories(root);
  const first = await commit(randomText(200_000));
  expect(await copies.has(APP, first, signal)).toBe(false);
  await copies.receivePack(APP, pack(first), { commit: first }, signal);
  expect(await copies.has(APP, first, signal)).toBe(true);
  const second = await commit('small');
  expect(await copies.has(APP, second, signal)).toBe(false);
  await copies.receivePack(APP, pack(second, first), { commit: second, after: first }, signal);
  expect(await copies.latestCommit(APP, signal)).toBe(second);

  const other = createPushedRepositories(join(dir, 'other'));
  await other.receivePack(APP, copies.sendPack(APP, first, '', signal), { commit: first }, signal);
  expect(await sizeOf(copies.sendPack(APP, second, first, signal))).toBeLessThan(1_000);
  await other.receivePack(APP, copies.sendPack(APP, second, first, signal), { commit: second }, signal);
  expect(await other.has(APP, first, signal)).toBe(true);
  const { stdout } = await runCommand('git', ['fsck', '--full', '--strict'], { cwd: other.pathOf(APP) });
  expect(stdout).toBe('');

  await expect(sizeOf(copies.sendPack(APP, 'a'.repeat(40), '', signal))).rejects.toThrow(
    `This node does not have commit ${'a'.repeat(40)} of ${APP}.`,
  );
  await copies.remove(APP);
  expect(await copies.latestCommit(APP, signal)).toBeUndefined();
  expect(await readdir(root)).toEqual(['.pushed']);
});

it('replaces the history only on a forced push, and then deletes the old objects', async () => {
  const copies = createPushedRepositories(root);
  const first = await commit(randomText(300_000));
  await copies.receivePack(APP, pack(first), { commit: first }, signal);
  await inWork('checkout', '-q', '--orphan', 'other');
  const other = await commit('other');
  await expect(
    copies.receivePack(APP, pack(other), { commit: other, after: first }, signal),
  ).rejects.toMatchObject({
    code: 'refused',
    message: `The branch does not contain the previously pushed commit ${first}.`,
  });
  expect(await copies.latestCommit(APP, signal)).toBe(first);
  await copies.receivePack(APP, pack(other), { commit: other }, signal);
  expect(await copies.latestCommit(APP, signal)).toBe(other);
  expect(await copies.has(APP, first, signal)).toBe(false);
  expect((await runCommand('du', ['-sk', copies.pathOf(APP)])).stdout).toMatch(/^\d{2}\t/);
});

it('rejects an oversized pack early and an incomplete pack, and leaves the repository unchanged', async () => {
  const copies = createPushedRepositories(root, { maxBytes: 100_000 });
  const first = await commit('small');
  await copies.receivePack(APP, pack(first), { commit: first }, signal);
  const before = await readdir(copies.pathOf(APP), { recursive: true });
  const large = await commit(randomText(2_000_000));
  let sent = 0;
  async function* counted() {
    for await (const chunk of pack(large, first)) {
      sent += chunk.length;
      yield chunk;
    }
  }
  await expect(copies.receivePack(APP, counted(), { commit: large }, signal)).rejects.toMatchObject({
    code: 'refused',
    message: 'The pushed branch and its history exceed the limit of 97.7 KiB.',
  });
  expect(sent).toBeLessThan(400_000);
  await inWork('reset', '-q', '--hard', first);
  const [second, third] = [await commit('two'), await commit('three')];
  await expect(copies.receivePack(APP, pack(third, second), { commit: third }, signal)).rejects.toThrow(
    /git index-pack exited with 128|The received pack is missing objects of commit/,
  );
  // This pack has no delta against a missing file, so only the history is incomplete.
  const incomplete = await inWork('commit-tree', '-p', second, '-m', 'lone', `${first}^{tree}`);
  await expect(
    copies.receivePack(APP, pack(incomplete, second), { commit: incomplete }, signal),
  ).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringContaining(`The received pack is missing objects of commit ${incomplete}`),
  });
  expect(await readdir(copies.pathOf(APP), { recursive: true })).toEqual(before);
});

it.each(['../shop', '.git', 'a/b', '', '--help'])(
  'rejects the app name %j without writing anything',
  async (name) => {
    const copies = createPushedRepositories(root);
    const first = await commit('one');
    await expect(copies.receivePack(name, pack(first), { commit: first }, signal)).rejects.toThrow(
      `${JSON.stringify(name)} is not a valid name for a pushed app.`,
    );
    await expect(copies.has(APP, '--all', signal)).rejects.toThrow('"--all" is not a full commit hash');
    expect(await readdir(dir)).not.toContain('deploy');
  },
);
