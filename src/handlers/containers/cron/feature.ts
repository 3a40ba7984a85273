import { CRON_PREFIX } from '../../../app/keys.ts';
import type { Core, Feature } from '../../feature.ts';
import type { ImagesFeature } from '../../images/feature.ts';
import type { ReleasesFeature } from '../../releases/feature.ts';
import { cronJobs } from './cron-jobs.ts';

/** Runs the cron jobs and the scheduled image updates of the apps whose master is this node. */
export function cronFeature(
  { docker, cluster: { node, kv, logger, deployRoot } }: Core,
  { compose }: ReleasesFeature,
  { update }: ImagesFeature,
): Feature {
  const jobs = cronJobs({ node, kv, engine: docker, compose, deployRoot, logger, update });
  return { jobs: () => [jobs], periodicChecks: jobs.checks, appKeyPrefix: CRON_PREFIX };
}
