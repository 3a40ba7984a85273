// Original file: proto/covey/v1/cluster.proto


export interface RemoveTokenRequest {
  /**
   * ID of the token. Required.
   */
  'id'?: (string);
}

export interface RemoveTokenRequest__Output {
  /**
   * ID of the token. Required.
   */
  'id': (string);
}
