import type { Core, Feature } from '../../feature.ts';
import type { ImagesFeature } from '../../images/feature.ts';
import type { ReleasesFeature } from '../../releases/feature.ts';
import type { SecretsFeature } from '../../secrets/feature.ts';
import type { RunCopy } from './copy.ts';
import { createCopyRunner } from './copy-runner.ts';

export interface IsolatedCopiesFeature extends Feature {
  runCopy: RunCopy;
}

/** Runs temporary, isolated copies of apps, for backup verifications and failover tests. */
export function isolatedCopiesFeature(
  { config, docker, store, cluster: { node, deployRoot, logger } }: Core,
  { files }: SecretsFeature,
  { compose }: ReleasesFeature,
  { regainImage }: ImagesFeature,
): IsolatedCopiesFeature {
  const runner = createCopyRunner({
    node,
    deployRoot,
    engine: docker,
    compose,
    store,
    regainImage,
    health: config.health,
    secrets: files,
    logger,
  });
  return {
    runCopy: runner.run,
    beforeStep: async (app, action) => runner.yieldTo(app, action),
    tasks: { 'isolated copy cleanup': runner.keepSwept },
  };
}
