// Original file: proto/covey/v1/peer.proto

import type { Long } from '@grpc/proto-loader';

export interface HelloReply {
  /**
   * Name of the node.
   */
  'name'?: (string);
  /**
   * Version of covey that the node runs.
   */
  'version'?: (string);
  /**
   * Current time according to the node's clock, in Unix milliseconds.
   */
  'timeMs'?: (number | string | Long);
  /**
   * The node's CPU architecture as Docker names it, such as `amd64`. Empty before version 0.3.0.
   */
  'architecture'?: (string);
}

export interface HelloReply__Output {
  /**
   * Name of the node.
   */
  'name': (string);
  /**
   * Version of covey that the node runs.
   */
  'version': (string);
  /**
   * Current time according to the node's clock, in Unix milliseconds.
   */
  'timeMs': (number);
  /**
   * The node's CPU architecture as Docker names it, such as `amd64`. Empty before version 0.3.0.
   */
  'architecture': (string);
}
