import type { RpcHandlers } from '../../rpc/handler.ts';
import type { Core, Feature } from '../feature.ts';
import type { OperationsFeature } from '../operations/index.ts';
import type { ReleasesFeature } from '../releases/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import type { SitesFeature } from '../sites/index.ts';
import { describeHandler, revealHandler } from './describe-handlers.ts';
import { importDataHandler, importToolsHandler, receiveDataHandler } from './import/data-handlers.ts';
import { createImportedImageCleanup } from './import/image-cleanup.ts';
import { importImageHandler, receiveImageHandler } from './import/image-handlers.ts';
import { createImportLocks } from './import/import-locks.ts';
import { UP_ACCESS_RULES } from './rules.ts';
import { settingsHandler } from './settings-handler.ts';
import { upHandler } from './up-handler.ts';

export interface UpFeature extends Feature {
  handlers: NonNullable<Feature['handlers']> & { Cluster: Pick<RpcHandlers['Cluster'], 'Up'> };
}

/**
 * `covey up`: the settings of apps, and the choice of their nodes. Also receives the images and the
 * data that `covey app import` copies from another Docker host.
 */
export function upFeature(
  { docker, store, watched, cluster, engine }: Core,
  { withProgressLog }: OperationsFeature,
  { vault, variables }: SecretsFeature,
  { git }: ReleasesFeature,
  { resolveHosts, checkNewHosts }: SitesFeature,
): UpFeature {
  const cleanup = createImportedImageCleanup({ engine: docker, view: watched.view.get });
  const receiveData = receiveDataHandler({ ...cluster, store, acquireImportLock: createImportLocks(engine) });
  return {
    rules: UP_ACCESS_RULES,
    handlers: {
      Cluster: {
        Up: withProgressLog(upHandler({ ...engine, vault, variables, git, checkNewHosts })),
        Settings: settingsHandler({ ...engine, variables, resolveHosts }),
        Describe: describeHandler({ ...engine, variables, vault }),
        Reveal: revealHandler({ ...engine, variables, vault }),
        ImportImage: importImageHandler(cluster),
        ImportData: importDataHandler(cluster, receiveData),
        ImportTools: importToolsHandler,
      },
      Peer: {
        ReceiveImage: receiveImageHandler({ ...cluster, engine: docker, onNeeded: cleanup.retain }),
        ReceiveData: receiveData,
      },
    },
    tasks: { 'cleanup of imported images': cleanup.run },
  };
}
