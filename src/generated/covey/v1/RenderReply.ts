// Original file: proto/covey/v1/cluster.proto

import type { RenderedFile as _covey_v1_RenderedFile, RenderedFile__Output as _covey_v1_RenderedFile__Output } from '../../covey/v1/RenderedFile.ts';
import type { Quarantine as _covey_v1_Quarantine, Quarantine__Output as _covey_v1_Quarantine__Output } from '../../covey/v1/Quarantine.ts';

export interface RenderReply {
  /**
   * Node for which the configuration was rendered.
   */
  'node'?: (string);
  /**
   * The files haproxy.cfg, domains.map and Caddyfile. With `diff`, only those that differ.
   */
  'files'?: (_covey_v1_RenderedFile)[];
  /**
   * With `diff`, true if the node's live configuration does not match the records.
   */
  'differs'?: (boolean);
  /**
   * The rejected parts of the requested app, or of all apps.
   */
  'refused'?: (_covey_v1_Quarantine)[];
}

export interface RenderReply__Output {
  /**
   * Node for which the configuration was rendered.
   */
  'node': (string);
  /**
   * The files haproxy.cfg, domains.map and Caddyfile. With `diff`, only those that differ.
   */
  'files': (_covey_v1_RenderedFile__Output)[];
  /**
   * With `diff`, true if the node's live configuration does not match the records.
   */
  'differs': (boolean);
  /**
   * The rejected parts of the requested app, or of all apps.
   */
  'refused': (_covey_v1_Quarantine__Output)[];
}
