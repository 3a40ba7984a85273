// Original file: proto/covey/v1/cluster.proto

import type { Token as _covey_v1_Token, Token__Output as _covey_v1_Token__Output } from '../../covey/v1/Token.ts';

export interface RemoveTokenReply {
  /**
   * The token that was revoked.
   */
  'token'?: (_covey_v1_Token | null);
}

export interface RemoveTokenReply__Output {
  /**
   * The token that was revoked.
   */
  'token': (_covey_v1_Token__Output | null);
}
