// Original file: proto/covey/v1/peer.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The version of one node's gossip state that the stamp's sender has.
 */
export interface GossipStamp {
  /**
   * Name of the node.
   */
  'node'?: (string);
  /**
   * Identifies one run of the node's peer. It is the start time in Unix milliseconds, or a higher
   * number. 0 if the sender has no state of the node.
   */
  'incarnation'?: (number | string | Long);
  /**
   * The sender has all entries up to this version.
   */
  'version'?: (number | string | Long);
  /**
   * Tombstones up to this version have been garbage-collected.
   */
  'floor'?: (number | string | Long);
  /**
   * Time at which the node permanently left the cluster, in Unix milliseconds. 0 if it has not.
   */
  'goneAt'?: (number | string | Long);
}

/**
 * The version of one node's gossip state that the stamp's sender has.
 */
export interface GossipStamp__Output {
  /**
   * Name of the node.
   */
  'node': (string);
  /**
   * Identifies one run of the node's peer. It is the start time in Unix milliseconds, or a higher
   * number. 0 if the sender has no state of the node.
   */
  'incarnation': (number);
  /**
   * The sender has all entries up to this version.
   */
  'version': (number);
  /**
   * Tombstones up to this version have been garbage-collected.
   */
  'floor': (number);
  /**
   * Time at which the node permanently left the cluster, in Unix milliseconds. 0 if it has not.
   */
  'goneAt': (number);
}
