// Original file: proto/covey/v1/peer.proto


export interface GenerationReply {
  /**
   * Reason why the node could not apply the app's configuration. Empty if it was applied.
   */
  'error'?: (string);
}

export interface GenerationReply__Output {
  /**
   * Reason why the node could not apply the app's configuration. Empty if it was applied.
   */
  'error': (string);
}
