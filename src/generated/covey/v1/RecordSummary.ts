// Original file: proto/covey/v1/cluster.proto


/**
 * The fields that distinguish two records of the same app.
 */
export interface RecordSummary {
  /**
   * Node that runs the app.
   */
  'master'?: (string);
  /**
   * Node that stores the app's replicas. Empty if there is none.
   */
  'slave'?: (string);
  /**
   * Hash of the deployed git commit. Empty if the record contains none.
   */
  'commit'?: (string);
  /**
   * Time of the deploy in UTC, formatted as in `App.deploy_date`.
   */
  'deployDate'?: (string);
}

/**
 * The fields that distinguish two records of the same app.
 */
export interface RecordSummary__Output {
  /**
   * Node that runs the app.
   */
  'master': (string);
  /**
   * Node that stores the app's replicas. Empty if there is none.
   */
  'slave': (string);
  /**
   * Hash of the deployed git commit. Empty if the record contains none.
   */
  'commit': (string);
  /**
   * Time of the deploy in UTC, formatted as in `App.deploy_date`.
   */
  'deployDate': (string);
}
