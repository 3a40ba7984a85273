// Original file: proto/covey/v1/cluster.proto


export interface FilesRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Replicated volume of the app, by its name in the compose file or by its full name.
   */
  'volume'?: (string);
  /**
   * Name of a snapshot of the volume. If empty, the live volume is read.
   */
  'snapshot'?: (string);
  /**
   * Path relative to the root of the volume, with "/" as the separator. If empty, the root is
   * listed.
   */
  'path'?: (string);
  /**
   * If true, the directory of the running release is read instead of a volume. It contains the
   * files of the commit and the generated "covey.compose.yml". Not available to tenants.
   */
  'release'?: (boolean);
  /**
   * If true, a backup is read instead. The app does not have to exist. Not available to tenants.
   */
  'fromBackup'?: (boolean);
  /**
   * With `from_backup`, selects the newest backup from this time or earlier, in the format of
   * `RestoreRequest.at`. If empty, the newest backup is used.
   */
  'at'?: (string);
}

export interface FilesRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Replicated volume of the app, by its name in the compose file or by its full name.
   */
  'volume': (string);
  /**
   * Name of a snapshot of the volume. If empty, the live volume is read.
   */
  'snapshot': (string);
  /**
   * Path relative to the root of the volume, with "/" as the separator. If empty, the root is
   * listed.
   */
  'path': (string);
  /**
   * If true, the directory of the running release is read instead of a volume. It contains the
   * files of the commit and the generated "covey.compose.yml". Not available to tenants.
   */
  'release': (boolean);
  /**
   * If true, a backup is read instead. The app does not have to exist. Not available to tenants.
   */
  'fromBackup': (boolean);
  /**
   * With `from_backup`, selects the newest backup from this time or earlier, in the format of
   * `RestoreRequest.at`. If empty, the newest backup is used.
   */
  'at': (string);
}
