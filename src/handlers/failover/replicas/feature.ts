import { sleep } from '../../../lib/sleep.ts';
import type { AppsFeature } from '../../apps/feature.ts';
import type { Core, Feature } from '../../feature.ts';
import { createClusterWatch } from './cluster-watch.ts';
import { replicaRebuildJobs } from './rebuild-jobs.ts';
import { failoverSuspensionJobs } from './suspension-jobs.ts';

const OBSERVE_INTERVAL_MS = 1_000;

/** Maintains the protection goals of the apps whose master this node is. */
export function replicasFeature({ config, engine }: Core, { readNeeds }: AppsFeature): Feature {
  const { rebuildAfter, concurrency } = config.replicas;
  const cluster = createClusterWatch(engine.memory, rebuildAfter || Number.POSITIVE_INFINITY);
  const rebuilds = replicaRebuildJobs({ ...engine, readNeeds }, cluster, concurrency);
  return {
    jobs: () => [rebuilds, failoverSuspensionJobs(engine, cluster)],
    tasks: {
      'presence of nodes': async (signal) => {
        while (!signal.aborted) {
          cluster.observe(performance.now());
          await sleep(OBSERVE_INTERVAL_MS, signal);
        }
      },
    },
    periodicChecks: [rebuilds.check],
  };
}
