import type { AppsFeature } from '../apps/index.ts';
import type { BackupsFeature } from '../backups/index.ts';
import type { Feature } from '../feature.ts';
import type { UpFeature } from '../up/index.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import { planHandler } from './plan.ts';
import { PLAN_ACCESS_RULES } from './rules.ts';

/** Shows the plan of another feature's operation without running it. */
export function plansFeature(
  apps: AppsFeature,
  up: UpFeature,
  volumes: VolumesFeature,
  backups: BackupsFeature,
): Feature {
  const operations = {
    ...apps.handlers.Cluster,
    ...up.handlers.Cluster,
    ...volumes.handlers.Cluster,
    ...backups.handlers.Cluster,
  };
  return { rules: PLAN_ACCESS_RULES, handlers: { Cluster: { Plan: planHandler(operations) } } };
}
