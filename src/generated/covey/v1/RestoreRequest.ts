// Original file: proto/covey/v1/cluster.proto


export interface RestoreRequest {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * Replicated volumes to restore, by short or full name. If empty, all are restored.
   */
  'volumes'?: (string)[];
  /**
   * Selects each volume's newest snapshot from this time or earlier. The value is a timestamp such
   * as "2026-03-01T10:00:00Z", or an age such as "2h". A timestamp without an offset is in UTC. If
   * empty, the newest snapshot is used.
   */
  'at'?: (string);
  /**
   * Names of the snapshots to restore, one per volume. If set, `volumes` and `at` must be empty.
   */
  'snapshots'?: (string)[];
  /**
   * Full name of another volume to restore into. The request must select exactly one volume, and
   * the app keeps running unchanged. If empty, the app's own volumes are restored.
   */
  'to'?: (string);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait'?: (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly'?: (boolean);
  /**
   * If true, the data comes from the newest backup from `at` or earlier, instead of from the
   * master's snapshots. `snapshots` may then contain the names that a plan returned. An app that no
   * longer exists is recreated with its record and secrets.
   */
  'fromBackup'?: (boolean);
  /**
   * Node on which to recreate an app that no longer exists. If empty, its former master is used.
   */
  'master'?: (string);
}

export interface RestoreRequest__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * Replicated volumes to restore, by short or full name. If empty, all are restored.
   */
  'volumes': (string)[];
  /**
   * Selects each volume's newest snapshot from this time or earlier. The value is a timestamp such
   * as "2026-03-01T10:00:00Z", or an age such as "2h". A timestamp without an offset is in UTC. If
   * empty, the newest snapshot is used.
   */
  'at': (string);
  /**
   * Names of the snapshots to restore, one per volume. If set, `volumes` and `at` must be empty.
   */
  'snapshots': (string)[];
  /**
   * Full name of another volume to restore into. The request must select exactly one volume, and
   * the app keeps running unchanged. If empty, the app's own volumes are restored.
   */
  'to': (string);
  /**
   * If true, the call waits for the app's lock instead of failing with ABORTED.
   */
  'wait': (boolean);
  /**
   * If true, the stream finishes with the plan and nothing is changed.
   */
  'planOnly': (boolean);
  /**
   * If true, the data comes from the newest backup from `at` or earlier, instead of from the
   * master's snapshots. `snapshots` may then contain the names that a plan returned. An app that no
   * longer exists is recreated with its record and secrets.
   */
  'fromBackup': (boolean);
  /**
   * Node on which to recreate an app that no longer exists. If empty, its former master is used.
   */
  'master': (string);
}
