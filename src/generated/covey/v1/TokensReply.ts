// Original file: proto/covey/v1/cluster.proto

import type { Token as _covey_v1_Token, Token__Output as _covey_v1_Token__Output } from '../../covey/v1/Token.ts';

export interface TokensReply {
  /**
   * The tokens, oldest first.
   */
  'tokens'?: (_covey_v1_Token)[];
}

export interface TokensReply__Output {
  /**
   * The tokens, oldest first.
   */
  'tokens': (_covey_v1_Token__Output)[];
}
