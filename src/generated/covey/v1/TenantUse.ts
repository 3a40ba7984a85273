// Original file: proto/covey/v1/cluster.proto

import type { TenantDisk as _covey_v1_TenantDisk, TenantDisk__Output as _covey_v1_TenantDisk__Output } from '../../covey/v1/TenantDisk.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The combined resource usage of a tenant's apps.
 */
export interface TenantUse {
  /**
   * Total CPU limit of the apps' services, in CPUs.
   */
  'cpus'?: (number | string);
  /**
   * Total memory limit of the apps' services, in bytes.
   */
  'memoryBytes'?: (number | string | Long);
  /**
   * Disk usage on each node that has measured it.
   */
  'disks'?: (_covey_v1_TenantDisk)[];
}

/**
 * The combined resource usage of a tenant's apps.
 */
export interface TenantUse__Output {
  /**
   * Total CPU limit of the apps' services, in CPUs.
   */
  'cpus': (number);
  /**
   * Total memory limit of the apps' services, in bytes.
   */
  'memoryBytes': (number);
  /**
   * Disk usage on each node that has measured it.
   */
  'disks': (_covey_v1_TenantDisk__Output)[];
}
