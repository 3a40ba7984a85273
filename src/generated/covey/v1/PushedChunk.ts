// Original file: proto/covey/v1/peer.proto


export interface PushedChunk {
  /**
   * The next chunk of the git pack. The pack format marks its own end.
   */
  'pack'?: (Buffer | Uint8Array | string);
}

export interface PushedChunk__Output {
  /**
   * The next chunk of the git pack. The pack format marks its own end.
   */
  'pack': (Buffer);
}
