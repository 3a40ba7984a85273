import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { runCommand } from '../../../../../src/lib/command.ts';
import { PASSWORD, repositoryAt, resticFixture, restServer, signal } from './stores.ts';

const env = { RESTIC_PASSWORD: PASSWORD };

/** Runs a command like another container on this host: the same host name, and other PIDs. */
const OTHER_CONTAINER = ['--pid', '--fork', '--kill-child', '--mount-proc'];

async function start(options: Parameters<typeof resticFixture>[0] = {}) {
  const fixture = await resticFixture(options);
  const directory = join(fixture.root, 'repository');
  const server = await restServer(directory);
  const repository = repositoryAt(server.url);
  await fixture.restic.create(repository, signal);
  const backup = await fixture.backUp(repository);
  /** Suspends the first matching request. `reached` resolves when it arrives. */
  const suspend = (method: string, prefix: string) => {
    const [reached, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<undefined>()];
    server.intercept = async (requested, path) => {
      if (requested !== method || !path.startsWith(prefix)) return undefined;
      server.intercept = async () => undefined;
      reached.resolve();
      return resumed.promise;
    };
    return { reached: reached.promise, resume: () => resumed.resolve(undefined) };
  };
  const locks = () => readdir(join(directory, 'locks'));
  /** Runs restic as an operator would, on the directory behind the server. */
  const operator = (...args: string[]) =>
    runCommand('restic', ['--no-cache', '-r', directory, ...args], { env });
  const lockHolderPid = async (): Promise<number> =>
    JSON.parse((await operator('cat', 'lock', '--no-lock', ...(await locks()))).stdout).pid;
  return { ...fixture, directory, repository, backup, suspend, locks, operator, lockHolderPid };
}

it('keeps the live lock of a process with the same host name in another container', async () => {
  const { restic, repository, directory, backup, locks } = await start();
  // The last PID is set so that no process outside has the PID that the lock names.
  const script = 'echo $(($(cat /proc/sys/kernel/pid_max) - 200)) > /proc/sys/kernel/ns_last_pid; "$@"; :';
  const command = ['restic', 'backup', '--stdin', '--no-cache', '-r', directory];
  const other = spawn('unshare', [...OTHER_CONTAINER, 'sh', '-c', script, 'sh', ...command], {
    env: { ...process.env, ...env },
    stdio: ['pipe', 'ignore', 'inherit'],
  });
  onTestFinished(() => void other.kill('SIGKILL'));
  await vi.waitFor(async () => expect(await locks()).toEqual([expect.stringMatching(/^\w{64}$/)]), 60_000);
  const held = await locks();
  await expect(restic.forget(repository, [backup.id], signal)).rejects.toMatchObject({ code: 'locked' });
  expect(await locks()).toEqual(held);
  other.stdin.end('text');
  await once(other, 'exit');
});

it('holds a lock that `restic unlock` in another container with this host name keeps', async () => {
  const { repository, directory, backUp, suspend, locks } = await start();
  const upload = suspend('POST', '/data/');
  const saving = backUp(repository);
  await upload.reached;
  await runCommand('unshare', [...OTHER_CONTAINER, 'restic', 'unlock', '--no-cache', '-r', directory], {
    env,
  });
  const left = await locks();
  upload.resume();
  await saving;
  expect(left).toHaveLength(1);
});

it('removes the lock of its own killed restic, unless the clock is wrong', async () => {
  let isClockWrong = true;
  const { restic, repository, backup, backUp, suspend, locks, lockHolderPid } = await start({
    isClockWrong: () => isClockWrong,
  });
  const upload = suspend('POST', '/data/');
  const saving = backUp(repository);
  await upload.reached;
  process.kill(await lockHolderPid(), 'SIGKILL');
  await expect(saving).rejects.toMatchObject({
    message: expect.stringContaining('SIGKILL'),
    hint: expect.stringContaining('out of memory'),
  });
  await expect(restic.forget(repository, [backup.id], signal)).rejects.toMatchObject({ code: 'locked' });
  isClockWrong = false;
  await restic.forget(repository, [backup.id], signal);
  expect(await locks()).toEqual([]);
});

it('restores at once, and makes a backup wait, while the repository is locked exclusively', async () => {
  const { restic, repository, source, backup, backUp, expectRestore, suspend } = await start();
  const newest = await backUp(repository);
  const removal = suspend('DELETE', '/snapshots/');
  const forgetting = restic.forget(repository, [backup.id], signal);
  await removal.reached;
  await expectRestore(repository, newest);
  const progress: string[] = [];
  const report = (detail: string) => {
    progress.push(detail);
    removal.resume();
  };
  await restic.save(repository, source, { signal, report });
  await forgetting;
  expect(progress[0]).toBe('waiting for the lock on the repository');
  expect(await restic.list(repository, signal)).toHaveLength(2);
});

it('finishes a restore without a lock although a prune repacks its data meanwhile', async () => {
  const { root, restic, repository, source, backup, backUp, expectRestore, operator, directory } =
    await start();
  // Two files share a pack, and only one of them stays in use.
  await runCommand('dd', ['if=/dev/urandom', `of=${source.directory}/data/other`, 'bs=100k', 'count=1']);
  const old = await backUp(repository);
  await runCommand('rm', [join(root, 'source/data/other')]);
  const { id } = await restic.save(repository, source, { signal });
  const readOnly = await restServer(directory);
  let pruning: Promise<unknown> | undefined;
  readOnly.intercept = async (method, path) => {
    if (method === 'POST') return 403;
    if (path.startsWith('/data/')) {
      pruning ??= operator('forget', '--prune', '--max-unused', '0', backup.id, old.id);
      await pruning;
    }
    return undefined;
  };
  await expectRestore(repositoryAt(readOnly.url), { id, content: old.content });
  expect(await pruning).toMatchObject({ stdout: expect.stringContaining('repacking packs') });
});

it('deletes data only in a prune, which has the upload limit', async () => {
  const { restic, repository, backup, suspend, operator, lockHolderPid } = await start();
  const packs = async () => (await operator('list', 'packs', '--no-lock')).stdout;
  await restic.forget(repository, [backup.id], signal);
  expect(await packs()).not.toBe('');
  const removal = suspend('DELETE', '/data/');
  const pruning = restic.prune(repository, { limit: 2000 }, { signal });
  await removal.reached;
  const command = await readFile(`/proc/${await lockHolderPid()}/cmdline`, 'utf8');
  removal.resume();
  await pruning;
  expect(command.replaceAll('\0', ' ')).toContain('--limit-upload 2000');
  expect(await packs()).toBe('');
});
