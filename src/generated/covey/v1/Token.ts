// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The metadata of an access token.
 */
export interface Token {
  /**
   * ID of the token, which RemoveToken accepts and which appears in the history and in logs.
   */
  'id'?: (string);
  /**
   * Name of the user as whom the token authenticates its holder.
   */
  'user'?: (string);
  /**
   * Description of the token's purpose.
   */
  'note'?: (string);
  /**
   * Name of the user who created the token.
   */
  'by'?: (string);
  /**
   * Creation time in Unix milliseconds.
   */
  'since'?: (number | string | Long);
  /**
   * Expiry time in Unix milliseconds. 0 if the token never expires.
   */
  'until'?: (number | string | Long);
  /**
   * Reason why the token's entry in Consul cannot be read, in which case the token is rejected.
   * Empty if there is no error.
   */
  'error'?: (string);
}

/**
 * The metadata of an access token.
 */
export interface Token__Output {
  /**
   * ID of the token, which RemoveToken accepts and which appears in the history and in logs.
   */
  'id': (string);
  /**
   * Name of the user as whom the token authenticates its holder.
   */
  'user': (string);
  /**
   * Description of the token's purpose.
   */
  'note': (string);
  /**
   * Name of the user who created the token.
   */
  'by': (string);
  /**
   * Creation time in Unix milliseconds.
   */
  'since': (number);
  /**
   * Expiry time in Unix milliseconds. 0 if the token never expires.
   */
  'until': (number);
  /**
   * Reason why the token's entry in Consul cannot be read, in which case the token is rejected.
   * Empty if there is no error.
   */
  'error': (string);
}
