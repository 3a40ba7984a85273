// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The combined resource usage of a service's running containers on one node.
 */
export interface ServiceUse {
  /**
   * Name of the node.
   */
  'node'?: (string);
  /**
   * Name of the service in the compose file.
   */
  'service'?: (string);
  /**
   * CPU time used since the containers started, in milliseconds.
   */
  'cpuMs'?: (number | string | Long);
  /**
   * Memory usage in bytes, excluding the inactive file cache that the kernel can reclaim.
   */
  'memoryBytes'?: (number | string | Long);
  /**
   * Time of the measurement according to the node's clock, in Unix milliseconds.
   */
  'at'?: (number | string | Long);
}

/**
 * The combined resource usage of a service's running containers on one node.
 */
export interface ServiceUse__Output {
  /**
   * Name of the node.
   */
  'node': (string);
  /**
   * Name of the service in the compose file.
   */
  'service': (string);
  /**
   * CPU time used since the containers started, in milliseconds.
   */
  'cpuMs': (number);
  /**
   * Memory usage in bytes, excluding the inactive file cache that the kernel can reclaim.
   */
  'memoryBytes': (number);
  /**
   * Time of the measurement according to the node's clock, in Unix milliseconds.
   */
  'at': (number);
}
