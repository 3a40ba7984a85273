import { MAINTENANCE_PREFIX } from '../../../app/keys.ts';
import type { Core, Feature } from '../../feature.ts';
import { maintenanceHandler, maintenanceProblemSource } from './maintenance.ts';
import { MAINTENANCE_ACCESS_RULES } from './rules.ts';

/** `covey maintenance`: switches an app's sites to the maintenance page and back. */
export function maintenanceFeature({ cluster }: Core): Feature {
  return {
    rules: MAINTENANCE_ACCESS_RULES,
    handlers: { Cluster: { Maintenance: maintenanceHandler(cluster) } },
    problems: maintenanceProblemSource,
    appKeyPrefix: MAINTENANCE_PREFIX,
  };
}
