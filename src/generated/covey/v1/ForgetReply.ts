// Original file: proto/covey/v1/peer.proto


export interface ForgetReply {
  /**
   * True if the node was in the member list at the time of the call.
   */
  'listed'?: (boolean);
}

export interface ForgetReply__Output {
  /**
   * True if the node was in the member list at the time of the call.
   */
  'listed': (boolean);
}
