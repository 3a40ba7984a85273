import type { Core, Feature } from '../../feature.ts';
import type { PushFeature } from '../../releases/push/feature.ts';
import type { VolumesFeature } from '../../volumes/feature.ts';
import type { FollowFeature } from '../feature.ts';
import { previewRemovalJobs } from './preview-removal-jobs.ts';
import { unconfinedPreviewProblems } from './problems.ts';

/** Removes previews that have expired, or whose merge request or branch is gone. */
export function previewsFeature(
  { store, cluster: { node, logger }, assembled }: Core,
  { checkClock }: VolumesFeature,
  { git }: PushFeature,
  { follows }: FollowFeature,
): Feature {
  return {
    jobs: () => [
      previewRemovalJobs({
        node,
        git,
        follows,
        destroy: assembled().calls.Destroy,
        store,
        checkClock,
        logger,
      }),
    ],
    problems: ({ apps }) => [unconfinedPreviewProblems(apps)],
  };
}
