// Original file: proto/covey/v1/cluster.proto


export interface CloneRequest {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * Replicated volume to copy, by short or full name. Required.
   */
  'volume'?: (string);
  /**
   * Full name of the copy. Required.
   */
  'to'?: (string);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait'?: (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly'?: (boolean);
}

export interface CloneRequest__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * Replicated volume to copy, by short or full name. Required.
   */
  'volume': (string);
  /**
   * Full name of the copy. Required.
   */
  'to': (string);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait': (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly': (boolean);
}
