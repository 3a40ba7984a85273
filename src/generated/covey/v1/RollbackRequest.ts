// Original file: proto/covey/v1/cluster.proto


export interface RollbackRequest {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * Deploy ID of the release to roll back to, or a prefix of that ID. If empty, the previous
   * release is used.
   */
  'to'?: (string);
  /**
   * If true, only the commit and the images are rolled back, and the data is unchanged.
   */
  'codeOnly'?: (boolean);
  /**
   * If true, only the volumes are rolled back, and the release is unchanged.
   */
  'dataOnly'?: (boolean);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait'?: (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly'?: (boolean);
  /**
   * Expected deploy ID of the current release, normally from `Plan.from`. The request is rejected
   * if another release is running. If empty, the current release is not checked.
   */
  'from'?: (string);
  /**
   * Idempotency key, as in DeployRequest, which becomes the `deploy_id`. Without it, a retried
   * rollback would undo the first one. It is ignored with `data_only`, which creates no release.
   */
  'requestId'?: (string);
}

export interface RollbackRequest__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * Deploy ID of the release to roll back to, or a prefix of that ID. If empty, the previous
   * release is used.
   */
  'to': (string);
  /**
   * If true, only the commit and the images are rolled back, and the data is unchanged.
   */
  'codeOnly': (boolean);
  /**
   * If true, only the volumes are rolled back, and the release is unchanged.
   */
  'dataOnly': (boolean);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait': (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly': (boolean);
  /**
   * Expected deploy ID of the current release, normally from `Plan.from`. The request is rejected
   * if another release is running. If empty, the current release is not checked.
   */
  'from': (string);
  /**
   * Idempotency key, as in DeployRequest, which becomes the `deploy_id`. Without it, a retried
   * rollback would undo the first one. It is ignored with `data_only`, which creates no release.
   */
  'requestId': (string);
}
