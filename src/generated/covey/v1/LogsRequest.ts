// Original file: proto/covey/v1/cluster.proto


export interface LogsRequest {
  /**
   * Name of the app. Required.
   */
  'app'?: (string);
  /**
   * Selects only the containers of this compose service. If empty, all services are included.
   */
  'service'?: (string);
  /**
   * Selects only the container with this name. If empty, all containers are included.
   */
  'container'?: (string);
  /**
   * Number of most recent lines to return for each container, up to 10000. Defaults to 100, or to
   * 10000 if `since` is set.
   */
  'tail'?: (number);
  /**
   * Selects only the lines written since this time. The value is a timestamp such as
   * "2026-03-01T10:00:00Z", or an age such as "2h". A timestamp without an offset is in UTC. If
   * empty, lines are not filtered by time.
   */
  'since'?: (string);
  /**
   * If true, new lines are streamed until the caller cancels.
   */
  'follow'?: (boolean);
  /**
   * Node to read the logs from, which must run services of the app. With `follow`, the stream stays
   * on this node for as long as it runs any of them. Defaults to the master.
   */
  'node'?: (string);
  '_tail'?: "tail";
}

export interface LogsRequest__Output {
  /**
   * Name of the app. Required.
   */
  'app': (string);
  /**
   * Selects only the containers of this compose service. If empty, all services are included.
   */
  'service': (string);
  /**
   * Selects only the container with this name. If empty, all containers are included.
   */
  'container': (string);
  /**
   * Number of most recent lines to return for each container, up to 10000. Defaults to 100, or to
   * 10000 if `since` is set.
   */
  'tail'?: (number);
  /**
   * Selects only the lines written since this time. The value is a timestamp such as
   * "2026-03-01T10:00:00Z", or an age such as "2h". A timestamp without an offset is in UTC. If
   * empty, lines are not filtered by time.
   */
  'since': (string);
  /**
   * If true, new lines are streamed until the caller cancels.
   */
  'follow': (boolean);
  /**
   * Node to read the logs from, which must run services of the app. With `follow`, the stream stays
   * on this node for as long as it runs any of them. Defaults to the master.
   */
  'node': (string);
  '_tail'?: "tail";
}
