import { statSync } from 'node:fs';
import type { Config } from '../config/schema.ts';
import { CoveyError } from '../lib/errors.ts';
import { sleep } from '../lib/sleep.ts';

const AGAIN = 2_000;

/** What others make anew on the host meanwhile, as Docker its socket with `live-restore`. */
export const sharedPaths = ({ docker, driver, run }: Pick<Config, 'docker' | 'driver' | 'run'>): string[] => {
  return [docker.socket, driver.pluginDir, run];
};

/**
 * Waits until one of these is deleted though it is mounted here: a mount stays with the old file
 * for ever, and only a new start of the container mounts the new one. Undefined: the signal came
 * first.
 */
export async function untilCutOff(
  paths: readonly string[],
  signal: AbortSignal,
  again = AGAIN,
): Promise<CoveyError | undefined> {
  // Where a filesystem counts no names that tells nothing.
  const known = paths.filter((path) => !isDeleted(path));
  while (!signal.aborted) {
    const path = known.find(isDeleted);
    if (path !== undefined) {
      const hint =
        'The peer exits so that Docker restarts it with the new mount. If it does not restart, ' +
        'run `docker start covey-peer`.';
      const message = `${path} was recreated on the host, but the peer's container still mounts the old one.`;
      return new CoveyError('unavailable', message, { hint });
    }
    await sleep(again, signal);
  }
  return undefined;
}

/**
 * Ends this process after so many milliseconds, if it has not ended by then: Docker kills one that
 * it stops, nobody one that ends by itself and hangs.
 */
export function endWithin(ms: number): void {
  setTimeout(() => process.exit(), ms).unref();
}

/** What is not there may come; what is there without a name can't come back. */
function isDeleted(path: string): boolean {
  try {
    return statSync(path).nlink === 0;
  } catch {
    return false; // whoever uses it says what is wrong with it
  }
}
