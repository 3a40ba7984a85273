// Original file: proto/covey/v1/cluster.proto


export interface WatchRequest {
  /**
   * Selects only the events of this app. If empty, events are not filtered by app.
   */
  'app'?: (string);
  /**
   * Selects only the events of this node. The node of an operation is its coordinator. If empty,
   * events are not filtered by node.
   */
  'node'?: (string);
  /**
   * Selects only these kinds of events, by full name, such as "container.died", or by prefix, such
   * as "container". If empty, all kinds are sent.
   */
  'kinds'?: (string)[];
}

export interface WatchRequest__Output {
  /**
   * Selects only the events of this app. If empty, events are not filtered by app.
   */
  'app': (string);
  /**
   * Selects only the events of this node. The node of an operation is its coordinator. If empty,
   * events are not filtered by node.
   */
  'node': (string);
  /**
   * Selects only these kinds of events, by full name, such as "container.died", or by prefix, such
   * as "container". If empty, all kinds are sent.
   */
  'kinds': (string)[];
}
