// Original file: proto/covey/v1/cluster.proto


export interface StepsRequest {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * Request ID of the operation, from `PastOperation.id` or `LockHolder.request_id`. Required.
   */
  'id'?: (string);
}

export interface StepsRequest__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * Request ID of the operation, from `PastOperation.id` or `LockHolder.request_id`. Required.
   */
  'id': (string);
}
