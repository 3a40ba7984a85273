// Original file: proto/covey/v1/cluster.proto


export interface BackupsRequest {
  /**
   * Name of the app. If empty, the newest backup of each app is listed.
   */
  'app'?: (string);
  /**
   * Selects only backups from this time or earlier, in the format of `RestoreRequest.at`. If empty,
   * backups are not filtered by time.
   */
  'at'?: (string);
}

export interface BackupsRequest__Output {
  /**
   * Name of the app. If empty, the newest backup of each app is listed.
   */
  'app': (string);
  /**
   * Selects only backups from this time or earlier, in the format of `RestoreRequest.at`. If empty,
   * backups are not filtered by time.
   */
  'at': (string);
}
