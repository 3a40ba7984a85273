// Original file: proto/covey/v1/peer.proto


export interface LoadBackupRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * restic's ID of the backup.
   */
  'id'?: (string);
  /**
   * If true, the app's release is also restored, together with any missing secrets and
   * certificates.
   */
  'whole'?: (boolean);
  /**
   * Full names of the volumes to download.
   */
  'volumes'?: (string)[];
  /**
   * If true, the images that the app ran are also restored.
   */
  'images'?: (boolean);
}

export interface LoadBackupRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * restic's ID of the backup.
   */
  'id': (string);
  /**
   * If true, the app's release is also restored, together with any missing secrets and
   * certificates.
   */
  'whole': (boolean);
  /**
   * Full names of the volumes to download.
   */
  'volumes': (string)[];
  /**
   * If true, the images that the app ran are also restored.
   */
  'images': (boolean);
}
