// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

/**
 * A tenant's disk usage on one node. It is measured once an hour.
 */
export interface TenantDisk {
  /**
   * Name of the node.
   */
  'node'?: (string);
  /**
   * Name of the tenant.
   */
  'tenant'?: (string);
  /**
   * Size of the tenant's volumes and containers, in bytes. 0 if the tenant has no disk limit,
   * because the size is then not measured.
   */
  'diskBytes'?: (number | string | Long);
  /**
   * Size of the tenant's images, in bytes.
   */
  'imageBytes'?: (number | string | Long);
}

/**
 * A tenant's disk usage on one node. It is measured once an hour.
 */
export interface TenantDisk__Output {
  /**
   * Name of the node.
   */
  'node': (string);
  /**
   * Name of the tenant.
   */
  'tenant': (string);
  /**
   * Size of the tenant's volumes and containers, in bytes. 0 if the tenant has no disk limit,
   * because the size is then not measured.
   */
  'diskBytes': (number);
  /**
   * Size of the tenant's images, in bytes.
   */
  'imageBytes': (number);
}
