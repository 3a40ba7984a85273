import { CLUSTER_NETWORK } from '../../access/people.ts';
import { projectOf } from '../../app/identity.ts';
import type { Container } from '../../docker/engine.ts';
import { containerHostNames, countInFlightRequests } from '../../engine/actions/drain.ts';
import { pollFor } from '../../lib/retry.ts';
import { sleep } from '../../lib/sleep.ts';
import type { CaddyRequests } from '../../proxy/caddy/caddy.ts';
import type { HeldRequestLimits } from '../../proxy/cutover/diversions.ts';
import { holdId } from '../../render/haproxy/hold.ts';

/** After the timeout, the last count is returned even if it is still above the limit. */
const [POLL_INTERVAL_MS, TIMEOUT_MS] = [20, 500];

/**
 * Returns a function that waits until an app has at most `limit` requests in flight in Caddy, and
 * returns their number. The result is undefined if Caddy cannot be queried.
 */
export function createInFlightCounter({
  apps,
  containers,
  requests,
  signal,
}: {
  /** Returns the names of all apps. */
  apps: () => readonly string[];
  containers: () => readonly Container[];
  requests: CaddyRequests['requests'];
  signal: AbortSignal;
}): HeldRequestLimits['inFlight'] {
  return async (id, limit) => {
    const project = apps()
      .filter((name) => holdId(name) === id)
      .map(projectOf)[0];
    const hosts = containers()
      .filter((each) => each.project === project)
      .flatMap((each) => containerHostNames(each, CLUSTER_NETWORK));
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]);
    let count: number | undefined;
    async function checkCount(): Promise<true | undefined> {
      count = await requests(deadline).then(
        (all) => countInFlightRequests(hosts, all),
        () => (deadline.aborted ? count : undefined), // Without a count from Caddy, the timeout ends the wait.
      );
      return (count !== undefined && count <= limit) || undefined;
    }
    await sleep(POLL_INTERVAL_MS, deadline);
    await pollFor(checkCount, { intervalMs: POLL_INTERVAL_MS }, deadline);
    return count;
  };
}
