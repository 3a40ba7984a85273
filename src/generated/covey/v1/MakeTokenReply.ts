// Original file: proto/covey/v1/cluster.proto

import type { Token as _covey_v1_Token, Token__Output as _covey_v1_Token__Output } from '../../covey/v1/Token.ts';

export interface MakeTokenReply {
  /**
   * The token's metadata, as Cluster.Tokens lists it.
   */
  'token'?: (_covey_v1_Token | null);
  /**
   * The secret token. Anyone who has it can act as the user.
   */
  'text'?: (string);
}

export interface MakeTokenReply__Output {
  /**
   * The token's metadata, as Cluster.Tokens lists it.
   */
  'token': (_covey_v1_Token__Output | null);
  /**
   * The secret token. Anyone who has it can act as the user.
   */
  'text': (string);
}
