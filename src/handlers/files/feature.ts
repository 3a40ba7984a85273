import { readVolumePath } from '../../volumes/read-path.ts';
import type { BackupsFeature } from '../backups/feature.ts';
import type { Core, Feature } from '../feature.ts';
import type { ReleasesFeature } from '../releases/feature.ts';
import { filesHandler, volumeFilesHandler } from './files.ts';
import { FILE_ACCESS_RULES } from './rules.ts';

/** `covey files`: reads files from volumes, snapshots, release directories and backups. */
export function filesFeature(
  { store, watched, cluster }: Core,
  { catalog }: BackupsFeature,
  { compose }: ReleasesFeature,
): Feature {
  return {
    rules: FILE_ACCESS_RULES,
    handlers: {
      Cluster: { Files: filesHandler({ ...cluster, backups: catalog }) },
      Peer: {
        VolumeFiles: volumeFilesHandler({
          store,
          readPath: readVolumePath,
          view: watched.view.get,
          deployRoot: cluster.deployRoot,
          compose,
        }),
      },
    },
  };
}
