import { poll } from '../../lib/retry.ts';
import type { Core, Feature } from '../feature.ts';
import { diskUsageOf } from '../tenants/disk-quota.ts';
import { createAppSizeMeter } from './app-sizes.ts';
import { cordonHandler, cordonNoticeSource, removeDepartedCordons } from './cordon.ts';
import { createDataSizeCache } from './data-sizes.ts';
import { PLACEMENT_ACCESS_RULES } from './rules.ts';

/** How soon a new or changed app is measured. */
const SIZE_POLL_INTERVAL_MS = 5_000;

/** The inputs of placement that the cluster maintains: cordons, and the sizes of apps. */
export function placementFeature({ cluster, docker, store, gossip, watched }: Core): Feature {
  const { node, logger } = cluster;
  const measure = createAppSizeMeter({
    node,
    view: watched.view.get,
    containers: watched.containers.get,
    engine: docker,
    dataSize: createDataSizeCache(store, diskUsageOf),
    publish: gossip.publish,
    logger,
  });
  const onError = ({ message }: Error) => logger.warn(`Cannot publish the sizes of apps: ${message}`);
  return {
    rules: PLACEMENT_ACCESS_RULES,
    handlers: { Cluster: { Cordon: cordonHandler(cluster) } },
    tasks: {
      cordons: (signal) => removeDepartedCordons(cluster, signal),
      'app sizes': (signal) =>
        poll(() => measure(signal), { intervalMs: SIZE_POLL_INTERVAL_MS, onError }, signal),
    },
    problems: cordonNoticeSource,
  };
}
