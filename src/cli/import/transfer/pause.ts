import { once } from 'node:events';
import { CoveyError } from '../../../lib/errors.ts';
import { withOutput } from '../../../lib/output-block.ts';
import type { RemoteHost } from '../remote.ts';

export const MAX_PAUSE_SECONDS = 60;

/**
 * The old host ends the pause itself, when standard input closes or the time is up. A CLI that is
 * killed or disconnected therefore cannot leave the app paused.
 */
const PAUSE = `trap '' HUP PIPE
docker pause "$@" >/dev/null && echo paused && timeout ${MAX_PAUSE_SECONDS} cat >/dev/null
status=$?
docker unpause "$@" >/dev/null && exit $status`;

/**
 * Runs `work` while the containers are paused, so that it sees their files as after a power
 * failure.
 * @throws CoveyError `failed` if they were not paused for the whole time
 */
export async function whilePaused<T>(
  host: RemoteHost,
  ids: readonly string[],
  work: () => Promise<T>,
): Promise<T> {
  // It is never cancelled, so that this function returns only after the containers run again.
  const guard = host.spawn(['sh', '-c', PAUSE, 'sh', ...ids], { signal: new AbortController().signal });
  const failure = async () =>
    new CoveyError(
      'failed',
      withOutput(
        `Could not keep the app on ${host.name} paused for the last copy round. The limit is ${MAX_PAUSE_SECONDS} s.`,
        Buffer.from((await guard).stderr)
          .toString()
          .trim(),
      ),
      { hint: 'Run the command again to resume, or rehearse without `--pause`.' },
    );
  const isPaused = await Promise.race([once(guard.stdout, 'data').then(() => true), guard.then(() => false)]);
  if (!isPaused) throw await failure();
  const result = await work().finally(async () => {
    guard.stdin.end();
    await guard;
  });
  if ((await guard).exitCode !== 0) throw await failure();
  return result;
}
