// Original file: proto/covey/v1/peer.proto


export interface SecretKeyRequest {
  /**
   * SHA-256 fingerprint of the key, in hexadecimal.
   */
  'fingerprint'?: (string);
  /**
   * If set, the called node fetches the key from this node, unless it already has the key, and
   * returns an empty response.
   */
  'from'?: (string);
}

export interface SecretKeyRequest__Output {
  /**
   * SHA-256 fingerprint of the key, in hexadecimal.
   */
  'fingerprint': (string);
  /**
   * If set, the called node fetches the key from this node, unless it already has the key, and
   * returns an empty response.
   */
  'from': (string);
}
