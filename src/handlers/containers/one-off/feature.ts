import type { Core, Feature } from '../../feature.ts';
import type { ImagesFeature } from '../../images/feature.ts';
import type { ReleasesFeature } from '../../releases/feature.ts';
import { createActiveRuns } from './active-runs.ts';
import { ONE_OFF_ACCESS_RULES } from './rules.ts';
import { containerRunHandler, runHandler } from './run.ts';
import { createTemporaryContainers, type TemporaryContainers } from './temporary-containers.ts';

export interface OneOffFeature extends Feature {
  temporary: TemporaryContainers;
}

/**
 * Runs commands in one-off containers, and removes those containers whatever happens to the call.
 */
export function oneOffFeature(
  { docker: engine, guards, watched, cluster }: Core,
  { compose }: ReleasesFeature,
  { regainImage, trackPull }: ImagesFeature,
): OneOffFeature {
  const temporary = createTemporaryContainers({ ...cluster, engine });
  const runs = createActiveRuns({ ...cluster, temporary });
  watched.view.subscribe(runs.terminateMoved);
  const forbids = (app: string) => guards.lease.keeper.forbids(app);
  return {
    temporary,
    rules: ONE_OFF_ACCESS_RULES,
    handlers: {
      Cluster: { Run: runHandler(cluster) },
      Peer: {
        ContainerRun: containerRunHandler({
          ...cluster,
          engine,
          compose,
          regainImage,
          trackPull,
          runs,
          forbids,
        }),
      },
    },
    beforeStep: runs.beforeStep,
    tasks: {
      'removal of temporary containers': async (signal) => {
        for await (const containers of watched.containers.changes(signal))
          if (temporary.mayHaveLeftovers() || containers.some(temporary.isLeftover))
            await temporary.removeLeftovers();
      },
    },
    close: temporary.close,
  };
}
