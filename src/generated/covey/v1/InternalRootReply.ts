// Original file: proto/covey/v1/peer.proto


export interface InternalRootReply {
  /**
   * The root certificate in PEM format.
   */
  'certificate'?: (string);
  /**
   * The root's private key in PEM format.
   */
  'key'?: (string);
}

export interface InternalRootReply__Output {
  /**
   * The root certificate in PEM format.
   */
  'certificate': (string);
  /**
   * The root's private key in PEM format.
   */
  'key': (string);
}
