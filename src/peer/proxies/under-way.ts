import { CLUSTER_NETWORK } from '../../access/people.ts';
import { projectOf } from '../../app/identity.ts';
import type { Container } from '../../docker/engine.ts';
import { namesOf, requestsFor } from '../../engine/actions/drain.ts';
import { sleep } from '../../lib/sleep.ts';
import type { CaddyRequests } from '../../proxy/caddy/caddy.ts';
import type { HeldRequestLimits } from '../../proxy/cutover/asides.ts';
import { holdId } from '../../render/haproxy/hold.ts';

/** In milliseconds: between two looks, and until it is told whatever the app does. */
const [LOOK, LONGEST] = [20, 500];

/** Tells how many requests Caddy has sent on to an app and not answered yet. */
export function underWayBy({
  apps,
  containers,
  requests,
  signal,
}: {
  /** Names of all that there are. */
  apps: () => readonly string[];
  containers: () => readonly Container[];
  requests: CaddyRequests['requests'];
  signal: AbortSignal;
}): HeldRequestLimits['underWay'] {
  return async (id, limit) => {
    const project = apps()
      .filter((name) => holdId(name) === id)
      .map(projectOf)[0];
    const hosts = containers()
      .filter((each) => each.project === project)
      .flatMap((each) => namesOf(each, CLUSTER_NETWORK));
    const bounded = AbortSignal.any([signal, AbortSignal.timeout(LONGEST)]);
    let count: number | undefined;
    while (!bounded.aborted) {
      await sleep(LOOK, bounded);
      count = await requests(bounded).then(
        (all) => requestsFor(hosts, all),
        () => (bounded.aborted ? count : undefined), // a Caddy that does not tell: then time decides
      );
      if (count !== undefined && count <= limit) break;
    }
    return count;
  };
}
