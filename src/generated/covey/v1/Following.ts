// Original file: proto/covey/v1/cluster.proto


/**
 * The settings and state of an app's automatic deploys.
 */
export interface Following {
  /**
   * User as whom automatic deploys run.
   */
  'by'?: (string);
  /**
   * Hours during which automatic deploys are blocked, with their time zone. Empty if there are
   * none.
   */
  'notBetween'?: (string);
  /**
   * The branch's newest commit, if it is not deployed. Empty if it is deployed or unknown.
   */
  'commit'?: (string);
  /**
   * Reason why the newest commit is not deployed. Empty if nothing blocks it.
   */
  'why'?: (string);
  /**
   * True if the deploy of the newest commit failed, or the repository cannot be read.
   */
  'failed'?: (boolean);
  /**
   * Lifetime of merge request previews, such as "7d". Empty if they are off.
   */
  'trials'?: (string);
  /**
   * Reason why the git server rejected the last commit status. Empty if it was accepted or none was
   * sent.
   */
  'reportError'?: (string);
}

/**
 * The settings and state of an app's automatic deploys.
 */
export interface Following__Output {
  /**
   * User as whom automatic deploys run.
   */
  'by': (string);
  /**
   * Hours during which automatic deploys are blocked, with their time zone. Empty if there are
   * none.
   */
  'notBetween': (string);
  /**
   * The branch's newest commit, if it is not deployed. Empty if it is deployed or unknown.
   */
  'commit': (string);
  /**
   * Reason why the newest commit is not deployed. Empty if nothing blocks it.
   */
  'why': (string);
  /**
   * True if the deploy of the newest commit failed, or the repository cannot be read.
   */
  'failed': (boolean);
  /**
   * Lifetime of merge request previews, such as "7d". Empty if they are off.
   */
  'trials': (string);
  /**
   * Reason why the git server rejected the last commit status. Empty if it was accepted or none was
   * sent.
   */
  'reportError': (string);
}
