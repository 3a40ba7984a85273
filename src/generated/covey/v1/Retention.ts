// Original file: proto/covey/v1/cluster.proto


/**
 * The result of a dry run of a purge, for one volume on one node.
 */
export interface Retention {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Full name of the volume.
   */
  'volume'?: (string);
  /**
   * Node that stores the snapshots.
   */
  'node'?: (string);
  /**
   * The volume's retention pattern, such as "1h:1d:1w:4w:1y", or "off".
   */
  'pattern'?: (string);
  /**
   * Number of snapshots of the volume on the node, of all kinds.
   */
  'snapshots'?: (number);
  /**
   * Snapshots that a purge would remove now, oldest first.
   */
  'remove'?: (string)[];
  /**
   * Reason why purging is suspended regardless of the pattern, or why the node did not respond.
   * Empty otherwise.
   */
  'held'?: (string);
}

/**
 * The result of a dry run of a purge, for one volume on one node.
 */
export interface Retention__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Full name of the volume.
   */
  'volume': (string);
  /**
   * Node that stores the snapshots.
   */
  'node': (string);
  /**
   * The volume's retention pattern, such as "1h:1d:1w:4w:1y", or "off".
   */
  'pattern': (string);
  /**
   * Number of snapshots of the volume on the node, of all kinds.
   */
  'snapshots': (number);
  /**
   * Snapshots that a purge would remove now, oldest first.
   */
  'remove': (string)[];
  /**
   * Reason why purging is suspended regardless of the pattern, or why the node did not respond.
   * Empty otherwise.
   */
  'held': (string);
}
