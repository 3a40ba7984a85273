// Original file: proto/covey/v1/cluster.proto


/**
 * A release that an app's slave has not been able to fetch from the master. The slave keeps
 * retrying.
 */
export interface LackingRelease {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Reason why the last attempt failed.
   */
  'error'?: (string);
}

/**
 * A release that an app's slave has not been able to fetch from the master. The slave keeps
 * retrying.
 */
export interface LackingRelease__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Reason why the last attempt failed.
   */
  'error': (string);
}
