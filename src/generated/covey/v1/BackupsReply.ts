// Original file: proto/covey/v1/cluster.proto

import type { Backup as _covey_v1_Backup, Backup__Output as _covey_v1_Backup__Output } from '../../covey/v1/Backup.ts';
import type { BackupProof as _covey_v1_BackupProof, BackupProof__Output as _covey_v1_BackupProof__Output } from '../../covey/v1/BackupProof.ts';

export interface BackupsReply {
  /**
   * The backups of one app, oldest first, or the newest backup of each app, sorted by app name.
   */
  'backups'?: (_covey_v1_Backup)[];
  /**
   * The results of test restores, sorted by app name.
   */
  'proofs'?: (_covey_v1_BackupProof)[];
}

export interface BackupsReply__Output {
  /**
   * The backups of one app, oldest first, or the newest backup of each app, sorted by app name.
   */
  'backups': (_covey_v1_Backup__Output)[];
  /**
   * The results of test restores, sorted by app name.
   */
  'proofs': (_covey_v1_BackupProof__Output)[];
}
