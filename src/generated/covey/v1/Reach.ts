// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * Whether one node can reach the peer of another node.
 */
export interface Reach {
  /**
   * Name of the other node.
   */
  'node'?: (string);
  /**
   * True if the other node's peer responds.
   */
  'reached'?: (boolean);
  /**
   * Time at which `reached` last changed, in Unix milliseconds.
   */
  'since'?: (number | string | Long);
}

/**
 * Whether one node can reach the peer of another node.
 */
export interface Reach__Output {
  /**
   * Name of the other node.
   */
  'node': (string);
  /**
   * True if the other node's peer responds.
   */
  'reached': (boolean);
  /**
   * Time at which `reached` last changed, in Unix milliseconds.
   */
  'since': (number);
}
