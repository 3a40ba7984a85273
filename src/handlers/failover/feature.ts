import type { RestartApp } from '../../lease/enforcer.ts';
import { isMachineReachable } from '../../rpc/reachability.ts';
import { failOverAutomatically } from '../apps/deploy/handler.ts';
import type { Core, Feature } from '../feature.ts';
import type { SecretsFeature } from '../secrets/feature.ts';
import { type FailoverDeps, runAutomaticFailovers, watchLeases } from './automatic-failover.ts';
import { failoverProblemSource } from './readiness.ts';
import { FAILOVER_ACCESS_RULES } from './rules.ts';
import { failoverHandler, setFailoverHandler } from './settings-handlers.ts';
import { withStopHistory } from './stop-history.ts';

/**
 * Automatic failover: takes over the apps whose slave this node is when their master is lost, and
 * tells the lease which apps of this node it covers.
 */
export function failoverFeature(
  { peers, proxies, watched, guards: { lease }, engine }: Core,
  { vault }: SecretsFeature,
  reconciler: { startWithLease: RestartApp },
): Feature {
  const deps: FailoverDeps = {
    ...engine,
    signs: lease.signs,
    time: lease.time,
    isMachineReachable: (address) => isMachineReachable(address, peers.port),
    takeOver: (request, signal) => failOverAutomatically({ ...engine, vault }, request, signal),
  };
  return {
    rules: FAILOVER_ACCESS_RULES,
    handlers: { Cluster: { Failover: failoverHandler(engine), SetFailover: setFailoverHandler(engine) } },
    tasks: {
      'automatic failover': async (signal) => {
        await proxies.waitForView(signal);
        lease.follow(watched.view.get, withStopHistory(engine, reconciler.startWithLease));
        await Promise.all([watchLeases(deps, signal), runAutomaticFailovers(deps, signal)]);
      },
    },
    problems: failoverProblemSource,
  };
}
