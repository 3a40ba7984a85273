// Original file: proto/covey/v1/cluster.proto

import type { ClusterPart as _covey_v1_ClusterPart, ClusterPart__Output as _covey_v1_ClusterPart__Output } from '../../covey/v1/ClusterPart.ts';
import type { Long } from '@grpc/proto-loader';

export interface RestoreClusterReply {
  /**
   * restic's ID of the backup.
   */
  'id'?: (string);
  /**
   * Time of the backup, in Unix milliseconds.
   */
  'at'?: (number | string | Long);
  /**
   * Node that uploaded the backup.
   */
  'node'?: (string);
  /**
   * Entries of the backup that are missing from the cluster or differ from it.
   */
  'parts'?: (_covey_v1_ClusterPart)[];
  /**
   * One line for each entry that was not restored, with the reason.
   */
  'warnings'?: (string)[];
}

export interface RestoreClusterReply__Output {
  /**
   * restic's ID of the backup.
   */
  'id': (string);
  /**
   * Time of the backup, in Unix milliseconds.
   */
  'at': (number);
  /**
   * Node that uploaded the backup.
   */
  'node': (string);
  /**
   * Entries of the backup that are missing from the cluster or differ from it.
   */
  'parts': (_covey_v1_ClusterPart__Output)[];
  /**
   * One line for each entry that was not restored, with the reason.
   */
  'warnings': (string)[];
}
