// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The estimated cost of a move.
 */
export interface Expected {
  /**
   * Bytes of volume data to transfer to the new master, mostly while the app is still running. -1
   * if unknown.
   */
  'bytes'?: (number | string | Long);
  /**
   * Time for which requests will be held, in milliseconds, based on the last measurement. -1 if
   * unknown.
   */
  'holdMs'?: (number | string | Long);
}

/**
 * The estimated cost of a move.
 */
export interface Expected__Output {
  /**
   * Bytes of volume data to transfer to the new master, mostly while the app is still running. -1
   * if unknown.
   */
  'bytes': (number);
  /**
   * Time for which requests will be held, in milliseconds, based on the last measurement. -1 if
   * unknown.
   */
  'holdMs': (number);
}
