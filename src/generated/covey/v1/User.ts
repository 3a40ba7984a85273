// Original file: proto/covey/v1/cluster.proto

import type { Limits as _covey_v1_Limits, Limits__Output as _covey_v1_Limits__Output } from '../../covey/v1/Limits.ts';
import type { TenantUse as _covey_v1_TenantUse, TenantUse__Output as _covey_v1_TenantUse__Output } from '../../covey/v1/TenantUse.ts';
import type { LoginBinding as _covey_v1_LoginBinding, LoginBinding__Output as _covey_v1_LoginBinding__Output } from '../../covey/v1/LoginBinding.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * A person or program that has access to the cluster.
 */
export interface User {
  /**
   * Name of the user. If the user has a certificate, this is the name in it. Required.
   */
  'name'?: (string);
  /**
   * The user's role: "admin", "operator", "viewer", "monitor" or "tenant". Required.
   */
  'role'?: (string);
  /**
   * For a tenant, their limits.
   */
  'limits'?: (_covey_v1_Limits | null);
  /**
   * True if the user is blocked, so their certificate and tokens are rejected.
   */
  'blocked'?: (boolean);
  /**
   * Name of the user who created or last changed this user.
   */
  'by'?: (string);
  /**
   * Creation time in Unix milliseconds. 0 if unknown.
   */
  'since'?: (number | string | Long);
  /**
   * Version of the user's entry (Consul's ModifyIndex).
   */
  'generation'?: (number | string | Long);
  /**
   * Names of the user's apps.
   */
  'apps'?: (string)[];
  /**
   * Number of tokens that the user has.
   */
  'tokens'?: (number);
  /**
   * Reason why the user's entry in Consul cannot be read, in which case the user is denied access.
   * Empty if there is no error.
   */
  'error'?: (string);
  /**
   * For a tenant, their current resource usage.
   */
  'use'?: (_covey_v1_TenantUse | null);
  /**
   * The account that may sign in as this user. If not set, the first account that signs in under
   * the name is bound to it. SetUser ignores this field.
   */
  'login'?: (_covey_v1_LoginBinding | null);
}

/**
 * A person or program that has access to the cluster.
 */
export interface User__Output {
  /**
   * Name of the user. If the user has a certificate, this is the name in it. Required.
   */
  'name': (string);
  /**
   * The user's role: "admin", "operator", "viewer", "monitor" or "tenant". Required.
   */
  'role': (string);
  /**
   * For a tenant, their limits.
   */
  'limits': (_covey_v1_Limits__Output | null);
  /**
   * True if the user is blocked, so their certificate and tokens are rejected.
   */
  'blocked': (boolean);
  /**
   * Name of the user who created or last changed this user.
   */
  'by': (string);
  /**
   * Creation time in Unix milliseconds. 0 if unknown.
   */
  'since': (number);
  /**
   * Version of the user's entry (Consul's ModifyIndex).
   */
  'generation': (number);
  /**
   * Names of the user's apps.
   */
  'apps': (string)[];
  /**
   * Number of tokens that the user has.
   */
  'tokens': (number);
  /**
   * Reason why the user's entry in Consul cannot be read, in which case the user is denied access.
   * Empty if there is no error.
   */
  'error': (string);
  /**
   * For a tenant, their current resource usage.
   */
  'use': (_covey_v1_TenantUse__Output | null);
  /**
   * The account that may sign in as this user. If not set, the first account that signs in under
   * the name is bound to it. SetUser ignores this field.
   */
  'login': (_covey_v1_LoginBinding__Output | null);
}
