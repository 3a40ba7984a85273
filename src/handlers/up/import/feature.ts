import type { Core, Feature } from '../../feature.ts';
import { importDataHandler, receiveDataHandler } from './data-handlers.ts';
import { createImportedImageCleanup } from './image-cleanup.ts';
import { importImageHandler, receiveImageHandler } from './image-handlers.ts';
import { createImportLocks } from './import-locks.ts';
import { IMPORT_ACCESS_RULES } from './rules.ts';
import { importToolsHandler } from './tools-handler.ts';

/** Receives the images and the data that `covey import` copies from another Docker host. */
export function importFeature({ docker, store, watched, cluster, engine }: Core): Feature {
  const cleanup = createImportedImageCleanup({ engine: docker, view: watched.view.get });
  const receiveData = receiveDataHandler({ ...cluster, store, acquireImportLock: createImportLocks(engine) });
  return {
    rules: IMPORT_ACCESS_RULES,
    handlers: {
      Cluster: {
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
