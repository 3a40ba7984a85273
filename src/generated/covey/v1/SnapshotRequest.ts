// Original file: proto/covey/v1/cluster.proto


export interface SnapshotRequest {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * Replicated volumes to snapshot, by short or full name. If empty, all are snapshotted.
   */
  'volumes'?: (string)[];
  /**
   * If true, the app is stopped while the snapshots are created.
   */
  'stop'?: (boolean);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait'?: (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly'?: (boolean);
}

export interface SnapshotRequest__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * Replicated volumes to snapshot, by short or full name. If empty, all are snapshotted.
   */
  'volumes': (string)[];
  /**
   * If true, the app is stopped while the snapshots are created.
   */
  'stop': (boolean);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait': (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly': (boolean);
}
