// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * The operation that holds an app's lock. All fields are empty if a program other than covey wrote
 * the lock.
 */
export interface LockHolder {
  /**
   * Type of the operation, as in Plan. "recover" and "leave" are operations that nodes start
   * automatically.
   */
  'operation'?: (string);
  /**
   * Node that coordinates the operation.
   */
  'node'?: (string);
  /**
   * Initiator of the operation, as in PastOperation. Empty if an older version holds the lock.
   */
  'by'?: (string);
  /**
   * Time at which the lock was acquired, in Unix milliseconds.
   */
  'since'?: (number | string | Long);
  /**
   * Request ID of the operation.
   */
  'requestId'?: (string);
}

/**
 * The operation that holds an app's lock. All fields are empty if a program other than covey wrote
 * the lock.
 */
export interface LockHolder__Output {
  /**
   * Type of the operation, as in Plan. "recover" and "leave" are operations that nodes start
   * automatically.
   */
  'operation': (string);
  /**
   * Node that coordinates the operation.
   */
  'node': (string);
  /**
   * Initiator of the operation, as in PastOperation. Empty if an older version holds the lock.
   */
  'by': (string);
  /**
   * Time at which the lock was acquired, in Unix milliseconds.
   */
  'since': (number);
  /**
   * Request ID of the operation.
   */
  'requestId': (string);
}
