// Original file: proto/covey/v1/cluster.proto


/**
 * The result of one check on one node. Each text field is a single line.
 */
export interface Finding {
  /**
   * Node that was checked.
   */
  'node'?: (string);
  /**
   * Name of the check, for example "store space".
   */
  'check'?: (string);
  /**
   * Result of the check: "ok", "warning" or "error".
   */
  'state'?: (string);
  /**
   * Description of the result.
   */
  'found'?: (string);
  /**
   * The fix to apply on that node. Empty if the state is "ok".
   */
  'hint'?: (string);
  /**
   * The affected app. `NodeStatus.findings` has a separate entry for each app that a check reports.
   * Empty for the node itself, in DoctorReply, and if the node runs an older version.
   */
  'app'?: (string);
  /**
   * If `app` is set, the `reason` of the resulting Problem, for example "cron-job-failed".
   */
  'reason'?: (string);
  /**
   * If `app` is set, the affected part of the app, for example a cron job. May be empty.
   */
  'subject'?: (string);
}

/**
 * The result of one check on one node. Each text field is a single line.
 */
export interface Finding__Output {
  /**
   * Node that was checked.
   */
  'node': (string);
  /**
   * Name of the check, for example "store space".
   */
  'check': (string);
  /**
   * Result of the check: "ok", "warning" or "error".
   */
  'state': (string);
  /**
   * Description of the result.
   */
  'found': (string);
  /**
   * The fix to apply on that node. Empty if the state is "ok".
   */
  'hint': (string);
  /**
   * The affected app. `NodeStatus.findings` has a separate entry for each app that a check reports.
   * Empty for the node itself, in DoctorReply, and if the node runs an older version.
   */
  'app': (string);
  /**
   * If `app` is set, the `reason` of the resulting Problem, for example "cron-job-failed".
   */
  'reason': (string);
  /**
   * If `app` is set, the affected part of the app, for example a cron job. May be empty.
   */
  'subject': (string);
}
