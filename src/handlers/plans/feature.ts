import type { AppsFeature } from '../apps/feature.ts';
import type { BackupsFeature } from '../backups/feature.ts';
import type { Feature } from '../feature.ts';
import type { VolumesFeature } from '../volumes/feature.ts';
import { planHandler } from './plan.ts';
import { PLAN_ACCESS_RULES } from './rules.ts';

/** Shows the plan of another feature's operation without running it. */
export function plansFeature(apps: AppsFeature, volumes: VolumesFeature, backups: BackupsFeature): Feature {
  const operations = { ...apps.handlers.Cluster, ...volumes.handlers.Cluster, ...backups.handlers.Cluster };
  return { rules: PLAN_ACCESS_RULES, handlers: { Cluster: { Plan: planHandler(operations) } } };
}
