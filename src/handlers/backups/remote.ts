import { STEP_IDLE_TIMEOUT_MS as idle, readStepResult } from '../../engine/operations/remote-steps.ts';
import type { PeerClient } from '../../rpc/peer-client.ts';
import { type BackupContents, loadedBackupSchema, savedBackupSchema } from './contents/contents.ts';
import {
  VERIFICATION_PHASES,
  type VerificationPhase,
  type VerifyBackupCopy,
  verificationResultSchema,
} from './verification/verification-state.ts';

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

/** Verifies a backup with a test restore on a node. */
export function remoteTestRestore(client: PeerClient): VerifyBackupCopy {
  return async (backup, { signal, report }) => {
    let result = '';
    for await (const event of client.TryBackup(backup, { signal, idle })) {
      if (isPhase(event.part)) report(event.part, event.detail);
      else result = event.result || result;
    }
    return verificationResultSchema.parse(JSON.parse(result));
  };
}

const isPhase = (text: string): text is VerificationPhase => Object.hasOwn(VERIFICATION_PHASES, text);
