// Original file: proto/covey/v1/cluster.proto

import type { Limits as _covey_v1_Limits, Limits__Output as _covey_v1_Limits__Output } from '../../covey/v1/Limits.ts';
import type { TenantUse as _covey_v1_TenantUse, TenantUse__Output as _covey_v1_TenantUse__Output } from '../../covey/v1/TenantUse.ts';

export interface WhoAmIReply {
  /**
   * Name in the caller's certificate, or name of the user who owns the caller's token.
   */
  'name'?: (string);
  /**
   * The caller's role: "admin", "operator", "viewer", "monitor" or "tenant". A node certificate has
   * the role "peer", which has all permissions.
   */
  'role'?: (string);
  /**
   * ID of the token that the caller presented. Empty if there is none.
   */
  'token'?: (string);
  /**
   * For a tenant, their limits.
   */
  'limits'?: (_covey_v1_Limits | null);
  /**
   * For a tenant, the names of their apps.
   */
  'apps'?: (string)[];
  /**
   * For a tenant, their current resource usage.
   */
  'use'?: (_covey_v1_TenantUse | null);
}

export interface WhoAmIReply__Output {
  /**
   * Name in the caller's certificate, or name of the user who owns the caller's token.
   */
  'name': (string);
  /**
   * The caller's role: "admin", "operator", "viewer", "monitor" or "tenant". A node certificate has
   * the role "peer", which has all permissions.
   */
  'role': (string);
  /**
   * ID of the token that the caller presented. Empty if there is none.
   */
  'token': (string);
  /**
   * For a tenant, their limits.
   */
  'limits': (_covey_v1_Limits__Output | null);
  /**
   * For a tenant, the names of their apps.
   */
  'apps': (string)[];
  /**
   * For a tenant, their current resource usage.
   */
  'use': (_covey_v1_TenantUse__Output | null);
}
