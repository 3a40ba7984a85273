import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, vi } from 'vitest';
import { createGit } from '../../../src/git/git.ts';
import { runCommand } from '../../../src/lib/command.ts';

export const git = createGit({ allowFile: true });
export let tempDir: string;
export let work: string;
export let bare: string;
export let repo: string;

const env = {
  GIT_AUTHOR_NAME: 'a',
  GIT_AUTHOR_EMAIL: 'a@example.com',
  GIT_COMMITTER_NAME: 'a',
  GIT_COMMITTER_EMAIL: 'a@example.com',
  // A test with Git LFS files provides its own server for them.
  GIT_LFS_SKIP_PUSH: '1',
};
export const inWork = async (...args: string[]) =>
  (await runCommand('git', ['-c', 'protocol.file.allow=always', ...args], { cwd: work, env })).stdout;

/** Commits and pushes a text, and returns the commit. */
export async function commit(text: string): Promise<string> {
  await writeFile(path.join(work, 'file'), text);
  await inWork('add', '.');
  await inWork('commit', '-qm', text);
  await inWork('push', '-q', '--all', 'origin');
  return inWork('rev-parse', 'HEAD');
}

/**
 * Before each test, creates a temporary directory with a working tree `work` that pushes to the
 * repository `bare`.
 */
export function useRepo(): void {
  vi.setConfig({ testTimeout: 60_000 });
  beforeEach(async () => {
    tempDir = await mkdtemp(path.join(tmpdir(), 'covey-git-'));
    [work, bare] = [path.join(tempDir, 'work'), path.join(tempDir, 'bare.git')];
    await runCommand('git', ['init', '-q', '--bare', '-b', 'master', bare]);
    await runCommand('git', ['init', '-q', '-b', 'master', work]);
    await inWork('remote', 'add', 'origin', bare);
    repo = `file://${bare}`;
  });
  afterEach(() => rm(tempDir, { recursive: true }));
}
