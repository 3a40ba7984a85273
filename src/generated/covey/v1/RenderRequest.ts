// Original file: proto/covey/v1/cluster.proto


export interface RenderRequest {
  /**
   * Name of an app, or "swarm/<key>", whose part of the configuration to render. If empty, the
   * complete files are rendered.
   */
  'app'?: (string);
  /**
   * Node for which to render the configuration. Defaults to the app's master. For the complete
   * files or a swarm key, it defaults to the responding node.
   */
  'node'?: (string);
  /**
   * If true, only the differences from the live configuration are returned.
   */
  'diff'?: (boolean);
}

export interface RenderRequest__Output {
  /**
   * Name of an app, or "swarm/<key>", whose part of the configuration to render. If empty, the
   * complete files are rendered.
   */
  'app': (string);
  /**
   * Node for which to render the configuration. Defaults to the app's master. For the complete
   * files or a swarm key, it defaults to the responding node.
   */
  'node': (string);
  /**
   * If true, only the differences from the live configuration are returned.
   */
  'diff': (boolean);
}
