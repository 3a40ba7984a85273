import type { Core, Feature } from '../../feature.ts';
import type { OperationsFeature } from '../../operations/feature.ts';
import type { ReleasesFeature } from '../../releases/feature.ts';
import type { TenantsFeature } from '../../tenants/feature.ts';
import type { VolumesFeature } from '../../volumes/feature.ts';
import { createCopyLock } from './app-lock.ts';
import { createContainerArchives } from './container-archives.ts';
import { nodeCopyOutHandler } from './download.ts';
import { copyInHandler, copyOutHandler } from './forward.ts';
import { COPY_ACCESS_RULES } from './rules.ts';
import { createStagingArea } from './staging-area.ts';
import { nodeCopyInHandler } from './upload.ts';

/** `covey cp`: copies files into and out of the services of an app. */
export function copyFeature(
  { config, signal, docker, store, guards: { fences, mounts }, cluster, engine }: Core,
  { turns }: OperationsFeature,
  { compose }: ReleasesFeature,
  { freeQuota }: TenantsFeature,
  { purger }: VolumesFeature,
): Feature {
  const { node, kv, deployRoot, logger } = cluster;
  const staging = createStagingArea(store.root, node);
  const archives = createContainerArchives(config.docker.socket);
  const withLock = createCopyLock({ engine, fences, turns, stopping: signal });
  const deps = { node, kv, deployRoot, logger, docker, compose, store, archives, staging };
  return {
    rules: COPY_ACCESS_RULES,
    handlers: {
      Cluster: { CopyIn: copyInHandler(cluster), CopyOut: copyOutHandler(cluster) },
      Peer: {
        NodeCopyIn: nodeCopyInHandler({ ...deps, mounts, withLock, freeQuota, purger }),
        NodeCopyOut: nodeCopyOutHandler(deps),
      },
    },
    tasks: { 'cleanup of interrupted copies': () => staging.removeLeftovers() },
  };
}
