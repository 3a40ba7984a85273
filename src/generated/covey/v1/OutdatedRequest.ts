// Original file: proto/covey/v1/cluster.proto


export interface OutdatedRequest {
  /**
   * Name of the app. If empty, all apps are checked.
   */
  'app'?: (string);
}

export interface OutdatedRequest__Output {
  /**
   * Name of the app. If empty, all apps are checked.
   */
  'app': (string);
}
