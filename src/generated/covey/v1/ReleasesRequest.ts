// Original file: proto/covey/v1/cluster.proto


export interface ReleasesRequest {
  /**
   * Name of the app. If empty, the releases of all apps are listed, including those of some
   * destroyed apps, and the availability of their snapshots and images is not checked.
   */
  'app'?: (string);
}

export interface ReleasesRequest__Output {
  /**
   * Name of the app. If empty, the releases of all apps are listed, including those of some
   * destroyed apps, and the availability of their snapshots and images is not checked.
   */
  'app': (string);
}
