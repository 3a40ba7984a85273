// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A node's load and capacity, measured every ten seconds.
 */
export interface NodeLoad {
  /**
   * One-minute load average.
   */
  'load'?: (number | string);
  /**
   * Number of CPUs.
   */
  'cpus'?: (number);
  /**
   * Total memory, in bytes.
   */
  'memoryBytes'?: (number | string | Long);
  /**
   * Available memory, in bytes.
   */
  'memoryAvailableBytes'?: (number | string | Long);
  /**
   * Size of the volume store, in bytes.
   */
  'storeBytes'?: (number | string | Long);
  /**
   * Free space in the volume store, in bytes.
   */
  'storeFreeBytes'?: (number | string | Long);
  /**
   * Network throughput in bytes per second, sent and received together, averaged over ten seconds.
   */
  'networkBytes'?: (number | string | Long);
}

/**
 * A node's load and capacity, measured every ten seconds.
 */
export interface NodeLoad__Output {
  /**
   * One-minute load average.
   */
  'load': (number);
  /**
   * Number of CPUs.
   */
  'cpus': (number);
  /**
   * Total memory, in bytes.
   */
  'memoryBytes': (number);
  /**
   * Available memory, in bytes.
   */
  'memoryAvailableBytes': (number);
  /**
   * Size of the volume store, in bytes.
   */
  'storeBytes': (number);
  /**
   * Free space in the volume store, in bytes.
   */
  'storeFreeBytes': (number);
  /**
   * Network throughput in bytes per second, sent and received together, averaged over ten seconds.
   */
  'networkBytes': (number);
}
