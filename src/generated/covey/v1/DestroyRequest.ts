// Original file: proto/covey/v1/cluster.proto


export interface DestroyRequest {
  /**
   * URL of the app's git repository, as in DeployRequest. Required.
   */
  'repo'?: (string);
  /**
   * Branch or tag of the app. Required.
   */
  'branch'?: (string);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait'?: (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly'?: (boolean);
  /**
   * Idempotency key, as in DeployRequest: requests with the same ID are executed only once.
   */
  'requestId'?: (string);
  /**
   * If true, the app is removed without contacting its master, which is permanently lost. The data
   * on the master and the replicas are not deleted. The request is rejected while the master is
   * alive.
   */
  'lost'?: (boolean);
}

export interface DestroyRequest__Output {
  /**
   * URL of the app's git repository, as in DeployRequest. Required.
   */
  'repo': (string);
  /**
   * Branch or tag of the app. Required.
   */
  'branch': (string);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait': (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly': (boolean);
  /**
   * Idempotency key, as in DeployRequest: requests with the same ID are executed only once.
   */
  'requestId': (string);
  /**
   * If true, the app is removed without contacting its master, which is permanently lost. The data
   * on the master and the replicas are not deleted. The request is rejected while the master is
   * alive.
   */
  'lost': (boolean);
}
