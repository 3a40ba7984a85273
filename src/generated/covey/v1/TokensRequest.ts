// Original file: proto/covey/v1/cluster.proto


export interface TokensRequest {
  /**
   * Name of the user whose tokens to list. If empty, the tokens of all users are listed.
   */
  'user'?: (string);
}

export interface TokensRequest__Output {
  /**
   * Name of the user whose tokens to list. If empty, the tokens of all users are listed.
   */
  'user': (string);
}
