import { statSync } from 'node:fs';
import type { Config } from '../config/schema.ts';
import { CoveyError } from '../lib/errors.ts';
import { sleepUntilTick } from '../lib/sleep.ts';

const POLL_INTERVAL_MS = 2_000;

/**
 * Returns the mounted paths that the host may recreate while the peer runs. For example, Docker
 * recreates its socket when it restarts with `live-restore`.
 */
export const hostMountedPaths = ({
  docker,
  driver,
  run,
}: Pick<Config, 'docker' | 'driver' | 'run'>): string[] => {
  return [docker.socket, driver.pluginDir, run];
};

/**
 * Waits until one of these mounted paths is deleted on the host, and returns the error to report. A
 * mount keeps pointing to the old file, and only a restart of the container mounts the new one.
 * Returns undefined if the signal aborts first.
 */
export async function waitForStaleMount(
  paths: readonly string[],
  signal: AbortSignal,
  intervalMs = POLL_INTERVAL_MS,
): Promise<CoveyError | undefined> {
  // Skip paths whose link count is already 0: some file systems do not count links.
  const watched = paths.filter((path) => !isDeleted(path));
  while (!signal.aborted) {
    const path = watched.find(isDeleted);
    if (path !== undefined) {
      const hint =
        'The peer exits so that Docker restarts it with the new mount. If it does not restart, ' +
        'run `docker start covey-peer`.';
      const message = `${path} was recreated on the host, but the peer's container still mounts the old one.`;
      return new CoveyError('unavailable', message, { hint });
    }
    await sleepUntilTick(intervalMs, signal);
  }
  return undefined;
}

/**
 * Exits the process after `ms` if it is still running. Docker kills a container that it is
 * stopping, but nothing kills a peer that hangs after deciding to stop.
 */
export function exitWithin(ms: number): void {
  setTimeout(() => process.exit(), ms).unref();
}

/**
 * A missing path is not treated as deleted, because it may still appear. A path with a link count
 * of 0 never recovers.
 */
function isDeleted(path: string): boolean {
  try {
    return statSync(path).nlink === 0;
  } catch {
    return false; // The code that uses the path reports the error.
  }
}
