// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The metadata of a secret.
 */
export interface Secret {
  /**
   * Name of the secret in the compose file.
   */
  'name'?: (string);
  /**
   * Time of the last change, in Unix milliseconds. 0 if a service requests the secret but it is not
   * set.
   */
  'changed'?: (number | string | Long);
  /**
   * Name of the user who last changed the secret.
   */
  'by'?: (string);
  /**
   * Services of the running release that use the secret.
   */
  'services'?: (string)[];
}

/**
 * The metadata of a secret.
 */
export interface Secret__Output {
  /**
   * Name of the secret in the compose file.
   */
  'name': (string);
  /**
   * Time of the last change, in Unix milliseconds. 0 if a service requests the secret but it is not
   * set.
   */
  'changed': (number);
  /**
   * Name of the user who last changed the secret.
   */
  'by': (string);
  /**
   * Services of the running release that use the secret.
   */
  'services': (string)[];
}
