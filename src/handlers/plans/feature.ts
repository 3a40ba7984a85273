import type { AppsFeature } from '../apps/feature.ts';
import type { LifecycleFeature } from '../apps/lifecycle/feature.ts';
import type { BackupsFeature } from '../backups/feature.ts';
import type { Feature } from '../feature.ts';
import type { UpFeature } from '../up/feature.ts';
import type { VolumesFeature } from '../volumes/feature.ts';
import { planHandler } from './plan.ts';
import { PLAN_ACCESS_RULES } from './rules.ts';

/** Shows the plan of another feature's operation without running it. */
export function plansFeature(
  apps: AppsFeature,
  up: UpFeature,
  volumes: VolumesFeature,
  backups: BackupsFeature,
  lifecycle: LifecycleFeature,
): Feature {
  const operations = {
    ...apps.handlers.Cluster,
    ...up.handlers.Cluster,
    ...volumes.handlers.Cluster,
    ...backups.handlers.Cluster,
    ...lifecycle.handlers.Cluster,
  };
  return { rules: PLAN_ACCESS_RULES, handlers: { Cluster: { Plan: planHandler(operations) } } };
}
