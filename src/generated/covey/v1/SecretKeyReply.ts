// Original file: proto/covey/v1/peer.proto


export interface SecretKeyReply {
  /**
   * The 32-byte key. Empty if the request set `from`.
   */
  'key'?: (Buffer | Uint8Array | string);
}

export interface SecretKeyReply__Output {
  /**
   * The 32-byte key. Empty if the request set `from`.
   */
  'key': (Buffer);
}
