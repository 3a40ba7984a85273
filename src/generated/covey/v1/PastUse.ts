// Original file: proto/covey/v1/cluster.proto


/**
 * An app's resource usage history on one node. Each series contains the peak value of each
 * ten-minute interval. -1 means that there is no data for the interval.
 */
export interface PastUse {
  /**
   * Name of the node.
   */
  'node'?: (string);
  /**
   * CPU usage, as a percentage of one CPU.
   */
  'cpu'?: (number)[];
  /**
   * Memory usage, in megabytes.
   */
  'memoryMb'?: (number)[];
  /**
   * Largest replication lag of the app's volumes, in seconds.
   */
  'lagS'?: (number)[];
}

/**
 * An app's resource usage history on one node. Each series contains the peak value of each
 * ten-minute interval. -1 means that there is no data for the interval.
 */
export interface PastUse__Output {
  /**
   * Name of the node.
   */
  'node': (string);
  /**
   * CPU usage, as a percentage of one CPU.
   */
  'cpu': (number)[];
  /**
   * Memory usage, in megabytes.
   */
  'memoryMb': (number)[];
  /**
   * Largest replication lag of the app's volumes, in seconds.
   */
  'lagS': (number)[];
}
