// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The results of an app's last successful and last failed test restore.
 */
export interface BackupProof {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Time of the data in the last verified backup, in Unix milliseconds. 0 if no test restore has
   * succeeded.
   */
  'at'?: (number | string | Long);
  /**
   * Time of the last successful test restore, in Unix milliseconds.
   */
  'when'?: (number | string | Long);
  /**
   * Duration of the last successful test restore, from the start of the download until the copy
   * responded, in milliseconds.
   */
  'tookMs'?: (number | string | Long);
  /**
   * Node that ran the last successful test restore.
   */
  'node'?: (string);
  /**
   * Description of the checks that the copy passed, for display.
   */
  'found'?: (string);
  /**
   * Reason why the latest test restore failed. Empty if none has failed since the last success.
   */
  'error'?: (string);
  /**
   * Time of the last failed test restore, in Unix milliseconds.
   */
  'failed'?: (number | string | Long);
}

/**
 * The results of an app's last successful and last failed test restore.
 */
export interface BackupProof__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Time of the data in the last verified backup, in Unix milliseconds. 0 if no test restore has
   * succeeded.
   */
  'at': (number);
  /**
   * Time of the last successful test restore, in Unix milliseconds.
   */
  'when': (number);
  /**
   * Duration of the last successful test restore, from the start of the download until the copy
   * responded, in milliseconds.
   */
  'tookMs': (number);
  /**
   * Node that ran the last successful test restore.
   */
  'node': (string);
  /**
   * Description of the checks that the copy passed, for display.
   */
  'found': (string);
  /**
   * Reason why the latest test restore failed. Empty if none has failed since the last success.
   */
  'error': (string);
  /**
   * Time of the last failed test restore, in Unix milliseconds.
   */
  'failed': (number);
}
