// Original file: proto/covey/v1/cluster.proto

import type { PastLoad as _covey_v1_PastLoad, PastLoad__Output as _covey_v1_PastLoad__Output } from '../../covey/v1/PastLoad.ts';
import type { Long } from '@grpc/proto-loader';

export interface LoadsReply {
  /**
   * The load history of each node, sorted by name.
   */
  'nodes'?: (_covey_v1_PastLoad)[];
  /**
   * Start of the last ten-minute interval in the series, in Unix milliseconds.
   */
  'since'?: (number | string | Long);
}

export interface LoadsReply__Output {
  /**
   * The load history of each node, sorted by name.
   */
  'nodes': (_covey_v1_PastLoad__Output)[];
  /**
   * Start of the last ten-minute interval in the series, in Unix milliseconds.
   */
  'since': (number);
}
