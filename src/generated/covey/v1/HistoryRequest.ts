// Original file: proto/covey/v1/cluster.proto


export interface HistoryRequest {
  /**
   * Name of the app. If empty, the operations of all apps are listed.
   */
  'app'?: (string);
  /**
   * Number of most recent operations to return, from 1 to 1000. 0 selects the default of 20.
   */
  'limit'?: (number);
}

export interface HistoryRequest__Output {
  /**
   * Name of the app. If empty, the operations of all apps are listed.
   */
  'app': (string);
  /**
   * Number of most recent operations to return, from 1 to 1000. 0 selects the default of 20.
   */
  'limit': (number);
}
