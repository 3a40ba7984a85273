// Original file: proto/covey/v1/cluster.proto


export interface BackupRequest {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait'?: (boolean);
}

export interface BackupRequest__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait': (boolean);
}
