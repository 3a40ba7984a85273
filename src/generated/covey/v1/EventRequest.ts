// Original file: proto/covey/v1/cluster.proto


export interface EventRequest {
  /**
   * Name of the event: "deploy", "destroy" or "migrate". Required.
   */
  'name'?: (string);
  /**
   * JSON payload of up to about 400 bytes. docs/reference/consul.md describes its fields. Required.
   */
  'payload'?: (string);
  /**
   * If true, the stream stays open until the event is done or has failed.
   */
  'wait'?: (boolean);
}

export interface EventRequest__Output {
  /**
   * Name of the event: "deploy", "destroy" or "migrate". Required.
   */
  'name': (string);
  /**
   * JSON payload of up to about 400 bytes. docs/reference/consul.md describes its fields. Required.
   */
  'payload': (string);
  /**
   * If true, the stream stays open until the event is done or has failed.
   */
  'wait': (boolean);
}
