import { readVolumePath } from '../../volumes/read-path.ts';
import type { BackupsFeature } from '../backups/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { OperationsFeature } from '../operations/index.ts';
import type { ReleasesFeature } from '../releases/index.ts';
import type { TenantsFeature } from '../tenants/index.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import { createCopyLock } from './copy/app-lock.ts';
import { createContainerArchives } from './copy/container-archives.ts';
import { nodeCopyOutHandler } from './copy/download.ts';
import { copyInHandler, copyOutHandler } from './copy/forward.ts';
import { createStagingArea } from './copy/staging-area.ts';
import { nodeCopyInHandler } from './copy/upload.ts';
import { filesHandler, volumeFilesHandler } from './files.ts';
import { FILE_ACCESS_RULES } from './rules.ts';

/** Reads files from volumes, snapshots, releases and backups, and copies them into and out of services. */
export function filesFeature(
  { config, signal, docker, store, watched, guards: { fences, mounts }, cluster, engine }: Core,
  { turns }: OperationsFeature,
  { compose }: ReleasesFeature,
  { freeQuota }: TenantsFeature,
  { purger }: VolumesFeature,
  { catalog }: BackupsFeature,
): Feature {
  const { node, kv, deployRoot, logger } = cluster;
  const staging = createStagingArea(store.root, node);
  const archives = createContainerArchives(config.docker.socket);
  const withLock = createCopyLock({ engine, fences, turns, stopping: signal });
  const deps = { node, kv, deployRoot, logger, docker, compose, store, archives, staging };
  const nodeCopyIn = nodeCopyInHandler({ ...deps, mounts, withLock, freeQuota, purger });
  const nodeCopyOut = nodeCopyOutHandler(deps);
  return {
    rules: FILE_ACCESS_RULES,
    handlers: {
      Cluster: {
        Files: filesHandler({ ...cluster, backups: catalog }),
        CopyIn: copyInHandler(cluster, nodeCopyIn),
        CopyOut: copyOutHandler(cluster, nodeCopyOut),
      },
      Peer: {
        VolumeFiles: volumeFilesHandler({ ...deps, readPath: readVolumePath, view: watched.view.get }),
        NodeCopyIn: nodeCopyIn,
        NodeCopyOut: nodeCopyOut,
      },
    },
    tasks: { 'cleanup of interrupted copies': () => staging.removeLeftovers() },
  };
}
