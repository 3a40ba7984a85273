import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { CoveyError } from './errors.ts';
import { hasCode, readIfExists } from './files.ts';
import { pollUntil } from './retry.ts';

/**
 * Fault injection for tests. Each step of a plan has two fault points on its coordinator:
 * `begin:stop@node1`, and `end:stop@node1` before the result is journaled. Each action has three on
 * the node that runs it: `run:stop`, `ran:stop` and `undo:stop`. A file with the name of a point in
 * `faults` in the peer's state directory arms that point once. The content selects the fault:
 *
 *   fail   the step fails
 *   kill   the peer kills itself with SIGKILL
 *   wait   the step waits until the file, now renamed to `<point>.reached`, is removed
 *
 * The conversion of a database has `convert:PHASE` at the start of each phase.
 * The writer of a DNS zone has `run:dns-update` and `ran:dns-update` around each update.
 *
 * No setting disables this, because anyone who can write there could stop the peer anyway.
 */
export interface Faults {
  /** Errors: `failed` if the point is armed to fail, `cancelled` if the signal aborts a wait. */
  reach(point: string, signal: AbortSignal): Promise<void>;
}

/** How often a waiting fault point checks whether the test has released it. */
const POLL_MS = 50;

export function faultsIn(stateDirectory: string): Faults {
  const directory = join(stateDirectory, 'faults');
  return {
    reach: async (point, signal) => {
      const armed = join(directory, point);
      const reached = `${armed}.reached`;
      // Rename the file first, so that a peer that is killed here does not die again after its
      // restart.
      try {
        await rename(armed, reached);
      } catch (thrown) {
        if (hasCode(thrown, 'ENOENT')) return;
        throw thrown;
      }
      const fault = (await readIfExists(reached))?.trim();
      if (fault === 'kill') process.kill(process.pid, 'SIGKILL');
      if (fault === 'wait') {
        const isReleased = async () => (await readIfExists(reached)) === undefined;
        await pollUntil(isReleased, { intervalMs: POLL_MS }, signal ?? new AbortController().signal);
        return;
      }
      throw new CoveyError('failed', `The fault point ${point} was reached.`);
    },
  };
}
