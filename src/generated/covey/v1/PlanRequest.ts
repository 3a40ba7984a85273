// Original file: proto/covey/v1/cluster.proto

import type { DeployRequest as _covey_v1_DeployRequest, DeployRequest__Output as _covey_v1_DeployRequest__Output } from '../../covey/v1/DeployRequest.ts';
import type { DestroyRequest as _covey_v1_DestroyRequest, DestroyRequest__Output as _covey_v1_DestroyRequest__Output } from '../../covey/v1/DestroyRequest.ts';
import type { SnapshotRequest as _covey_v1_SnapshotRequest, SnapshotRequest__Output as _covey_v1_SnapshotRequest__Output } from '../../covey/v1/SnapshotRequest.ts';
import type { RestoreRequest as _covey_v1_RestoreRequest, RestoreRequest__Output as _covey_v1_RestoreRequest__Output } from '../../covey/v1/RestoreRequest.ts';
import type { CloneRequest as _covey_v1_CloneRequest, CloneRequest__Output as _covey_v1_CloneRequest__Output } from '../../covey/v1/CloneRequest.ts';
import type { MigrateRequest as _covey_v1_MigrateRequest, MigrateRequest__Output as _covey_v1_MigrateRequest__Output } from '../../covey/v1/MigrateRequest.ts';
import type { RollbackRequest as _covey_v1_RollbackRequest, RollbackRequest__Output as _covey_v1_RollbackRequest__Output } from '../../covey/v1/RollbackRequest.ts';

/**
 * Exactly one field must be set.
 */
export interface PlanRequest {
  /**
   * Plans a deploy, a move or a failover.
   */
  'deploy'?: (_covey_v1_DeployRequest | null);
  /**
   * Plans the removal of an app.
   */
  'destroy'?: (_covey_v1_DestroyRequest | null);
  /**
   * Plans snapshots of an app's volumes.
   */
  'snapshot'?: (_covey_v1_SnapshotRequest | null);
  /**
   * Plans a restore of an app's volumes.
   */
  'restore'?: (_covey_v1_RestoreRequest | null);
  /**
   * Plans a copy of a volume.
   */
  'clone'?: (_covey_v1_CloneRequest | null);
  /**
   * Plans a migration of data from one app to another.
   */
  'migrate'?: (_covey_v1_MigrateRequest | null);
  /**
   * Plans a rollback to an earlier release.
   */
  'rollback'?: (_covey_v1_RollbackRequest | null);
  /**
   * The operation to plan. Required.
   */
  'operation'?: "deploy"|"destroy"|"snapshot"|"restore"|"clone"|"migrate"|"rollback";
}

/**
 * Exactly one field must be set.
 */
export interface PlanRequest__Output {
  /**
   * Plans a deploy, a move or a failover.
   */
  'deploy'?: (_covey_v1_DeployRequest__Output | null);
  /**
   * Plans the removal of an app.
   */
  'destroy'?: (_covey_v1_DestroyRequest__Output | null);
  /**
   * Plans snapshots of an app's volumes.
   */
  'snapshot'?: (_covey_v1_SnapshotRequest__Output | null);
  /**
   * Plans a restore of an app's volumes.
   */
  'restore'?: (_covey_v1_RestoreRequest__Output | null);
  /**
   * Plans a copy of a volume.
   */
  'clone'?: (_covey_v1_CloneRequest__Output | null);
  /**
   * Plans a migration of data from one app to another.
   */
  'migrate'?: (_covey_v1_MigrateRequest__Output | null);
  /**
   * Plans a rollback to an earlier release.
   */
  'rollback'?: (_covey_v1_RollbackRequest__Output | null);
  /**
   * The operation to plan. Required.
   */
  'operation'?: "deploy"|"destroy"|"snapshot"|"restore"|"clone"|"migrate"|"rollback";
}
