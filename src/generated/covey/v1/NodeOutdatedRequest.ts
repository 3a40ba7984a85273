// Original file: proto/covey/v1/peer.proto


export interface NodeOutdatedRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * If true, the registries are queried even if there is a cached result. An update sets this
   * field.
   */
  'now'?: (boolean);
  /**
   * Time limit for the response, in milliseconds. Registry queries that take longer continue in the
   * background.
   */
  'withinMs'?: (number);
}

export interface NodeOutdatedRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * If true, the registries are queried even if there is a cached result. An update sets this
   * field.
   */
  'now': (boolean);
  /**
   * Time limit for the response, in milliseconds. Registry queries that take longer continue in the
   * background.
   */
  'withinMs': (number);
}
