// Original file: proto/covey/v1/cluster.proto


export interface SnapshotsRequest {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * Node whose snapshots are listed. If empty, all nodes that have not left the cluster are
   * queried.
   */
  'node'?: (string);
}

export interface SnapshotsRequest__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * Node whose snapshots are listed. If empty, all nodes that have not left the cluster are
   * queried.
   */
  'node': (string);
}
