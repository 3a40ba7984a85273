// Original file: proto/covey/v1/cluster.proto


export interface ProveBackupRequest {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * If true, the call waits for another test restore to finish instead of failing with ABORTED.
   */
  'wait'?: (boolean);
}

export interface ProveBackupRequest__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * If true, the call waits for another test restore to finish instead of failing with ABORTED.
   */
  'wait': (boolean);
}
