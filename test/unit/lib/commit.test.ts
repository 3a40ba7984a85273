import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { checkoutCommit } from '../../../src/lib/commit.ts';

let checkout: string;
let head: string;

beforeEach(async () => {
  checkout = await mkdtemp(join(tmpdir(), 'covey-commit-'));
  const git = (...args: string[]) =>
    execa('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.com', ...args], { cwd: checkout });
  await writeFile(join(checkout, 'tracked'), 'one');
  await git('init');
  await git('add', '.');
  await git('commit', '--no-gpg-sign', '-m', 'First');
  head = (await git('rev-parse', 'HEAD')).stdout.slice(0, 8);
});
afterEach(() => rm(checkout, { recursive: true }));

it('a checkout with only untracked changes reports its commit', async () => {
  await writeFile(join(checkout, 'untracked'), '');
  expect(checkoutCommit(checkout)).toBe(head);
});

it('a checkout with a modified file is marked as dirty', async () => {
  await writeFile(join(checkout, 'tracked'), 'two');
  expect(checkoutCommit(checkout)).toBe(`${head}-dirty`);
});

it('a directory inside another repository has no commit', async () => {
  await mkdir(join(checkout, 'covey'));
  expect(checkoutCommit(join(checkout, 'covey'))).toBe('');
});
