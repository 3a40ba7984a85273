import { STEP_IDLE_TIMEOUT_MS as idle, readStepResult } from '../../engine/operations/remote-steps.ts';
import type { PeerClient } from '../../rpc/peer-client.ts';
import { type BackupContents, loadedBackupSchema, savedBackupSchema } from './contents/contents.ts';

/** Uploads and downloads backups on a node. `node-handlers.ts` has the handlers for these calls. */
export function remoteBackups(client: PeerClient): BackupContents {
  return {
    save: async ({ snapshots, ...backup }, { signal, report }) => {
      const events = client.SaveBackup({ ...backup, snapshots: [...snapshots] }, { signal, idle });
      return savedBackupSchema.parse(await readStepResult(events, report));
    },
    load: async ({ volumes, ...backup }, { signal, report }) => {
      const events = client.LoadBackup({ ...backup, volumes: [...volumes] }, { signal, idle });
      return loadedBackupSchema.parse(await readStepResult(events, report));
    },
  };
}
