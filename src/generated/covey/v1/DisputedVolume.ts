// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The data of one volume on the master that Consul's record names. The record cannot be accepted if
 * that node has neither the volume nor a snapshot of it.
 */
export interface DisputedVolume {
  /**
   * Full name of the volume.
   */
  'volume'?: (string);
  /**
   * True if the volume itself exists on the node.
   */
  'live'?: (boolean);
  /**
   * Name of the volume's newest snapshot on the node. Empty if there is none.
   */
  'newest'?: (string);
  /**
   * Creation time of the newest snapshot, in Unix milliseconds.
   */
  'newestAt'?: (number | string | Long);
}

/**
 * The data of one volume on the master that Consul's record names. The record cannot be accepted if
 * that node has neither the volume nor a snapshot of it.
 */
export interface DisputedVolume__Output {
  /**
   * Full name of the volume.
   */
  'volume': (string);
  /**
   * True if the volume itself exists on the node.
   */
  'live': (boolean);
  /**
   * Name of the volume's newest snapshot on the node. Empty if there is none.
   */
  'newest': (string);
  /**
   * Creation time of the newest snapshot, in Unix milliseconds.
   */
  'newestAt': (number);
}
