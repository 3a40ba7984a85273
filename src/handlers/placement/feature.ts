import type { Core, Feature } from '../feature.ts';
import { cordonHandler, cordonNoticeSource, removeDepartedCordons } from './cordon.ts';
import { PLACEMENT_ACCESS_RULES } from './rules.ts';

/** The inputs of placement that the cluster maintains: cordons, and the sizes of apps. */
export function placementFeature({ cluster }: Core): Feature {
  return {
    rules: PLACEMENT_ACCESS_RULES,
    handlers: { Cluster: { Cordon: cordonHandler(cluster) } },
    tasks: { cordons: (signal) => removeDepartedCordons(cluster, signal) },
    problems: cordonNoticeSource,
  };
}
