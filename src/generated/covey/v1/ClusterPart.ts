// Original file: proto/covey/v1/cluster.proto


/**
 * An entry in a backup of Consul data.
 */
export interface ClusterPart {
  /**
   * Type of the entry: "user", "login" (an account binding), "token", "secret", "follow" (automatic
   * deploy settings), "maintenance", "swarm", "name" (the owner of a destroyed app), "backups" (the
   * backup schedule) or "app".
   */
  'kind'?: (string);
  /**
   * Name of the user, app or other object. For a secret, it contains the names of both the app and
   * the secret.
   */
  'name'?: (string);
  /**
   * True if the entry exists in the cluster with a different value. It is then restored only with
   * `overwrite`.
   */
  'differs'?: (boolean);
  /**
   * Additional information for display, such as a user's role.
   */
  'about'?: (string);
}

/**
 * An entry in a backup of Consul data.
 */
export interface ClusterPart__Output {
  /**
   * Type of the entry: "user", "login" (an account binding), "token", "secret", "follow" (automatic
   * deploy settings), "maintenance", "swarm", "name" (the owner of a destroyed app), "backups" (the
   * backup schedule) or "app".
   */
  'kind': (string);
  /**
   * Name of the user, app or other object. For a secret, it contains the names of both the app and
   * the secret.
   */
  'name': (string);
  /**
   * True if the entry exists in the cluster with a different value. It is then restored only with
   * `overwrite`.
   */
  'differs': (boolean);
  /**
   * Additional information for display, such as a user's role.
   */
  'about': (string);
}
