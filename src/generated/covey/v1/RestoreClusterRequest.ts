// Original file: proto/covey/v1/cluster.proto


export interface RestoreClusterRequest {
  /**
   * Selects the newest backup from this time or earlier, in the format of `RestoreRequest.at`. If
   * empty, the newest backup is used.
   */
  'at'?: (string);
  /**
   * Selects the backup with this ID, normally from a `plan_only` response. If set, `at` must be
   * empty.
   */
  'id'?: (string);
  /**
   * If true, existing entries that differ from the backup are replaced.
   */
  'overwrite'?: (boolean);
  /**
   * If true, the response lists the entries to restore and nothing is changed.
   */
  'planOnly'?: (boolean);
}

export interface RestoreClusterRequest__Output {
  /**
   * Selects the newest backup from this time or earlier, in the format of `RestoreRequest.at`. If
   * empty, the newest backup is used.
   */
  'at': (string);
  /**
   * Selects the backup with this ID, normally from a `plan_only` response. If set, `at` must be
   * empty.
   */
  'id': (string);
  /**
   * If true, existing entries that differ from the backup are replaced.
   */
  'overwrite': (boolean);
  /**
   * If true, the response lists the entries to restore and nothing is changed.
   */
  'planOnly': (boolean);
}
