// Original file: proto/covey/v1/cluster.proto


/**
 * An app's master or slave.
 */
export interface AppNode {
  /**
   * Name of the node.
   */
  'name'?: (string);
  /**
   * The node's role for the app: "master" or "slave".
   */
  'role'?: (string);
  /**
   * True if the node's peer is reachable.
   */
  'reachable'?: (boolean);
}

/**
 * An app's master or slave.
 */
export interface AppNode__Output {
  /**
   * Name of the node.
   */
  'name': (string);
  /**
   * The node's role for the app: "master" or "slave".
   */
  'role': (string);
  /**
   * True if the node's peer is reachable.
   */
  'reachable': (boolean);
}
