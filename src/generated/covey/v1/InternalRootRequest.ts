// Original file: proto/covey/v1/peer.proto


export interface InternalRootRequest {
  /**
   * SHA-256 fingerprint of the requested certificate, in hexadecimal with colons.
   */
  'fingerprint'?: (string);
}

export interface InternalRootRequest__Output {
  /**
   * SHA-256 fingerprint of the requested certificate, in hexadecimal with colons.
   */
  'fingerprint': (string);
}
