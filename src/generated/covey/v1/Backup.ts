// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A backup of an app.
 */
export interface Backup {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * restic's ID of the backup.
   */
  'id'?: (string);
  /**
   * Time of the data in the backup, in Unix milliseconds.
   */
  'at'?: (number | string | Long);
  /**
   * Node that uploaded the backup.
   */
  'node'?: (string);
  /**
   * Total size of the files in the backup, in bytes. 0 if unknown.
   */
  'bytes'?: (number | string | Long);
  /**
   * Full names of the volumes in the backup.
   */
  'volumes'?: (string)[];
}

/**
 * A backup of an app.
 */
export interface Backup__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * restic's ID of the backup.
   */
  'id': (string);
  /**
   * Time of the data in the backup, in Unix milliseconds.
   */
  'at': (number);
  /**
   * Node that uploaded the backup.
   */
  'node': (string);
  /**
   * Total size of the files in the backup, in bytes. 0 if unknown.
   */
  'bytes': (number);
  /**
   * Full names of the volumes in the backup.
   */
  'volumes': (string)[];
}
