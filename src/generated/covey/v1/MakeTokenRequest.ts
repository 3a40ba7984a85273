// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

export interface MakeTokenRequest {
  /**
   * Name of the user. Required.
   */
  'user'?: (string);
  /**
   * Description of the token's purpose, up to 200 characters.
   */
  'note'?: (string);
  /**
   * Lifetime of the token, in seconds. If 0, the token is valid until it is revoked.
   */
  'seconds'?: (number | string | Long);
}

export interface MakeTokenRequest__Output {
  /**
   * Name of the user. Required.
   */
  'user': (string);
  /**
   * Description of the token's purpose, up to 200 characters.
   */
  'note': (string);
  /**
   * Lifetime of the token, in seconds. If 0, the token is valid until it is revoked.
   */
  'seconds': (number);
}
