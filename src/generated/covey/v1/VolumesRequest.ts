// Original file: proto/covey/v1/cluster.proto


export interface VolumesRequest {
  /**
   * Name of the app. If empty, the volumes of all apps are listed.
   */
  'app'?: (string);
  /**
   * If true, the nodes are also queried for the snapshots that a purge would remove now.
   */
  'retention'?: (boolean);
}

export interface VolumesRequest__Output {
  /**
   * Name of the app. If empty, the volumes of all apps are listed.
   */
  'app': (string);
  /**
   * If true, the nodes are also queried for the snapshots that a purge would remove now.
   */
  'retention': (boolean);
}
