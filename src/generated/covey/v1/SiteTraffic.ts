// Original file: proto/covey/v1/cluster.proto


/**
 * A site's request statistics. Each series contains one value for each ten-minute interval, and
 * ends with the current interval. -1 means that there is no data for the interval.
 */
export interface SiteTraffic {
  /**
   * Host name of the site, without a port.
   */
  'host'?: (string);
  /**
   * Number of completed requests. On a busy node, it is estimated from a sample.
   */
  'requests'?: (number)[];
  /**
   * Number of responses with a status of 500 or higher.
   */
  'errors'?: (number)[];
  /**
   * 95th percentile of the time to complete a response, in milliseconds, excluding WebSockets and
   * server-sent events. If several nodes served the site, this is the value of the slowest one.
   */
  'slowMs'?: (number)[];
}

/**
 * A site's request statistics. Each series contains one value for each ten-minute interval, and
 * ends with the current interval. -1 means that there is no data for the interval.
 */
export interface SiteTraffic__Output {
  /**
   * Host name of the site, without a port.
   */
  'host': (string);
  /**
   * Number of completed requests. On a busy node, it is estimated from a sample.
   */
  'requests': (number)[];
  /**
   * Number of responses with a status of 500 or higher.
   */
  'errors': (number)[];
  /**
   * 95th percentile of the time to complete a response, in milliseconds, excluding WebSockets and
   * server-sent events. If several nodes served the site, this is the value of the slowest one.
   */
  'slowMs': (number)[];
}
