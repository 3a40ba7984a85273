// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

export interface BackupClusterReply {
  /**
   * restic's ID of the backup.
   */
  'id'?: (string);
  /**
   * Time of the backup, in Unix milliseconds.
   */
  'at'?: (number | string | Long);
  /**
   * Entries that could not be read and are missing from the backup.
   */
  'warnings'?: (string)[];
}

export interface BackupClusterReply__Output {
  /**
   * restic's ID of the backup.
   */
  'id': (string);
  /**
   * Time of the backup, in Unix milliseconds.
   */
  'at': (number);
  /**
   * Entries that could not be read and are missing from the backup.
   */
  'warnings': (string)[];
}
