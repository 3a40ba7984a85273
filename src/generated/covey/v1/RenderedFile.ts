// Original file: proto/covey/v1/cluster.proto


/**
 * A rendered proxy configuration file.
 */
export interface RenderedFile {
  /**
   * Name of the file: "haproxy.cfg", "domains.map" or "Caddyfile".
   */
  'name'?: (string);
  /**
   * Contents of the file. With `diff`, a unified diff from the live configuration to the one that
   * the records produce.
   */
  'text'?: (string);
}

/**
 * A rendered proxy configuration file.
 */
export interface RenderedFile__Output {
  /**
   * Name of the file: "haproxy.cfg", "domains.map" or "Caddyfile".
   */
  'name': (string);
  /**
   * Contents of the file. With `diff`, a unified diff from the live configuration to the one that
   * the records produce.
   */
  'text': (string);
}
