// Original file: proto/covey/v1/cluster.proto


/**
 * The branch that Cluster.Push uploads.
 */
export interface PushStart {
  /**
   * Repository URL in the form "covey:NAME". NAME consists of a to z, 0 to 9, ".", "_" and "-".
   * Required.
   */
  'repo'?: (string);
  /**
   * Name of the branch. Required.
   */
  'branch'?: (string);
  /**
   * Full hash of the branch's newest commit. Required.
   */
  'commit'?: (string);
  /**
   * Node that will run the app. Defaults to its current master. Required if the app does not exist
   * yet.
   */
  'master'?: (string);
  /**
   * Node that will store the app's replicas.
   */
  'slave'?: (string);
  /**
   * If true, the push may replace the stored branch even if it is not a fast-forward.
   */
  'force'?: (boolean);
}

/**
 * The branch that Cluster.Push uploads.
 */
export interface PushStart__Output {
  /**
   * Repository URL in the form "covey:NAME". NAME consists of a to z, 0 to 9, ".", "_" and "-".
   * Required.
   */
  'repo': (string);
  /**
   * Name of the branch. Required.
   */
  'branch': (string);
  /**
   * Full hash of the branch's newest commit. Required.
   */
  'commit': (string);
  /**
   * Node that will run the app. Defaults to its current master. Required if the app does not exist
   * yet.
   */
  'master': (string);
  /**
   * Node that will store the app's replicas.
   */
  'slave': (string);
  /**
   * If true, the push may replace the stored branch even if it is not a fast-forward.
   */
  'force': (boolean);
}
