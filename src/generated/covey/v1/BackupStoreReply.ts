// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

export interface BackupStoreReply {
  /**
   * URL of the backup store in restic's format, without a password. Empty if no store is
   * configured.
   */
  'url'?: (string);
  /**
   * Interval between backups of an app, such as "1d". "off" means that backups run only on request.
   */
  'every'?: (string);
  /**
   * Retention pattern for backups, in the same format as for snapshots, such as "1d:1w:4w:1y".
   */
  'keep'?: (string);
  /**
   * Upload limit for each node, in KiB per second. 0 means unlimited.
   */
  'limit'?: (number | string | Long);
  /**
   * Time of the last change to these settings, in Unix milliseconds.
   */
  'changed'?: (number | string | Long);
  /**
   * Name of the user who last changed these settings.
   */
  'by'?: (string);
  /**
   * Hours during which scheduled backups may start, such as "22:00-06:00 Europe/Berlin". Empty if
   * they may start at any time.
   */
  'between'?: (string);
  /**
   * Interval between test restores of an app's newest backup, such as "7d". "off" means that they
   * run only on request.
   */
  'prove'?: (string);
  /**
   * Set only by SetBackupStore, if it accepted the store although the test write failed.
   */
  'warnings'?: (string)[];
}

export interface BackupStoreReply__Output {
  /**
   * URL of the backup store in restic's format, without a password. Empty if no store is
   * configured.
   */
  'url': (string);
  /**
   * Interval between backups of an app, such as "1d". "off" means that backups run only on request.
   */
  'every': (string);
  /**
   * Retention pattern for backups, in the same format as for snapshots, such as "1d:1w:4w:1y".
   */
  'keep': (string);
  /**
   * Upload limit for each node, in KiB per second. 0 means unlimited.
   */
  'limit': (number);
  /**
   * Time of the last change to these settings, in Unix milliseconds.
   */
  'changed': (number);
  /**
   * Name of the user who last changed these settings.
   */
  'by': (string);
  /**
   * Hours during which scheduled backups may start, such as "22:00-06:00 Europe/Berlin". Empty if
   * they may start at any time.
   */
  'between': (string);
  /**
   * Interval between test restores of an app's newest backup, such as "7d". "off" means that they
   * run only on request.
   */
  'prove': (string);
  /**
   * Set only by SetBackupStore, if it accepted the store although the test write failed.
   */
  'warnings': (string)[];
}
