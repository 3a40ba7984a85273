// Original file: proto/covey/v1/cluster.proto


/**
 * A node's load history. Each series contains the peak value of each ten-minute interval, and ends
 * with the current interval. -1 means that there is no data for the interval.
 */
export interface PastLoad {
  /**
   * Name of the node.
   */
  'name'?: (string);
  /**
   * One-minute load average, as a percentage of the number of CPUs.
   */
  'cpu'?: (number)[];
  /**
   * Memory usage, in percent.
   */
  'memory'?: (number)[];
  /**
   * Usage of the volume store, in percent.
   */
  'store'?: (number)[];
  /**
   * Network throughput, in kilobytes (1000 bytes) per second.
   */
  'networkKb'?: (number)[];
}

/**
 * A node's load history. Each series contains the peak value of each ten-minute interval, and ends
 * with the current interval. -1 means that there is no data for the interval.
 */
export interface PastLoad__Output {
  /**
   * Name of the node.
   */
  'name': (string);
  /**
   * One-minute load average, as a percentage of the number of CPUs.
   */
  'cpu': (number)[];
  /**
   * Memory usage, in percent.
   */
  'memory': (number)[];
  /**
   * Usage of the volume store, in percent.
   */
  'store': (number)[];
  /**
   * Network throughput, in kilobytes (1000 bytes) per second.
   */
  'networkKb': (number)[];
}
