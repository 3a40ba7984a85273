// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The state of a branch in the cluster before a push.
 */
export interface PushThere {
  /**
   * Hash of the last pushed commit. Empty if this is the first push.
   */
  'commit'?: (string);
  /**
   * True if the responding node has that commit, so the pack may omit it and its ancestors.
   */
  'known'?: (boolean);
  /**
   * Maximum size of a branch including its history, in bytes.
   */
  'most'?: (number | string | Long);
}

/**
 * The state of a branch in the cluster before a push.
 */
export interface PushThere__Output {
  /**
   * Hash of the last pushed commit. Empty if this is the first push.
   */
  'commit': (string);
  /**
   * True if the responding node has that commit, so the pack may omit it and its ancestors.
   */
  'known': (boolean);
  /**
   * Maximum size of a branch including its history, in bytes.
   */
  'most': (number);
}
