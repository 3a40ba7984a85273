// Original file: proto/covey/v1/cluster.proto


/**
 * The result of a push.
 */
export interface PushEnd {
  /**
   * Name of the app that a deploy of this branch creates or updates.
   */
  'app'?: (string);
  /**
   * The nodes that have the commit.
   */
  'nodes'?: (string)[];
  /**
   * Nodes that should store the commit but have not received it yet. They fetch it automatically.
   */
  'lacking'?: (string)[];
}

/**
 * The result of a push.
 */
export interface PushEnd__Output {
  /**
   * Name of the app that a deploy of this branch creates or updates.
   */
  'app': (string);
  /**
   * The nodes that have the commit.
   */
  'nodes': (string)[];
  /**
   * Nodes that should store the commit but have not received it yet. They fetch it automatically.
   */
  'lacking': (string)[];
}
