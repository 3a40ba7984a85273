import { rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runLocalGit } from '../../../src/git/local.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { commit, tempDir, useRepo, work } from './git-repo.ts';

useRepo();

const git = (args: string[], options: Partial<Parameters<typeof runLocalGit>[2]> = {}) =>
  runLocalGit(`git ${args[0]}`, (each) => each.raw(args), { cwd: work, timeoutMs: 20_000, ...options });

it('returns the output, and exit codes that the caller accepts', async () => {
  const head = await commit('one');
  expect(await git(['rev-parse', 'HEAD'])).toEqual({ exitCode: 0, stdout: `${head}\n` });
  expect(await git(['config', 'no.such'], { accept: [0, 1] })).toEqual({ exitCode: 1, stdout: '' });
});

it.each([
  ['with stderr', ['rev-parse', '--verify', 'missing']],
  ['without stderr', ['config', 'no.such']],
])('reports a failure %s exactly like run', async (_, args) => {
  const { message } = await runCommand('git', args, { cwd: work }).catch((error) => error);
  await expect(git(args)).rejects.toMatchObject({ code: 'failed', message });
});

it("does not pass the peer's environment to git", async () => {
  vi.stubEnv('EMAIL', 'peer@example.com');
  onTestFinished(() => void vi.unstubAllEnvs());
  const env = { GIT_CONFIG_GLOBAL: '/dev/null', GIT_AUTHOR_NAME: 'given' };
  const { stdout } = await git(['var', 'GIT_AUTHOR_IDENT'], { env, accept: [0, 128] });
  expect(stdout).not.toContain('peer@example.com');
});

it('fails as unavailable if the directory or git is missing', async () => {
  await expect(git(['status'], { cwd: path.join(tempDir, 'missing') })).rejects.toMatchObject({
    code: 'unavailable',
  });
  await expect(git(['status'], { env: { PATH: tempDir } })).rejects.toMatchObject({ code: 'unavailable' });
});

it('reports the errno, like runCommand, if git exists but cannot be started', async () => {
  await writeFile(path.join(tempDir, 'git'), '', { mode: 0o644 });
  await expect(git(['status'], { env: { PATH: tempDir } })).rejects.toMatchObject({
    code: 'failed',
    message: expect.stringContaining('EACCES'),
  });
});

it('terminates a blocked git at the deadline or on abort', async () => {
  const head = path.join(work, '.git', 'HEAD');
  await rm(head);
  await runCommand('mkfifo', [head]);
  const args = ['rev-parse', 'HEAD'];
  await expect(git(args, { timeoutMs: 100 })).rejects.toMatchObject({
    code: 'timeout',
    message: 'git rev-parse timed out after 0.1 s.',
  });
  const controller = new AbortController();
  setTimeout(() => controller.abort(), 100);
  await expect(git(args, { signal: controller.signal })).rejects.toMatchObject({ code: 'cancelled' });
  await expect(git(args, { signal: controller.signal })).rejects.toMatchObject({ code: 'cancelled' });
});
