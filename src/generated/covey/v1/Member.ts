// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A member of a quorum service, as reported by its health check.
 */
export interface Member {
  /**
   * Name of the service in the compose file.
   */
  'service'?: (string);
  /**
   * Role of the member: "leader" or "replica".
   */
  'role'?: (string);
  /**
   * Number of bytes by which a replica lags behind the leader, rounded down to a multiple of 1 MiB.
   */
  'lagBytes'?: (number | string | Long);
}

/**
 * A member of a quorum service, as reported by its health check.
 */
export interface Member__Output {
  /**
   * Name of the service in the compose file.
   */
  'service': (string);
  /**
   * Role of the member: "leader" or "replica".
   */
  'role': (string);
  /**
   * Number of bytes by which a replica lags behind the leader, rounded down to a multiple of 1 MiB.
   */
  'lagBytes': (number);
}
