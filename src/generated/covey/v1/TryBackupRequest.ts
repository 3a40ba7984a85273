// Original file: proto/covey/v1/peer.proto


export interface TryBackupRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * restic's ID of the backup.
   */
  'id'?: (string);
}

export interface TryBackupRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * restic's ID of the backup.
   */
  'id': (string);
}
