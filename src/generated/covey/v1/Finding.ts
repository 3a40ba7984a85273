// Original file: proto/covey/v1/cluster.proto


/**
 * What one check of a node found, on one line each.
 */
export interface Finding {
  /**
   * Node that was examined.
   */
  'node'?: (string);
  /**
   * Its name, for example "store space".
   */
  'check'?: (string);
  /**
   * "ok", "warning" or "error".
   */
  'state'?: (string);
  /**
   * What was seen.
   */
  'found'?: (string);
  /**
   * How to mend it, on that node; empty where all is ok.
   */
  'hint'?: (string);
  /**
   * The affected app. `NodeStatus.findings` has a separate entry for each app that a check reports.
   * Empty for the node itself, in DoctorReply, and if the node runs an older version.
   */
  'app'?: (string);
  /**
   * If `app` is set: the `reason` of the resulting Problem, for example "cron-job-failed".
   */
  'reason'?: (string);
  /**
   * If `app` is set: the affected part of the app, for example a cron job. May be empty.
   */
  'subject'?: (string);
}

/**
 * What one check of a node found, on one line each.
 */
export interface Finding__Output {
  /**
   * Node that was examined.
   */
  'node': (string);
  /**
   * Its name, for example "store space".
   */
  'check': (string);
  /**
   * "ok", "warning" or "error".
   */
  'state': (string);
  /**
   * What was seen.
   */
  'found': (string);
  /**
   * How to mend it, on that node; empty where all is ok.
   */
  'hint': (string);
  /**
   * The affected app. `NodeStatus.findings` has a separate entry for each app that a check reports.
   * Empty for the node itself, in DoctorReply, and if the node runs an older version.
   */
  'app': (string);
  /**
   * If `app` is set: the `reason` of the resulting Problem, for example "cron-job-failed".
   */
  'reason': (string);
  /**
   * If `app` is set: the affected part of the app, for example a cron job. May be empty.
   */
  'subject': (string);
}
