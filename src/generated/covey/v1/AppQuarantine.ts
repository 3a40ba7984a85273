// Original file: proto/covey/v1/cluster.proto


/**
 * A part of an app's configuration that a node has quarantined. See Quarantine.
 */
export interface AppQuarantine {
  /**
   * Name of the node.
   */
  'node'?: (string);
  /**
   * The rejected part: "record", "caddy" or "haproxy".
   */
  'part'?: (string);
  /**
   * Reason why the part was rejected.
   */
  'error'?: (string);
}

/**
 * A part of an app's configuration that a node has quarantined. See Quarantine.
 */
export interface AppQuarantine__Output {
  /**
   * Name of the node.
   */
  'node': (string);
  /**
   * The rejected part: "record", "caddy" or "haproxy".
   */
  'part': (string);
  /**
   * Reason why the part was rejected.
   */
  'error': (string);
}
