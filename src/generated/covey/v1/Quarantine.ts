// Original file: proto/covey/v1/cluster.proto


/**
 * A part of the configuration that was rejected. Its last valid version stays live.
 */
export interface Quarantine {
  /**
   * Name of the app, or "swarm/<key>".
   */
  'app'?: (string);
  /**
   * The rejected part: "record", "caddy", "haproxy", or "swarm" for a swarm key.
   */
  'part'?: (string);
  /**
   * The error message of the parser or proxy that rejected the part.
   */
  'error'?: (string);
}

/**
 * A part of the configuration that was rejected. Its last valid version stays live.
 */
export interface Quarantine__Output {
  /**
   * Name of the app, or "swarm/<key>".
   */
  'app': (string);
  /**
   * The rejected part: "record", "caddy", "haproxy", or "swarm" for a swarm key.
   */
  'part': (string);
  /**
   * The error message of the parser or proxy that rejected the part.
   */
  'error': (string);
}
