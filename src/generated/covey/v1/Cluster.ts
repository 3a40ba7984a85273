// Original file: proto/covey/v1/cluster.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { AppReply as _covey_v1_AppReply, AppReply__Output as _covey_v1_AppReply__Output } from '../../covey/v1/AppReply.ts';
import type { AppRequest as _covey_v1_AppRequest, AppRequest__Output as _covey_v1_AppRequest__Output } from '../../covey/v1/AppRequest.ts';
import type { AppsReply as _covey_v1_AppsReply, AppsReply__Output as _covey_v1_AppsReply__Output } from '../../covey/v1/AppsReply.ts';
import type { AppsRequest as _covey_v1_AppsRequest, AppsRequest__Output as _covey_v1_AppsRequest__Output } from '../../covey/v1/AppsRequest.ts';
import type { BackupClusterReply as _covey_v1_BackupClusterReply, BackupClusterReply__Output as _covey_v1_BackupClusterReply__Output } from '../../covey/v1/BackupClusterReply.ts';
import type { BackupClusterRequest as _covey_v1_BackupClusterRequest, BackupClusterRequest__Output as _covey_v1_BackupClusterRequest__Output } from '../../covey/v1/BackupClusterRequest.ts';
import type { BackupRequest as _covey_v1_BackupRequest, BackupRequest__Output as _covey_v1_BackupRequest__Output } from '../../covey/v1/BackupRequest.ts';
import type { BackupStoreReply as _covey_v1_BackupStoreReply, BackupStoreReply__Output as _covey_v1_BackupStoreReply__Output } from '../../covey/v1/BackupStoreReply.ts';
import type { BackupStoreRequest as _covey_v1_BackupStoreRequest, BackupStoreRequest__Output as _covey_v1_BackupStoreRequest__Output } from '../../covey/v1/BackupStoreRequest.ts';
import type { BackupsReply as _covey_v1_BackupsReply, BackupsReply__Output as _covey_v1_BackupsReply__Output } from '../../covey/v1/BackupsReply.ts';
import type { BackupsRequest as _covey_v1_BackupsRequest, BackupsRequest__Output as _covey_v1_BackupsRequest__Output } from '../../covey/v1/BackupsRequest.ts';
import type { BindUserReply as _covey_v1_BindUserReply, BindUserReply__Output as _covey_v1_BindUserReply__Output } from '../../covey/v1/BindUserReply.ts';
import type { BindUserRequest as _covey_v1_BindUserRequest, BindUserRequest__Output as _covey_v1_BindUserRequest__Output } from '../../covey/v1/BindUserRequest.ts';
import type { CloneRequest as _covey_v1_CloneRequest, CloneRequest__Output as _covey_v1_CloneRequest__Output } from '../../covey/v1/CloneRequest.ts';
import type { DeployRequest as _covey_v1_DeployRequest, DeployRequest__Output as _covey_v1_DeployRequest__Output } from '../../covey/v1/DeployRequest.ts';
import type { DestroyRequest as _covey_v1_DestroyRequest, DestroyRequest__Output as _covey_v1_DestroyRequest__Output } from '../../covey/v1/DestroyRequest.ts';
import type { DoctorReply as _covey_v1_DoctorReply, DoctorReply__Output as _covey_v1_DoctorReply__Output } from '../../covey/v1/DoctorReply.ts';
import type { DoctorRequest as _covey_v1_DoctorRequest, DoctorRequest__Output as _covey_v1_DoctorRequest__Output } from '../../covey/v1/DoctorRequest.ts';
import type { EventRequest as _covey_v1_EventRequest, EventRequest__Output as _covey_v1_EventRequest__Output } from '../../covey/v1/EventRequest.ts';
import type { EventsReply as _covey_v1_EventsReply, EventsReply__Output as _covey_v1_EventsReply__Output } from '../../covey/v1/EventsReply.ts';
import type { EventsRequest as _covey_v1_EventsRequest, EventsRequest__Output as _covey_v1_EventsRequest__Output } from '../../covey/v1/EventsRequest.ts';
import type { ExecInput as _covey_v1_ExecInput, ExecInput__Output as _covey_v1_ExecInput__Output } from '../../covey/v1/ExecInput.ts';
import type { ExecOutput as _covey_v1_ExecOutput, ExecOutput__Output as _covey_v1_ExecOutput__Output } from '../../covey/v1/ExecOutput.ts';
import type { FilesEvent as _covey_v1_FilesEvent, FilesEvent__Output as _covey_v1_FilesEvent__Output } from '../../covey/v1/FilesEvent.ts';
import type { FilesRequest as _covey_v1_FilesRequest, FilesRequest__Output as _covey_v1_FilesRequest__Output } from '../../covey/v1/FilesRequest.ts';
import type { FiredEvent as _covey_v1_FiredEvent, FiredEvent__Output as _covey_v1_FiredEvent__Output } from '../../covey/v1/FiredEvent.ts';
import type { FollowReply as _covey_v1_FollowReply, FollowReply__Output as _covey_v1_FollowReply__Output } from '../../covey/v1/FollowReply.ts';
import type { FollowRequest as _covey_v1_FollowRequest, FollowRequest__Output as _covey_v1_FollowRequest__Output } from '../../covey/v1/FollowRequest.ts';
import type { HistoryReply as _covey_v1_HistoryReply, HistoryReply__Output as _covey_v1_HistoryReply__Output } from '../../covey/v1/HistoryReply.ts';
import type { HistoryRequest as _covey_v1_HistoryRequest, HistoryRequest__Output as _covey_v1_HistoryRequest__Output } from '../../covey/v1/HistoryRequest.ts';
import type { LeaveReply as _covey_v1_LeaveReply, LeaveReply__Output as _covey_v1_LeaveReply__Output } from '../../covey/v1/LeaveReply.ts';
import type { LeaveRequest as _covey_v1_LeaveRequest, LeaveRequest__Output as _covey_v1_LeaveRequest__Output } from '../../covey/v1/LeaveRequest.ts';
import type { LoadsReply as _covey_v1_LoadsReply, LoadsReply__Output as _covey_v1_LoadsReply__Output } from '../../covey/v1/LoadsReply.ts';
import type { LoadsRequest as _covey_v1_LoadsRequest, LoadsRequest__Output as _covey_v1_LoadsRequest__Output } from '../../covey/v1/LoadsRequest.ts';
import type { LogsEvent as _covey_v1_LogsEvent, LogsEvent__Output as _covey_v1_LogsEvent__Output } from '../../covey/v1/LogsEvent.ts';
import type { LogsRequest as _covey_v1_LogsRequest, LogsRequest__Output as _covey_v1_LogsRequest__Output } from '../../covey/v1/LogsRequest.ts';
import type { MaintenanceReply as _covey_v1_MaintenanceReply, MaintenanceReply__Output as _covey_v1_MaintenanceReply__Output } from '../../covey/v1/MaintenanceReply.ts';
import type { MaintenanceRequest as _covey_v1_MaintenanceRequest, MaintenanceRequest__Output as _covey_v1_MaintenanceRequest__Output } from '../../covey/v1/MaintenanceRequest.ts';
import type { MakeTokenReply as _covey_v1_MakeTokenReply, MakeTokenReply__Output as _covey_v1_MakeTokenReply__Output } from '../../covey/v1/MakeTokenReply.ts';
import type { MakeTokenRequest as _covey_v1_MakeTokenRequest, MakeTokenRequest__Output as _covey_v1_MakeTokenRequest__Output } from '../../covey/v1/MakeTokenRequest.ts';
import type { MigrateRequest as _covey_v1_MigrateRequest, MigrateRequest__Output as _covey_v1_MigrateRequest__Output } from '../../covey/v1/MigrateRequest.ts';
import type { NodesReply as _covey_v1_NodesReply, NodesReply__Output as _covey_v1_NodesReply__Output } from '../../covey/v1/NodesReply.ts';
import type { NodesRequest as _covey_v1_NodesRequest, NodesRequest__Output as _covey_v1_NodesRequest__Output } from '../../covey/v1/NodesRequest.ts';
import type { Occurrence as _covey_v1_Occurrence, Occurrence__Output as _covey_v1_Occurrence__Output } from '../../covey/v1/Occurrence.ts';
import type { OutdatedReply as _covey_v1_OutdatedReply, OutdatedReply__Output as _covey_v1_OutdatedReply__Output } from '../../covey/v1/OutdatedReply.ts';
import type { OutdatedRequest as _covey_v1_OutdatedRequest, OutdatedRequest__Output as _covey_v1_OutdatedRequest__Output } from '../../covey/v1/OutdatedRequest.ts';
import type { PlanReply as _covey_v1_PlanReply, PlanReply__Output as _covey_v1_PlanReply__Output } from '../../covey/v1/PlanReply.ts';
import type { PlanRequest as _covey_v1_PlanRequest, PlanRequest__Output as _covey_v1_PlanRequest__Output } from '../../covey/v1/PlanRequest.ts';
import type { Progress as _covey_v1_Progress, Progress__Output as _covey_v1_Progress__Output } from '../../covey/v1/Progress.ts';
import type { ProveBackupRequest as _covey_v1_ProveBackupRequest, ProveBackupRequest__Output as _covey_v1_ProveBackupRequest__Output } from '../../covey/v1/ProveBackupRequest.ts';
import type { PushInput as _covey_v1_PushInput, PushInput__Output as _covey_v1_PushInput__Output } from '../../covey/v1/PushInput.ts';
import type { PushOutput as _covey_v1_PushOutput, PushOutput__Output as _covey_v1_PushOutput__Output } from '../../covey/v1/PushOutput.ts';
import type { RecordsReply as _covey_v1_RecordsReply, RecordsReply__Output as _covey_v1_RecordsReply__Output } from '../../covey/v1/RecordsReply.ts';
import type { RecordsRequest as _covey_v1_RecordsRequest, RecordsRequest__Output as _covey_v1_RecordsRequest__Output } from '../../covey/v1/RecordsRequest.ts';
import type { ReleasesReply as _covey_v1_ReleasesReply, ReleasesReply__Output as _covey_v1_ReleasesReply__Output } from '../../covey/v1/ReleasesReply.ts';
import type { ReleasesRequest as _covey_v1_ReleasesRequest, ReleasesRequest__Output as _covey_v1_ReleasesRequest__Output } from '../../covey/v1/ReleasesRequest.ts';
import type { RemoveNodeReply as _covey_v1_RemoveNodeReply, RemoveNodeReply__Output as _covey_v1_RemoveNodeReply__Output } from '../../covey/v1/RemoveNodeReply.ts';
import type { RemoveNodeRequest as _covey_v1_RemoveNodeRequest, RemoveNodeRequest__Output as _covey_v1_RemoveNodeRequest__Output } from '../../covey/v1/RemoveNodeRequest.ts';
import type { RemoveSecretReply as _covey_v1_RemoveSecretReply, RemoveSecretReply__Output as _covey_v1_RemoveSecretReply__Output } from '../../covey/v1/RemoveSecretReply.ts';
import type { RemoveSecretRequest as _covey_v1_RemoveSecretRequest, RemoveSecretRequest__Output as _covey_v1_RemoveSecretRequest__Output } from '../../covey/v1/RemoveSecretRequest.ts';
import type { RemoveTokenReply as _covey_v1_RemoveTokenReply, RemoveTokenReply__Output as _covey_v1_RemoveTokenReply__Output } from '../../covey/v1/RemoveTokenReply.ts';
import type { RemoveTokenRequest as _covey_v1_RemoveTokenRequest, RemoveTokenRequest__Output as _covey_v1_RemoveTokenRequest__Output } from '../../covey/v1/RemoveTokenRequest.ts';
import type { RemoveUserReply as _covey_v1_RemoveUserReply, RemoveUserReply__Output as _covey_v1_RemoveUserReply__Output } from '../../covey/v1/RemoveUserReply.ts';
import type { RemoveUserRequest as _covey_v1_RemoveUserRequest, RemoveUserRequest__Output as _covey_v1_RemoveUserRequest__Output } from '../../covey/v1/RemoveUserRequest.ts';
import type { RenderReply as _covey_v1_RenderReply, RenderReply__Output as _covey_v1_RenderReply__Output } from '../../covey/v1/RenderReply.ts';
import type { RenderRequest as _covey_v1_RenderRequest, RenderRequest__Output as _covey_v1_RenderRequest__Output } from '../../covey/v1/RenderRequest.ts';
import type { RestoreClusterReply as _covey_v1_RestoreClusterReply, RestoreClusterReply__Output as _covey_v1_RestoreClusterReply__Output } from '../../covey/v1/RestoreClusterReply.ts';
import type { RestoreClusterRequest as _covey_v1_RestoreClusterRequest, RestoreClusterRequest__Output as _covey_v1_RestoreClusterRequest__Output } from '../../covey/v1/RestoreClusterRequest.ts';
import type { RestoreRequest as _covey_v1_RestoreRequest, RestoreRequest__Output as _covey_v1_RestoreRequest__Output } from '../../covey/v1/RestoreRequest.ts';
import type { RollbackRequest as _covey_v1_RollbackRequest, RollbackRequest__Output as _covey_v1_RollbackRequest__Output } from '../../covey/v1/RollbackRequest.ts';
import type { RootCertificateReply as _covey_v1_RootCertificateReply, RootCertificateReply__Output as _covey_v1_RootCertificateReply__Output } from '../../covey/v1/RootCertificateReply.ts';
import type { RootCertificateRequest as _covey_v1_RootCertificateRequest, RootCertificateRequest__Output as _covey_v1_RootCertificateRequest__Output } from '../../covey/v1/RootCertificateRequest.ts';
import type { RotateSecretsReply as _covey_v1_RotateSecretsReply, RotateSecretsReply__Output as _covey_v1_RotateSecretsReply__Output } from '../../covey/v1/RotateSecretsReply.ts';
import type { RotateSecretsRequest as _covey_v1_RotateSecretsRequest, RotateSecretsRequest__Output as _covey_v1_RotateSecretsRequest__Output } from '../../covey/v1/RotateSecretsRequest.ts';
import type { SecretsReply as _covey_v1_SecretsReply, SecretsReply__Output as _covey_v1_SecretsReply__Output } from '../../covey/v1/SecretsReply.ts';
import type { SecretsRequest as _covey_v1_SecretsRequest, SecretsRequest__Output as _covey_v1_SecretsRequest__Output } from '../../covey/v1/SecretsRequest.ts';
import type { SetBackupStoreRequest as _covey_v1_SetBackupStoreRequest, SetBackupStoreRequest__Output as _covey_v1_SetBackupStoreRequest__Output } from '../../covey/v1/SetBackupStoreRequest.ts';
import type { SetSecretReply as _covey_v1_SetSecretReply, SetSecretReply__Output as _covey_v1_SetSecretReply__Output } from '../../covey/v1/SetSecretReply.ts';
import type { SetSecretRequest as _covey_v1_SetSecretRequest, SetSecretRequest__Output as _covey_v1_SetSecretRequest__Output } from '../../covey/v1/SetSecretRequest.ts';
import type { SetUserReply as _covey_v1_SetUserReply, SetUserReply__Output as _covey_v1_SetUserReply__Output } from '../../covey/v1/SetUserReply.ts';
import type { SetUserRequest as _covey_v1_SetUserRequest, SetUserRequest__Output as _covey_v1_SetUserRequest__Output } from '../../covey/v1/SetUserRequest.ts';
import type { SettleRecordsRequest as _covey_v1_SettleRecordsRequest, SettleRecordsRequest__Output as _covey_v1_SettleRecordsRequest__Output } from '../../covey/v1/SettleRecordsRequest.ts';
import type { SnapshotRequest as _covey_v1_SnapshotRequest, SnapshotRequest__Output as _covey_v1_SnapshotRequest__Output } from '../../covey/v1/SnapshotRequest.ts';
import type { SnapshotsReply as _covey_v1_SnapshotsReply, SnapshotsReply__Output as _covey_v1_SnapshotsReply__Output } from '../../covey/v1/SnapshotsReply.ts';
import type { SnapshotsRequest as _covey_v1_SnapshotsRequest, SnapshotsRequest__Output as _covey_v1_SnapshotsRequest__Output } from '../../covey/v1/SnapshotsRequest.ts';
import type { StatusReply as _covey_v1_StatusReply, StatusReply__Output as _covey_v1_StatusReply__Output } from '../../covey/v1/StatusReply.ts';
import type { StatusRequest as _covey_v1_StatusRequest, StatusRequest__Output as _covey_v1_StatusRequest__Output } from '../../covey/v1/StatusRequest.ts';
import type { StepsRequest as _covey_v1_StepsRequest, StepsRequest__Output as _covey_v1_StepsRequest__Output } from '../../covey/v1/StepsRequest.ts';
import type { TokensReply as _covey_v1_TokensReply, TokensReply__Output as _covey_v1_TokensReply__Output } from '../../covey/v1/TokensReply.ts';
import type { TokensRequest as _covey_v1_TokensRequest, TokensRequest__Output as _covey_v1_TokensRequest__Output } from '../../covey/v1/TokensRequest.ts';
import type { TrafficReply as _covey_v1_TrafficReply, TrafficReply__Output as _covey_v1_TrafficReply__Output } from '../../covey/v1/TrafficReply.ts';
import type { TrafficRequest as _covey_v1_TrafficRequest, TrafficRequest__Output as _covey_v1_TrafficRequest__Output } from '../../covey/v1/TrafficRequest.ts';
import type { UsersReply as _covey_v1_UsersReply, UsersReply__Output as _covey_v1_UsersReply__Output } from '../../covey/v1/UsersReply.ts';
import type { UsersRequest as _covey_v1_UsersRequest, UsersRequest__Output as _covey_v1_UsersRequest__Output } from '../../covey/v1/UsersRequest.ts';
import type { VolumesReply as _covey_v1_VolumesReply, VolumesReply__Output as _covey_v1_VolumesReply__Output } from '../../covey/v1/VolumesReply.ts';
import type { VolumesRequest as _covey_v1_VolumesRequest, VolumesRequest__Output as _covey_v1_VolumesRequest__Output } from '../../covey/v1/VolumesRequest.ts';
import type { WatchRequest as _covey_v1_WatchRequest, WatchRequest__Output as _covey_v1_WatchRequest__Output } from '../../covey/v1/WatchRequest.ts';
import type { WhoAmIReply as _covey_v1_WhoAmIReply, WhoAmIReply__Output as _covey_v1_WhoAmIReply__Output } from '../../covey/v1/WhoAmIReply.ts';
import type { WhoAmIRequest as _covey_v1_WhoAmIRequest, WhoAmIRequest__Output as _covey_v1_WhoAmIRequest__Output } from '../../covey/v1/WhoAmIRequest.ts';

/**
 * The API for users and their programs. Every peer serves it for the whole cluster.
 * 
 * Errors are gRPC statuses. The status message states what failed. The metadata key `covey-code`
 * contains covey's error code, and `covey-hint` contains the next step, if there is one.
 * docs/reference/errors.md lists all codes. These statuses are common to all calls:
 * 
 * - INVALID_ARGUMENT: the request, a compose file, a CADDYFILE or HAPROXY is invalid.
 * - NOT_FOUND: the app does not exist.
 * - ALREADY_EXISTS: an address, a frontend, a name or a compose project belongs to another app.
 * - ABORTED: another operation holds the app's lock. The message names the holder and start time.
 * - FAILED_PRECONDITION: the cluster's current state does not allow the request.
 * - PERMISSION_DENIED: the caller lacks a permission, which the message names.
 * - UNAVAILABLE: a peer, Consul, Docker, git or a proxy is unreachable.
 * - INTERNAL: a step failed and was undone.
 */
export interface ClusterClient extends grpc.Client {
  /**
   * Returns the details of one app. Fails with NOT_FOUND if the app does not exist.
   */
  App(argument: _covey_v1_AppRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_AppReply__Output>): grpc.ClientUnaryCall;
  App(argument: _covey_v1_AppRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_AppReply__Output>): grpc.ClientUnaryCall;
  App(argument: _covey_v1_AppRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_AppReply__Output>): grpc.ClientUnaryCall;
  App(argument: _covey_v1_AppRequest, callback: grpc.requestCallback<_covey_v1_AppReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the details of one app. Fails with NOT_FOUND if the app does not exist.
   */
  app(argument: _covey_v1_AppRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_AppReply__Output>): grpc.ClientUnaryCall;
  app(argument: _covey_v1_AppRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_AppReply__Output>): grpc.ClientUnaryCall;
  app(argument: _covey_v1_AppRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_AppReply__Output>): grpc.ClientUnaryCall;
  app(argument: _covey_v1_AppRequest, callback: grpc.requestCallback<_covey_v1_AppReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Lists all apps of the cluster, sorted by name.
   */
  Apps(argument: _covey_v1_AppsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_AppsReply__Output>): grpc.ClientUnaryCall;
  Apps(argument: _covey_v1_AppsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_AppsReply__Output>): grpc.ClientUnaryCall;
  Apps(argument: _covey_v1_AppsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_AppsReply__Output>): grpc.ClientUnaryCall;
  Apps(argument: _covey_v1_AppsRequest, callback: grpc.requestCallback<_covey_v1_AppsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists all apps of the cluster, sorted by name.
   */
  apps(argument: _covey_v1_AppsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_AppsReply__Output>): grpc.ClientUnaryCall;
  apps(argument: _covey_v1_AppsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_AppsReply__Output>): grpc.ClientUnaryCall;
  apps(argument: _covey_v1_AppsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_AppsReply__Output>): grpc.ClientUnaryCall;
  apps(argument: _covey_v1_AppsRequest, callback: grpc.requestCallback<_covey_v1_AppsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Backs up an app to the backup store now, and removes its expired backups. The app keeps
   * running. Other operations on the app are blocked only until its volumes are snapshotted.
   */
  Backup(argument: _covey_v1_BackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Backup(argument: _covey_v1_BackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Backs up an app to the backup store now, and removes its expired backups. The app keeps
   * running. Other operations on the app are blocked only until its volumes are snapshotted.
   */
  backup(argument: _covey_v1_BackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  backup(argument: _covey_v1_BackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Backs up the data that exists only in Consul: records, users, tokens, secrets, automatic deploy
   * settings, maintenance flags, swarm keys and the backup schedule.
   */
  BackupCluster(argument: _covey_v1_BackupClusterRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupClusterReply__Output>): grpc.ClientUnaryCall;
  BackupCluster(argument: _covey_v1_BackupClusterRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BackupClusterReply__Output>): grpc.ClientUnaryCall;
  BackupCluster(argument: _covey_v1_BackupClusterRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupClusterReply__Output>): grpc.ClientUnaryCall;
  BackupCluster(argument: _covey_v1_BackupClusterRequest, callback: grpc.requestCallback<_covey_v1_BackupClusterReply__Output>): grpc.ClientUnaryCall;
  /**
   * Backs up the data that exists only in Consul: records, users, tokens, secrets, automatic deploy
   * settings, maintenance flags, swarm keys and the backup schedule.
   */
  backupCluster(argument: _covey_v1_BackupClusterRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupClusterReply__Output>): grpc.ClientUnaryCall;
  backupCluster(argument: _covey_v1_BackupClusterRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BackupClusterReply__Output>): grpc.ClientUnaryCall;
  backupCluster(argument: _covey_v1_BackupClusterRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupClusterReply__Output>): grpc.ClientUnaryCall;
  backupCluster(argument: _covey_v1_BackupClusterRequest, callback: grpc.requestCallback<_covey_v1_BackupClusterReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Returns the backup store's URL, schedule and retention, without its password or credentials.
   */
  BackupStore(argument: _covey_v1_BackupStoreRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  BackupStore(argument: _covey_v1_BackupStoreRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  BackupStore(argument: _covey_v1_BackupStoreRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  BackupStore(argument: _covey_v1_BackupStoreRequest, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the backup store's URL, schedule and retention, without its password or credentials.
   */
  backupStore(argument: _covey_v1_BackupStoreRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  backupStore(argument: _covey_v1_BackupStoreRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  backupStore(argument: _covey_v1_BackupStoreRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  backupStore(argument: _covey_v1_BackupStoreRequest, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Lists the backups of one app, or the newest backup of each app, including apps that no longer
   * exist.
   */
  Backups(argument: _covey_v1_BackupsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupsReply__Output>): grpc.ClientUnaryCall;
  Backups(argument: _covey_v1_BackupsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BackupsReply__Output>): grpc.ClientUnaryCall;
  Backups(argument: _covey_v1_BackupsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupsReply__Output>): grpc.ClientUnaryCall;
  Backups(argument: _covey_v1_BackupsRequest, callback: grpc.requestCallback<_covey_v1_BackupsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists the backups of one app, or the newest backup of each app, including apps that no longer
   * exist.
   */
  backups(argument: _covey_v1_BackupsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupsReply__Output>): grpc.ClientUnaryCall;
  backups(argument: _covey_v1_BackupsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BackupsReply__Output>): grpc.ClientUnaryCall;
  backups(argument: _covey_v1_BackupsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupsReply__Output>): grpc.ClientUnaryCall;
  backups(argument: _covey_v1_BackupsRequest, callback: grpc.requestCallback<_covey_v1_BackupsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Sets which account of the OpenID Connect provider may sign in under a name, and revokes the
   * name's sessions. Fails with NOT_FOUND if the name is neither a user nor bound to an account.
   */
  BindUser(argument: _covey_v1_BindUserRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BindUserReply__Output>): grpc.ClientUnaryCall;
  BindUser(argument: _covey_v1_BindUserRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BindUserReply__Output>): grpc.ClientUnaryCall;
  BindUser(argument: _covey_v1_BindUserRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BindUserReply__Output>): grpc.ClientUnaryCall;
  BindUser(argument: _covey_v1_BindUserRequest, callback: grpc.requestCallback<_covey_v1_BindUserReply__Output>): grpc.ClientUnaryCall;
  /**
   * Sets which account of the OpenID Connect provider may sign in under a name, and revokes the
   * name's sessions. Fails with NOT_FOUND if the name is neither a user nor bound to an account.
   */
  bindUser(argument: _covey_v1_BindUserRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BindUserReply__Output>): grpc.ClientUnaryCall;
  bindUser(argument: _covey_v1_BindUserRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BindUserReply__Output>): grpc.ClientUnaryCall;
  bindUser(argument: _covey_v1_BindUserRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BindUserReply__Output>): grpc.ClientUnaryCall;
  bindUser(argument: _covey_v1_BindUserRequest, callback: grpc.requestCallback<_covey_v1_BindUserReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Creates a writable copy of a volume under a new name, on the app's master. Fails with
   * ALREADY_EXISTS if the name is in use.
   */
  Clone(argument: _covey_v1_CloneRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Clone(argument: _covey_v1_CloneRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Creates a writable copy of a volume under a new name, on the app's master. Fails with
   * ALREADY_EXISTS if the name is in use.
   */
  clone(argument: _covey_v1_CloneRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  clone(argument: _covey_v1_CloneRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Deploys or redeploys an app. Streams a Progress message each time a step changes. The last
   * message contains the outcome. If the deploy fails, it is undone: the app keeps its master,
   * data, record and routes.
   */
  Deploy(argument: _covey_v1_DeployRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Deploy(argument: _covey_v1_DeployRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Deploys or redeploys an app. Streams a Progress message each time a step changes. The last
   * message contains the outcome. If the deploy fails, it is undone: the app keeps its master,
   * data, record and routes.
   */
  deploy(argument: _covey_v1_DeployRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  deploy(argument: _covey_v1_DeployRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Removes an app from the cluster. The snapshots of its volumes are retained.
   */
  Destroy(argument: _covey_v1_DestroyRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Destroy(argument: _covey_v1_DestroyRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Removes an app from the cluster. The snapshots of its volumes are retained.
   */
  destroy(argument: _covey_v1_DestroyRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  destroy(argument: _covey_v1_DestroyRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Runs diagnostic checks on nodes, such as the volume store and the clock, and returns the
   * findings with their fixes. The call changes nothing. An unreachable node is reported as a
   * finding. Fails with NOT_FOUND if the node does not exist.
   */
  Doctor(argument: _covey_v1_DoctorRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  Doctor(argument: _covey_v1_DoctorRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  Doctor(argument: _covey_v1_DoctorRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  Doctor(argument: _covey_v1_DoctorRequest, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  /**
   * Runs diagnostic checks on nodes, such as the volume store and the clock, and returns the
   * findings with their fixes. The call changes nothing. An unreachable node is reported as a
   * finding. Fails with NOT_FOUND if the node does not exist.
   */
  doctor(argument: _covey_v1_DoctorRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  doctor(argument: _covey_v1_DoctorRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  doctor(argument: _covey_v1_DoctorRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  doctor(argument: _covey_v1_DoctorRequest, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Validates and fires a Consul event, like `consul event`. The first message contains the event's
   * ID. With `wait`, another message follows for each state change until the event is done or has
   * failed. If the call is rejected, no event is fired. Errors:
   * 
   * - INVALID_ARGUMENT: the name or the payload is invalid.
   * - FAILED_PRECONDITION: the responding peer has the `events` setting turned off.
   */
  Event(argument: _covey_v1_EventRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FiredEvent__Output>;
  Event(argument: _covey_v1_EventRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FiredEvent__Output>;
  /**
   * Validates and fires a Consul event, like `consul event`. The first message contains the event's
   * ID. With `wait`, another message follows for each state change until the event is done or has
   * failed. If the call is rejected, no event is fired. Errors:
   * 
   * - INVALID_ARGUMENT: the name or the payload is invalid.
   * - FAILED_PRECONDITION: the responding peer has the `events` setting turned off.
   */
  event(argument: _covey_v1_EventRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FiredEvent__Output>;
  event(argument: _covey_v1_EventRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FiredEvent__Output>;
  
  /**
   * Lists the Consul events that peers have recorded, with their states, in the order of their last
   * state change. Events older than a day are deleted if there are more than 1000.
   */
  Events(argument: _covey_v1_EventsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_EventsReply__Output>): grpc.ClientUnaryCall;
  Events(argument: _covey_v1_EventsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_EventsReply__Output>): grpc.ClientUnaryCall;
  Events(argument: _covey_v1_EventsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_EventsReply__Output>): grpc.ClientUnaryCall;
  Events(argument: _covey_v1_EventsRequest, callback: grpc.requestCallback<_covey_v1_EventsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists the Consul events that peers have recorded, with their states, in the order of their last
   * state change. Events older than a day are deleted if there are more than 1000.
   */
  events(argument: _covey_v1_EventsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_EventsReply__Output>): grpc.ClientUnaryCall;
  events(argument: _covey_v1_EventsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_EventsReply__Output>): grpc.ClientUnaryCall;
  events(argument: _covey_v1_EventsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_EventsReply__Output>): grpc.ClientUnaryCall;
  events(argument: _covey_v1_EventsRequest, callback: grpc.requestCallback<_covey_v1_EventsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Runs a command in a running container of an app, on its master or on the specified node. The
   * first request message specifies the command. Later ones contain its standard input, which is
   * closed when the caller closes its stream. Output is streamed as it is written, and the last
   * message contains the exit code. Both the responding peer and the container's node log the
   * caller and the command.
   * 
   * If the caller cancels or disconnects, the peer closes the input and, on a terminal, sends
   * Ctrl-C and Ctrl-D. A command that ignores this runs until it exits, because Docker cannot stop
   * it. Errors:
   * 
   * - NOT_FOUND: the app, service or container does not exist.
   * - INVALID_ARGUMENT: the app has several services and the request specifies none.
   * - FAILED_PRECONDITION: the node is unreachable or runs no services of the app, or the container
   * is not running.
   */
  Exec(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_ExecInput, _covey_v1_ExecOutput__Output>;
  Exec(options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_ExecInput, _covey_v1_ExecOutput__Output>;
  /**
   * Runs a command in a running container of an app, on its master or on the specified node. The
   * first request message specifies the command. Later ones contain its standard input, which is
   * closed when the caller closes its stream. Output is streamed as it is written, and the last
   * message contains the exit code. Both the responding peer and the container's node log the
   * caller and the command.
   * 
   * If the caller cancels or disconnects, the peer closes the input and, on a terminal, sends
   * Ctrl-C and Ctrl-D. A command that ignores this runs until it exits, because Docker cannot stop
   * it. Errors:
   * 
   * - NOT_FOUND: the app, service or container does not exist.
   * - INVALID_ARGUMENT: the app has several services and the request specifies none.
   * - FAILED_PRECONDITION: the node is unreachable or runs no services of the app, or the container
   * is not running.
   */
  exec(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_ExecInput, _covey_v1_ExecOutput__Output>;
  exec(options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_ExecInput, _covey_v1_ExecOutput__Output>;
  
  /**
   * Reads from a replicated volume on the app's master. Streams the entries of a directory, in no
   * particular order, or the contents of a file. The call is read-only and does not follow symbolic
   * links. The caller and the path are logged. Errors:
   * 
   * - NOT_FOUND: the app, snapshot, directory or file does not exist.
   * - FAILED_PRECONDITION: the master is unreachable, the app has no such volume, or the path is
   * neither a directory nor a regular file.
   */
  Files(argument: _covey_v1_FilesRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FilesEvent__Output>;
  Files(argument: _covey_v1_FilesRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FilesEvent__Output>;
  /**
   * Reads from a replicated volume on the app's master. Streams the entries of a directory, in no
   * particular order, or the contents of a file. The call is read-only and does not follow symbolic
   * links. The caller and the path are logged. Errors:
   * 
   * - NOT_FOUND: the app, snapshot, directory or file does not exist.
   * - FAILED_PRECONDITION: the master is unreachable, the app has no such volume, or the path is
   * neither a directory nor a regular file.
   */
  files(argument: _covey_v1_FilesRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FilesEvent__Output>;
  files(argument: _covey_v1_FilesRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FilesEvent__Output>;
  
  /**
   * Turns automatic deploys of an app's branch on or off. New commits are deployed as the user who
   * last made this call, with that user's permissions. Errors:
   * 
   * - NOT_FOUND: the app does not exist.
   * - INVALID_ARGUMENT: `not_between` or `zone` is invalid.
   */
  Follow(argument: _covey_v1_FollowRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_FollowReply__Output>): grpc.ClientUnaryCall;
  Follow(argument: _covey_v1_FollowRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_FollowReply__Output>): grpc.ClientUnaryCall;
  Follow(argument: _covey_v1_FollowRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_FollowReply__Output>): grpc.ClientUnaryCall;
  Follow(argument: _covey_v1_FollowRequest, callback: grpc.requestCallback<_covey_v1_FollowReply__Output>): grpc.ClientUnaryCall;
  /**
   * Turns automatic deploys of an app's branch on or off. New commits are deployed as the user who
   * last made this call, with that user's permissions. Errors:
   * 
   * - NOT_FOUND: the app does not exist.
   * - INVALID_ARGUMENT: `not_between` or `zone` is invalid.
   */
  follow(argument: _covey_v1_FollowRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_FollowReply__Output>): grpc.ClientUnaryCall;
  follow(argument: _covey_v1_FollowRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_FollowReply__Output>): grpc.ClientUnaryCall;
  follow(argument: _covey_v1_FollowRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_FollowReply__Output>): grpc.ClientUnaryCall;
  follow(argument: _covey_v1_FollowRequest, callback: grpc.requestCallback<_covey_v1_FollowReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Lists the past operations of one app or of all apps, with their users and outcomes, in the
   * order in which they finished. The history of a destroyed app is retained for a limited time.
   * Fails with NOT_FOUND if the app does not exist and has no history.
   */
  History(argument: _covey_v1_HistoryRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_HistoryReply__Output>): grpc.ClientUnaryCall;
  History(argument: _covey_v1_HistoryRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_HistoryReply__Output>): grpc.ClientUnaryCall;
  History(argument: _covey_v1_HistoryRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_HistoryReply__Output>): grpc.ClientUnaryCall;
  History(argument: _covey_v1_HistoryRequest, callback: grpc.requestCallback<_covey_v1_HistoryReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists the past operations of one app or of all apps, with their users and outcomes, in the
   * order in which they finished. The history of a destroyed app is retained for a limited time.
   * Fails with NOT_FOUND if the app does not exist and has no history.
   */
  history(argument: _covey_v1_HistoryRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_HistoryReply__Output>): grpc.ClientUnaryCall;
  history(argument: _covey_v1_HistoryRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_HistoryReply__Output>): grpc.ClientUnaryCall;
  history(argument: _covey_v1_HistoryRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_HistoryReply__Output>): grpc.ClientUnaryCall;
  history(argument: _covey_v1_HistoryRequest, callback: grpc.requestCallback<_covey_v1_HistoryReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Permanently removes a live node from the cluster. Its Consul agent leaves and stays stopped,
   * and all nodes are notified. The node keeps serving its current routes until its containers are
   * stopped. Errors:
   * 
   * - NOT_FOUND: the node does not exist.
   * - FAILED_PRECONDITION: an app still uses the node (drain it first), an operation needs it, or
   * the remaining nodes would have no Consul majority.
   */
  Leave(argument: _covey_v1_LeaveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  Leave(argument: _covey_v1_LeaveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  Leave(argument: _covey_v1_LeaveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  Leave(argument: _covey_v1_LeaveRequest, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  /**
   * Permanently removes a live node from the cluster. Its Consul agent leaves and stays stopped,
   * and all nodes are notified. The node keeps serving its current routes until its containers are
   * stopped. Errors:
   * 
   * - NOT_FOUND: the node does not exist.
   * - FAILED_PRECONDITION: an app still uses the node (drain it first), an operation needs it, or
   * the remaining nodes would have no Consul majority.
   */
  leave(argument: _covey_v1_LeaveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  leave(argument: _covey_v1_LeaveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  leave(argument: _covey_v1_LeaveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  leave(argument: _covey_v1_LeaveRequest, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Returns the load of each node over the last 24 hours. The responding peer has data only for the
   * time since it started.
   */
  Loads(argument: _covey_v1_LoadsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LoadsReply__Output>): grpc.ClientUnaryCall;
  Loads(argument: _covey_v1_LoadsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_LoadsReply__Output>): grpc.ClientUnaryCall;
  Loads(argument: _covey_v1_LoadsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LoadsReply__Output>): grpc.ClientUnaryCall;
  Loads(argument: _covey_v1_LoadsRequest, callback: grpc.requestCallback<_covey_v1_LoadsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the load of each node over the last 24 hours. The responding peer has data only for the
   * time since it started.
   */
  loads(argument: _covey_v1_LoadsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LoadsReply__Output>): grpc.ClientUnaryCall;
  loads(argument: _covey_v1_LoadsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_LoadsReply__Output>): grpc.ClientUnaryCall;
  loads(argument: _covey_v1_LoadsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LoadsReply__Output>): grpc.ClientUnaryCall;
  loads(argument: _covey_v1_LoadsRequest, callback: grpc.requestCallback<_covey_v1_LoadsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Streams the logs of an app's containers on its master, or on the specified node. Without
   * `follow`, the lines of all containers are merged in time order. With `follow`, lines are sent
   * as they are written, and new containers are included, even on a new master after a move.
   * Errors:
   * 
   * - NOT_FOUND: the app, service or container does not exist, or the app was destroyed during the
   * call.
   * - FAILED_PRECONDITION: the node is unreachable or runs no services of the app.
   */
  Logs(argument: _covey_v1_LogsRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_LogsEvent__Output>;
  Logs(argument: _covey_v1_LogsRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_LogsEvent__Output>;
  /**
   * Streams the logs of an app's containers on its master, or on the specified node. Without
   * `follow`, the lines of all containers are merged in time order. With `follow`, lines are sent
   * as they are written, and new containers are included, even on a new master after a move.
   * Errors:
   * 
   * - NOT_FOUND: the app, service or container does not exist, or the app was destroyed during the
   * call.
   * - FAILED_PRECONDITION: the node is unreachable or runs no services of the app.
   */
  logs(argument: _covey_v1_LogsRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_LogsEvent__Output>;
  logs(argument: _covey_v1_LogsRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_LogsEvent__Output>;
  
  /**
   * Turns an app's maintenance mode on or off. Every node applies the change within a second.
   */
  Maintenance(argument: _covey_v1_MaintenanceRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_MaintenanceReply__Output>): grpc.ClientUnaryCall;
  Maintenance(argument: _covey_v1_MaintenanceRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_MaintenanceReply__Output>): grpc.ClientUnaryCall;
  Maintenance(argument: _covey_v1_MaintenanceRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_MaintenanceReply__Output>): grpc.ClientUnaryCall;
  Maintenance(argument: _covey_v1_MaintenanceRequest, callback: grpc.requestCallback<_covey_v1_MaintenanceReply__Output>): grpc.ClientUnaryCall;
  /**
   * Turns an app's maintenance mode on or off. Every node applies the change within a second.
   */
  maintenance(argument: _covey_v1_MaintenanceRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_MaintenanceReply__Output>): grpc.ClientUnaryCall;
  maintenance(argument: _covey_v1_MaintenanceRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_MaintenanceReply__Output>): grpc.ClientUnaryCall;
  maintenance(argument: _covey_v1_MaintenanceRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_MaintenanceReply__Output>): grpc.ClientUnaryCall;
  maintenance(argument: _covey_v1_MaintenanceRequest, callback: grpc.requestCallback<_covey_v1_MaintenanceReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Creates a token that authenticates its holder as a user. The token's text is returned only in
   * this response. Errors:
   * 
   * - NOT_FOUND: the user does not exist.
   * - FAILED_PRECONDITION: the user is blocked, or the peers run without TLS.
   */
  MakeToken(argument: _covey_v1_MakeTokenRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_MakeTokenReply__Output>): grpc.ClientUnaryCall;
  MakeToken(argument: _covey_v1_MakeTokenRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_MakeTokenReply__Output>): grpc.ClientUnaryCall;
  MakeToken(argument: _covey_v1_MakeTokenRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_MakeTokenReply__Output>): grpc.ClientUnaryCall;
  MakeToken(argument: _covey_v1_MakeTokenRequest, callback: grpc.requestCallback<_covey_v1_MakeTokenReply__Output>): grpc.ClientUnaryCall;
  /**
   * Creates a token that authenticates its holder as a user. The token's text is returned only in
   * this response. Errors:
   * 
   * - NOT_FOUND: the user does not exist.
   * - FAILED_PRECONDITION: the user is blocked, or the peers run without TLS.
   */
  makeToken(argument: _covey_v1_MakeTokenRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_MakeTokenReply__Output>): grpc.ClientUnaryCall;
  makeToken(argument: _covey_v1_MakeTokenRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_MakeTokenReply__Output>): grpc.ClientUnaryCall;
  makeToken(argument: _covey_v1_MakeTokenRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_MakeTokenReply__Output>): grpc.ClientUnaryCall;
  makeToken(argument: _covey_v1_MakeTokenRequest, callback: grpc.requestCallback<_covey_v1_MakeTokenReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Copies data from one app to another, for each volume that has the same name in both compose
   * files. The source keeps running, and the target is in maintenance mode during the copy. The
   * target's data is first saved in safety snapshots, which the outcome lists. If the migration
   * fails, it is undone and the target keeps its data.
   */
  Migrate(argument: _covey_v1_MigrateRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Migrate(argument: _covey_v1_MigrateRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Copies data from one app to another, for each volume that has the same name in both compose
   * files. The source keeps running, and the target is in maintenance mode during the copy. The
   * target's data is first saved in safety snapshots, which the outcome lists. If the migration
   * fails, it is undone and the target keeps its data.
   */
  migrate(argument: _covey_v1_MigrateRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  migrate(argument: _covey_v1_MigrateRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Lists all nodes of the cluster, sorted by name.
   */
  Nodes(argument: _covey_v1_NodesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodesReply__Output>): grpc.ClientUnaryCall;
  Nodes(argument: _covey_v1_NodesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_NodesReply__Output>): grpc.ClientUnaryCall;
  Nodes(argument: _covey_v1_NodesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodesReply__Output>): grpc.ClientUnaryCall;
  Nodes(argument: _covey_v1_NodesRequest, callback: grpc.requestCallback<_covey_v1_NodesReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists all nodes of the cluster, sorted by name.
   */
  nodes(argument: _covey_v1_NodesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodesReply__Output>): grpc.ClientUnaryCall;
  nodes(argument: _covey_v1_NodesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_NodesReply__Output>): grpc.ClientUnaryCall;
  nodes(argument: _covey_v1_NodesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodesReply__Output>): grpc.ClientUnaryCall;
  nodes(argument: _covey_v1_NodesRequest, callback: grpc.requestCallback<_covey_v1_NodesReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Compares the images and base images of apps with the latest ones in their registries. A master
   * queries the registry at most once every four hours for each image. Registry errors are reported
   * in `AppImage.error`, and unreachable nodes in `problems`. Fails with NOT_FOUND if the app does
   * not exist.
   */
  Outdated(argument: _covey_v1_OutdatedRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  Outdated(argument: _covey_v1_OutdatedRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  Outdated(argument: _covey_v1_OutdatedRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  Outdated(argument: _covey_v1_OutdatedRequest, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  /**
   * Compares the images and base images of apps with the latest ones in their registries. A master
   * queries the registry at most once every four hours for each image. Registry errors are reported
   * in `AppImage.error`, and unreachable nodes in `problems`. Fails with NOT_FOUND if the app does
   * not exist.
   */
  outdated(argument: _covey_v1_OutdatedRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  outdated(argument: _covey_v1_OutdatedRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  outdated(argument: _covey_v1_OutdatedRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  outdated(argument: _covey_v1_OutdatedRequest, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Returns the plan of an operation without running it. This is the same as calling the operation
   * with `plan_only`, but returns a single response without progress messages. The call holds the
   * app's lock. For a deploy or a rollback, a node fetches the release from git, inspects it and
   * removes it again, which can take time. To plan a move, plan a deploy with a different master.
   * Fails with the same errors as the operation.
   */
  Plan(argument: _covey_v1_PlanRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_PlanReply__Output>): grpc.ClientUnaryCall;
  Plan(argument: _covey_v1_PlanRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_PlanReply__Output>): grpc.ClientUnaryCall;
  Plan(argument: _covey_v1_PlanRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_PlanReply__Output>): grpc.ClientUnaryCall;
  Plan(argument: _covey_v1_PlanRequest, callback: grpc.requestCallback<_covey_v1_PlanReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the plan of an operation without running it. This is the same as calling the operation
   * with `plan_only`, but returns a single response without progress messages. The call holds the
   * app's lock. For a deploy or a rollback, a node fetches the release from git, inspects it and
   * removes it again, which can take time. To plan a move, plan a deploy with a different master.
   * Fails with the same errors as the operation.
   */
  plan(argument: _covey_v1_PlanRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_PlanReply__Output>): grpc.ClientUnaryCall;
  plan(argument: _covey_v1_PlanRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_PlanReply__Output>): grpc.ClientUnaryCall;
  plan(argument: _covey_v1_PlanRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_PlanReply__Output>): grpc.ClientUnaryCall;
  plan(argument: _covey_v1_PlanRequest, callback: grpc.requestCallback<_covey_v1_PlanReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Verifies an app's newest backup with a test restore. The call restores the backup into an
   * isolated copy of the app, waits until the copy responds, and removes it. The app itself is not
   * affected. Fails with ABORTED if another test restore is running and `wait` is not set.
   */
  ProveBackup(argument: _covey_v1_ProveBackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  ProveBackup(argument: _covey_v1_ProveBackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Verifies an app's newest backup with a test restore. The call restores the backup into an
   * isolated copy of the app, waits until the copy responds, and removes it. The app itself is not
   * affected. Fails with ABORTED if another test restore is running and `wait` is not set.
   */
  proveBackup(argument: _covey_v1_ProveBackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  proveBackup(argument: _covey_v1_ProveBackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Uploads the commits of a branch to the cluster, without deploying them. The nodes store the
   * commits and share them with each other. To deploy them, call Deploy with the repository URL
   * `covey:NAME`.
   * 
   * The first request message describes the push. The first response names the commit that the
   * cluster already has. The caller then sends the missing objects as a git pack, and the last
   * response lists the nodes that have the new commit. Errors:
   * 
   * - FAILED_PRECONDITION: the push is not a fast-forward and `force` is not set, the branch is too
   * large, or a node is unreachable.
   * - ABORTED: another push to the branch happened concurrently.
   * - INVALID_ARGUMENT: the pack is incomplete.
   */
  Push(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_PushInput, _covey_v1_PushOutput__Output>;
  Push(options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_PushInput, _covey_v1_PushOutput__Output>;
  /**
   * Uploads the commits of a branch to the cluster, without deploying them. The nodes store the
   * commits and share them with each other. To deploy them, call Deploy with the repository URL
   * `covey:NAME`.
   * 
   * The first request message describes the push. The first response names the commit that the
   * cluster already has. The caller then sends the missing objects as a git pack, and the last
   * response lists the nodes that have the new commit. Errors:
   * 
   * - FAILED_PRECONDITION: the push is not a fast-forward and `force` is not set, the branch is too
   * large, or a node is unreachable.
   * - ABORTED: another push to the branch happened concurrently.
   * - INVALID_ARGUMENT: the pack is incomplete.
   */
  push(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_PushInput, _covey_v1_PushOutput__Output>;
  push(options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_PushInput, _covey_v1_PushOutput__Output>;
  
  /**
   * Lists record conflicts, sorted by app name. An app has a conflict if its record is missing from
   * Consul although no operation removed it, or if Consul has an older record than the nodes. Every
   * node uses the last known record until the conflict is resolved.
   */
  Records(argument: _covey_v1_RecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  Records(argument: _covey_v1_RecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  Records(argument: _covey_v1_RecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  Records(argument: _covey_v1_RecordsRequest, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists record conflicts, sorted by app name. An app has a conflict if its record is missing from
   * Consul although no operation removed it, or if Consul has an older record than the nodes. Every
   * node uses the last known record until the conflict is resolved.
   */
  records(argument: _covey_v1_RecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  records(argument: _covey_v1_RecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  records(argument: _covey_v1_RecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  records(argument: _covey_v1_RecordsRequest, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Lists an app's current release and the releases that it can roll back to, oldest first. Fails
   * with NOT_FOUND if the app does not exist.
   */
  Releases(argument: _covey_v1_ReleasesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_ReleasesReply__Output>): grpc.ClientUnaryCall;
  Releases(argument: _covey_v1_ReleasesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_ReleasesReply__Output>): grpc.ClientUnaryCall;
  Releases(argument: _covey_v1_ReleasesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_ReleasesReply__Output>): grpc.ClientUnaryCall;
  Releases(argument: _covey_v1_ReleasesRequest, callback: grpc.requestCallback<_covey_v1_ReleasesReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists an app's current release and the releases that it can roll back to, oldest first. Fails
   * with NOT_FOUND if the app does not exist.
   */
  releases(argument: _covey_v1_ReleasesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_ReleasesReply__Output>): grpc.ClientUnaryCall;
  releases(argument: _covey_v1_ReleasesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_ReleasesReply__Output>): grpc.ClientUnaryCall;
  releases(argument: _covey_v1_ReleasesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_ReleasesReply__Output>): grpc.ClientUnaryCall;
  releases(argument: _covey_v1_ReleasesRequest, callback: grpc.requestCallback<_covey_v1_ReleasesReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Removes a permanently lost node from the cluster. Operations stop waiting for the node, and it
   * no longer affects the Consul majority. A node that has already left is removed from every
   * node's member list. Errors:
   * 
   * - NOT_FOUND: the node does not exist.
   * - FAILED_PRECONDITION: the node is alive, or an app still uses it.
   * - DEADLINE_EXCEEDED: some nodes may still list the node. Repeat the call to finish the removal.
   */
  RemoveNode(argument: _covey_v1_RemoveNodeRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveNodeReply__Output>): grpc.ClientUnaryCall;
  RemoveNode(argument: _covey_v1_RemoveNodeRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RemoveNodeReply__Output>): grpc.ClientUnaryCall;
  RemoveNode(argument: _covey_v1_RemoveNodeRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveNodeReply__Output>): grpc.ClientUnaryCall;
  RemoveNode(argument: _covey_v1_RemoveNodeRequest, callback: grpc.requestCallback<_covey_v1_RemoveNodeReply__Output>): grpc.ClientUnaryCall;
  /**
   * Removes a permanently lost node from the cluster. Operations stop waiting for the node, and it
   * no longer affects the Consul majority. A node that has already left is removed from every
   * node's member list. Errors:
   * 
   * - NOT_FOUND: the node does not exist.
   * - FAILED_PRECONDITION: the node is alive, or an app still uses it.
   * - DEADLINE_EXCEEDED: some nodes may still list the node. Repeat the call to finish the removal.
   */
  removeNode(argument: _covey_v1_RemoveNodeRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveNodeReply__Output>): grpc.ClientUnaryCall;
  removeNode(argument: _covey_v1_RemoveNodeRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RemoveNodeReply__Output>): grpc.ClientUnaryCall;
  removeNode(argument: _covey_v1_RemoveNodeRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveNodeReply__Output>): grpc.ClientUnaryCall;
  removeNode(argument: _covey_v1_RemoveNodeRequest, callback: grpc.requestCallback<_covey_v1_RemoveNodeReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Removes a secret of an app. Errors:
   * 
   * - NOT_FOUND: the secret does not exist.
   * - FAILED_PRECONDITION: the running release uses the secret and `force` is not set.
   */
  RemoveSecret(argument: _covey_v1_RemoveSecretRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveSecretReply__Output>): grpc.ClientUnaryCall;
  RemoveSecret(argument: _covey_v1_RemoveSecretRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RemoveSecretReply__Output>): grpc.ClientUnaryCall;
  RemoveSecret(argument: _covey_v1_RemoveSecretRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveSecretReply__Output>): grpc.ClientUnaryCall;
  RemoveSecret(argument: _covey_v1_RemoveSecretRequest, callback: grpc.requestCallback<_covey_v1_RemoveSecretReply__Output>): grpc.ClientUnaryCall;
  /**
   * Removes a secret of an app. Errors:
   * 
   * - NOT_FOUND: the secret does not exist.
   * - FAILED_PRECONDITION: the running release uses the secret and `force` is not set.
   */
  removeSecret(argument: _covey_v1_RemoveSecretRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveSecretReply__Output>): grpc.ClientUnaryCall;
  removeSecret(argument: _covey_v1_RemoveSecretRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RemoveSecretReply__Output>): grpc.ClientUnaryCall;
  removeSecret(argument: _covey_v1_RemoveSecretRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveSecretReply__Output>): grpc.ClientUnaryCall;
  removeSecret(argument: _covey_v1_RemoveSecretRequest, callback: grpc.requestCallback<_covey_v1_RemoveSecretReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Revokes a token immediately on every node. Fails with NOT_FOUND if the token does not exist.
   */
  RemoveToken(argument: _covey_v1_RemoveTokenRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveTokenReply__Output>): grpc.ClientUnaryCall;
  RemoveToken(argument: _covey_v1_RemoveTokenRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RemoveTokenReply__Output>): grpc.ClientUnaryCall;
  RemoveToken(argument: _covey_v1_RemoveTokenRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveTokenReply__Output>): grpc.ClientUnaryCall;
  RemoveToken(argument: _covey_v1_RemoveTokenRequest, callback: grpc.requestCallback<_covey_v1_RemoveTokenReply__Output>): grpc.ClientUnaryCall;
  /**
   * Revokes a token immediately on every node. Fails with NOT_FOUND if the token does not exist.
   */
  removeToken(argument: _covey_v1_RemoveTokenRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveTokenReply__Output>): grpc.ClientUnaryCall;
  removeToken(argument: _covey_v1_RemoveTokenRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RemoveTokenReply__Output>): grpc.ClientUnaryCall;
  removeToken(argument: _covey_v1_RemoveTokenRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveTokenReply__Output>): grpc.ClientUnaryCall;
  removeToken(argument: _covey_v1_RemoveTokenRequest, callback: grpc.requestCallback<_covey_v1_RemoveTokenReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Removes a user and revokes their tokens. The user's certificate is rejected from then on, and
   * their apps keep running. Fails with NOT_FOUND if the user does not exist.
   */
  RemoveUser(argument: _covey_v1_RemoveUserRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveUserReply__Output>): grpc.ClientUnaryCall;
  RemoveUser(argument: _covey_v1_RemoveUserRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RemoveUserReply__Output>): grpc.ClientUnaryCall;
  RemoveUser(argument: _covey_v1_RemoveUserRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveUserReply__Output>): grpc.ClientUnaryCall;
  RemoveUser(argument: _covey_v1_RemoveUserRequest, callback: grpc.requestCallback<_covey_v1_RemoveUserReply__Output>): grpc.ClientUnaryCall;
  /**
   * Removes a user and revokes their tokens. The user's certificate is rejected from then on, and
   * their apps keep running. Fails with NOT_FOUND if the user does not exist.
   */
  removeUser(argument: _covey_v1_RemoveUserRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveUserReply__Output>): grpc.ClientUnaryCall;
  removeUser(argument: _covey_v1_RemoveUserRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RemoveUserReply__Output>): grpc.ClientUnaryCall;
  removeUser(argument: _covey_v1_RemoveUserRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RemoveUserReply__Output>): grpc.ClientUnaryCall;
  removeUser(argument: _covey_v1_RemoveUserRequest, callback: grpc.requestCallback<_covey_v1_RemoveUserReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Returns the proxy configuration that the records produce for a node, or its differences from
   * the node's live configuration. The call is read-only. Fails with NOT_FOUND if the app or the
   * node does not exist.
   */
  Render(argument: _covey_v1_RenderRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  Render(argument: _covey_v1_RenderRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  Render(argument: _covey_v1_RenderRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  Render(argument: _covey_v1_RenderRequest, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the proxy configuration that the records produce for a node, or its differences from
   * the node's live configuration. The call is read-only. Fails with NOT_FOUND if the app or the
   * node does not exist.
   */
  render(argument: _covey_v1_RenderRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  render(argument: _covey_v1_RenderRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  render(argument: _covey_v1_RenderRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  render(argument: _covey_v1_RenderRequest, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Restores an app's volumes from snapshots on its master, or from a backup. The current data is
   * first saved in safety snapshots, which the outcome lists. If the restore fails, it is undone
   * and the app keeps its data.
   */
  Restore(argument: _covey_v1_RestoreRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Restore(argument: _covey_v1_RestoreRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Restores an app's volumes from snapshots on its master, or from a backup. The current data is
   * first saved in safety snapshots, which the outcome lists. If the restore fails, it is undone
   * and the app keeps its data.
   */
  restore(argument: _covey_v1_RestoreRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  restore(argument: _covey_v1_RestoreRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Restores Consul data from a backup that BackupCluster created, or lists the entries that would
   * be restored. Existing entries are replaced only if `overwrite` is set. App records are not
   * restored: call Restore for each app. Fails with NOT_FOUND if the backup does not exist.
   */
  RestoreCluster(argument: _covey_v1_RestoreClusterRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RestoreClusterReply__Output>): grpc.ClientUnaryCall;
  RestoreCluster(argument: _covey_v1_RestoreClusterRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RestoreClusterReply__Output>): grpc.ClientUnaryCall;
  RestoreCluster(argument: _covey_v1_RestoreClusterRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RestoreClusterReply__Output>): grpc.ClientUnaryCall;
  RestoreCluster(argument: _covey_v1_RestoreClusterRequest, callback: grpc.requestCallback<_covey_v1_RestoreClusterReply__Output>): grpc.ClientUnaryCall;
  /**
   * Restores Consul data from a backup that BackupCluster created, or lists the entries that would
   * be restored. Existing entries are replaced only if `overwrite` is set. App records are not
   * restored: call Restore for each app. Fails with NOT_FOUND if the backup does not exist.
   */
  restoreCluster(argument: _covey_v1_RestoreClusterRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RestoreClusterReply__Output>): grpc.ClientUnaryCall;
  restoreCluster(argument: _covey_v1_RestoreClusterRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RestoreClusterReply__Output>): grpc.ClientUnaryCall;
  restoreCluster(argument: _covey_v1_RestoreClusterRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RestoreClusterReply__Output>): grpc.ClientUnaryCall;
  restoreCluster(argument: _covey_v1_RestoreClusterRequest, callback: grpc.requestCallback<_covey_v1_RestoreClusterReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Rolls an app's code and data back to an earlier release, without changing its nodes. The
   * current release and its data are retained, so a second rollback undoes the first. If the
   * rollback fails, it is undone. Fails with FAILED_PRECONDITION if the master is unreachable or is
   * missing a snapshot of that release.
   */
  Rollback(argument: _covey_v1_RollbackRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Rollback(argument: _covey_v1_RollbackRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Rolls an app's code and data back to an earlier release, without changing its nodes. The
   * current release and its data are retained, so a second rollback undoes the first. If the
   * rollback fails, it is undone. Fails with FAILED_PRECONDITION if the master is unreachable or is
   * missing a snapshot of that release.
   */
  rollback(argument: _covey_v1_RollbackRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  rollback(argument: _covey_v1_RollbackRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Returns the root certificate of the cluster's internal CA. Clients must trust it to connect to
   * sites that have no public certificate. Fails with NOT_FOUND if no node has published a root
   * yet.
   */
  RootCertificate(argument: _covey_v1_RootCertificateRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RootCertificateReply__Output>): grpc.ClientUnaryCall;
  RootCertificate(argument: _covey_v1_RootCertificateRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RootCertificateReply__Output>): grpc.ClientUnaryCall;
  RootCertificate(argument: _covey_v1_RootCertificateRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RootCertificateReply__Output>): grpc.ClientUnaryCall;
  RootCertificate(argument: _covey_v1_RootCertificateRequest, callback: grpc.requestCallback<_covey_v1_RootCertificateReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the root certificate of the cluster's internal CA. Clients must trust it to connect to
   * sites that have no public certificate. Fails with NOT_FOUND if no node has published a root
   * yet.
   */
  rootCertificate(argument: _covey_v1_RootCertificateRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RootCertificateReply__Output>): grpc.ClientUnaryCall;
  rootCertificate(argument: _covey_v1_RootCertificateRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RootCertificateReply__Output>): grpc.ClientUnaryCall;
  rootCertificate(argument: _covey_v1_RootCertificateRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RootCertificateReply__Output>): grpc.ClientUnaryCall;
  rootCertificate(argument: _covey_v1_RootCertificateRequest, callback: grpc.requestCallback<_covey_v1_RootCertificateReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Re-encrypts all secrets with a new key. Every live node receives the key before the first value
   * is written. If an earlier rotation was interrupted, the call finishes it.
   */
  RotateSecrets(argument: _covey_v1_RotateSecretsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RotateSecretsReply__Output>): grpc.ClientUnaryCall;
  RotateSecrets(argument: _covey_v1_RotateSecretsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RotateSecretsReply__Output>): grpc.ClientUnaryCall;
  RotateSecrets(argument: _covey_v1_RotateSecretsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RotateSecretsReply__Output>): grpc.ClientUnaryCall;
  RotateSecrets(argument: _covey_v1_RotateSecretsRequest, callback: grpc.requestCallback<_covey_v1_RotateSecretsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Re-encrypts all secrets with a new key. Every live node receives the key before the first value
   * is written. If an earlier rotation was interrupted, the call finishes it.
   */
  rotateSecrets(argument: _covey_v1_RotateSecretsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RotateSecretsReply__Output>): grpc.ClientUnaryCall;
  rotateSecrets(argument: _covey_v1_RotateSecretsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RotateSecretsReply__Output>): grpc.ClientUnaryCall;
  rotateSecrets(argument: _covey_v1_RotateSecretsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RotateSecretsReply__Output>): grpc.ClientUnaryCall;
  rotateSecrets(argument: _covey_v1_RotateSecretsRequest, callback: grpc.requestCallback<_covey_v1_RotateSecretsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Lists an app's secrets, including those that its services request but that are not set. Values
   * are never returned. The app does not have to be deployed yet.
   */
  Secrets(argument: _covey_v1_SecretsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SecretsReply__Output>): grpc.ClientUnaryCall;
  Secrets(argument: _covey_v1_SecretsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SecretsReply__Output>): grpc.ClientUnaryCall;
  Secrets(argument: _covey_v1_SecretsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SecretsReply__Output>): grpc.ClientUnaryCall;
  Secrets(argument: _covey_v1_SecretsRequest, callback: grpc.requestCallback<_covey_v1_SecretsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists an app's secrets, including those that its services request but that are not set. Values
   * are never returned. The app does not have to be deployed yet.
   */
  secrets(argument: _covey_v1_SecretsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SecretsReply__Output>): grpc.ClientUnaryCall;
  secrets(argument: _covey_v1_SecretsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SecretsReply__Output>): grpc.ClientUnaryCall;
  secrets(argument: _covey_v1_SecretsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SecretsReply__Output>): grpc.ClientUnaryCall;
  secrets(argument: _covey_v1_SecretsRequest, callback: grpc.requestCallback<_covey_v1_SecretsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Sets the backup store's URL, schedule and retention. A new store is tested before it takes
   * effect, and a restic repository is created if it has none. Errors:
   * 
   * - FAILED_PRECONDITION: the password is wrong, or the store contains backups of another cluster.
   * - UNAVAILABLE: the store is unreachable or full.
   */
  SetBackupStore(argument: _covey_v1_SetBackupStoreRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  SetBackupStore(argument: _covey_v1_SetBackupStoreRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  SetBackupStore(argument: _covey_v1_SetBackupStoreRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  SetBackupStore(argument: _covey_v1_SetBackupStoreRequest, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  /**
   * Sets the backup store's URL, schedule and retention. A new store is tested before it takes
   * effect, and a restic repository is created if it has none. Errors:
   * 
   * - FAILED_PRECONDITION: the password is wrong, or the store contains backups of another cluster.
   * - UNAVAILABLE: the store is unreachable or full.
   */
  setBackupStore(argument: _covey_v1_SetBackupStoreRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  setBackupStore(argument: _covey_v1_SetBackupStoreRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  setBackupStore(argument: _covey_v1_SetBackupStoreRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  setBackupStore(argument: _covey_v1_SetBackupStoreRequest, callback: grpc.requestCallback<_covey_v1_BackupStoreReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Creates or changes a secret of an app. Services that use it receive the value the next time
   * that covey starts them, for example in a deploy. Fails with NOT_FOUND if the app does not exist
   * and the name is not a valid app name.
   */
  SetSecret(argument: _covey_v1_SetSecretRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SetSecretReply__Output>): grpc.ClientUnaryCall;
  SetSecret(argument: _covey_v1_SetSecretRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SetSecretReply__Output>): grpc.ClientUnaryCall;
  SetSecret(argument: _covey_v1_SetSecretRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SetSecretReply__Output>): grpc.ClientUnaryCall;
  SetSecret(argument: _covey_v1_SetSecretRequest, callback: grpc.requestCallback<_covey_v1_SetSecretReply__Output>): grpc.ClientUnaryCall;
  /**
   * Creates or changes a secret of an app. Services that use it receive the value the next time
   * that covey starts them, for example in a deploy. Fails with NOT_FOUND if the app does not exist
   * and the name is not a valid app name.
   */
  setSecret(argument: _covey_v1_SetSecretRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SetSecretReply__Output>): grpc.ClientUnaryCall;
  setSecret(argument: _covey_v1_SetSecretRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SetSecretReply__Output>): grpc.ClientUnaryCall;
  setSecret(argument: _covey_v1_SetSecretRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SetSecretReply__Output>): grpc.ClientUnaryCall;
  setSecret(argument: _covey_v1_SetSecretRequest, callback: grpc.requestCallback<_covey_v1_SetSecretReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Creates a user, or replaces all settings of a user. The change takes effect immediately on
   * every node, including for calls in progress. Errors:
   * 
   * - ALREADY_EXISTS: a user with that name already exists.
   * - FAILED_PRECONDITION: the user was changed or removed concurrently. Nothing was changed.
   */
  SetUser(argument: _covey_v1_SetUserRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SetUserReply__Output>): grpc.ClientUnaryCall;
  SetUser(argument: _covey_v1_SetUserRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SetUserReply__Output>): grpc.ClientUnaryCall;
  SetUser(argument: _covey_v1_SetUserRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SetUserReply__Output>): grpc.ClientUnaryCall;
  SetUser(argument: _covey_v1_SetUserRequest, callback: grpc.requestCallback<_covey_v1_SetUserReply__Output>): grpc.ClientUnaryCall;
  /**
   * Creates a user, or replaces all settings of a user. The change takes effect immediately on
   * every node, including for calls in progress. Errors:
   * 
   * - ALREADY_EXISTS: a user with that name already exists.
   * - FAILED_PRECONDITION: the user was changed or removed concurrently. Nothing was changed.
   */
  setUser(argument: _covey_v1_SetUserRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SetUserReply__Output>): grpc.ClientUnaryCall;
  setUser(argument: _covey_v1_SetUserRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SetUserReply__Output>): grpc.ClientUnaryCall;
  setUser(argument: _covey_v1_SetUserRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SetUserReply__Output>): grpc.ClientUnaryCall;
  setUser(argument: _covey_v1_SetUserRequest, callback: grpc.requestCallback<_covey_v1_SetUserReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Resolves record conflicts and returns the affected apps. Errors:
   * 
   * - NOT_FOUND: one of the apps has no conflict. Nothing was changed.
   * - ABORTED: an operation is running on an app, or its record has changed. The apps before it in
   * the list were resolved.
   * - FAILED_PRECONDITION: the master in a record to accept is not alive or is missing data of the
   * app. Nothing was changed.
   */
  SettleRecords(argument: _covey_v1_SettleRecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  SettleRecords(argument: _covey_v1_SettleRecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  SettleRecords(argument: _covey_v1_SettleRecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  SettleRecords(argument: _covey_v1_SettleRecordsRequest, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Resolves record conflicts and returns the affected apps. Errors:
   * 
   * - NOT_FOUND: one of the apps has no conflict. Nothing was changed.
   * - ABORTED: an operation is running on an app, or its record has changed. The apps before it in
   * the list were resolved.
   * - FAILED_PRECONDITION: the master in a record to accept is not alive or is missing data of the
   * app. Nothing was changed.
   */
  settleRecords(argument: _covey_v1_SettleRecordsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  settleRecords(argument: _covey_v1_SettleRecordsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  settleRecords(argument: _covey_v1_SettleRecordsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  settleRecords(argument: _covey_v1_SettleRecordsRequest, callback: grpc.requestCallback<_covey_v1_RecordsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Creates a snapshot of each replicated volume of an app on its master. The outcome lists the new
   * snapshots.
   */
  Snapshot(argument: _covey_v1_SnapshotRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Snapshot(argument: _covey_v1_SnapshotRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Creates a snapshot of each replicated volume of an app on its master. The outcome lists the new
   * snapshots.
   */
  snapshot(argument: _covey_v1_SnapshotRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  snapshot(argument: _covey_v1_SnapshotRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Lists the snapshots of an app's volumes on all nodes, oldest first. This also works for an app
   * that has no record but has left snapshots behind. Fails with NOT_FOUND if the node does not
   * exist, or if the app does not exist and has no snapshots.
   */
  Snapshots(argument: _covey_v1_SnapshotsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SnapshotsReply__Output>): grpc.ClientUnaryCall;
  Snapshots(argument: _covey_v1_SnapshotsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SnapshotsReply__Output>): grpc.ClientUnaryCall;
  Snapshots(argument: _covey_v1_SnapshotsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SnapshotsReply__Output>): grpc.ClientUnaryCall;
  Snapshots(argument: _covey_v1_SnapshotsRequest, callback: grpc.requestCallback<_covey_v1_SnapshotsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists the snapshots of an app's volumes on all nodes, oldest first. This also works for an app
   * that has no record but has left snapshots behind. Fails with NOT_FOUND if the node does not
   * exist, or if the app does not exist and has no snapshots.
   */
  snapshots(argument: _covey_v1_SnapshotsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SnapshotsReply__Output>): grpc.ClientUnaryCall;
  snapshots(argument: _covey_v1_SnapshotsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SnapshotsReply__Output>): grpc.ClientUnaryCall;
  snapshots(argument: _covey_v1_SnapshotsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SnapshotsReply__Output>): grpc.ClientUnaryCall;
  snapshots(argument: _covey_v1_SnapshotsRequest, callback: grpc.requestCallback<_covey_v1_SnapshotsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Returns the state of each node and all problems of the cluster.
   */
  Status(argument: _covey_v1_StatusRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_StatusReply__Output>): grpc.ClientUnaryCall;
  Status(argument: _covey_v1_StatusRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_StatusReply__Output>): grpc.ClientUnaryCall;
  Status(argument: _covey_v1_StatusRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_StatusReply__Output>): grpc.ClientUnaryCall;
  Status(argument: _covey_v1_StatusRequest, callback: grpc.requestCallback<_covey_v1_StatusReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the state of each node and all problems of the cluster.
   */
  status(argument: _covey_v1_StatusRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_StatusReply__Output>): grpc.ClientUnaryCall;
  status(argument: _covey_v1_StatusRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_StatusReply__Output>): grpc.ClientUnaryCall;
  status(argument: _covey_v1_StatusRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_StatusReply__Output>): grpc.ClientUnaryCall;
  status(argument: _covey_v1_StatusRequest, callback: grpc.requestCallback<_covey_v1_StatusReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Streams all Progress messages of a deploy, destroy, migration or rollback from its start, as
   * the caller that started it receives them. The stream finishes when the operation does, with the
   * operation's error if it fails. Fails with NOT_FOUND if the operation does not exist or its
   * coordinator no longer has the messages.
   */
  Steps(argument: _covey_v1_StepsRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Steps(argument: _covey_v1_StepsRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Streams all Progress messages of a deploy, destroy, migration or rollback from its start, as
   * the caller that started it receives them. The stream finishes when the operation does, with the
   * operation's error if it fails. Fails with NOT_FOUND if the operation does not exist or its
   * coordinator no longer has the messages.
   */
  steps(argument: _covey_v1_StepsRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  steps(argument: _covey_v1_StepsRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Lists tokens, oldest first. The secret part of a token is not stored, so it is not returned.
   */
  Tokens(argument: _covey_v1_TokensRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TokensReply__Output>): grpc.ClientUnaryCall;
  Tokens(argument: _covey_v1_TokensRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_TokensReply__Output>): grpc.ClientUnaryCall;
  Tokens(argument: _covey_v1_TokensRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TokensReply__Output>): grpc.ClientUnaryCall;
  Tokens(argument: _covey_v1_TokensRequest, callback: grpc.requestCallback<_covey_v1_TokensReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists tokens, oldest first. The secret part of a token is not stored, so it is not returned.
   */
  tokens(argument: _covey_v1_TokensRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TokensReply__Output>): grpc.ClientUnaryCall;
  tokens(argument: _covey_v1_TokensRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_TokensReply__Output>): grpc.ClientUnaryCall;
  tokens(argument: _covey_v1_TokensRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TokensReply__Output>): grpc.ClientUnaryCall;
  tokens(argument: _covey_v1_TokensRequest, callback: grpc.requestCallback<_covey_v1_TokensReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Returns the request statistics of an app's sites over the last 24 hours, and the resource usage
   * of its containers. Each node's peer has data only for the time since it started. Fails with
   * NOT_FOUND if the app does not exist.
   */
  Traffic(argument: _covey_v1_TrafficRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  Traffic(argument: _covey_v1_TrafficRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  Traffic(argument: _covey_v1_TrafficRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  Traffic(argument: _covey_v1_TrafficRequest, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the request statistics of an app's sites over the last 24 hours, and the resource usage
   * of its containers. Each node's peer has data only for the time since it started. Fails with
   * NOT_FOUND if the app does not exist.
   */
  traffic(argument: _covey_v1_TrafficRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  traffic(argument: _covey_v1_TrafficRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  traffic(argument: _covey_v1_TrafficRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  traffic(argument: _covey_v1_TrafficRequest, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Lists the cluster's users. An operator certificate whose name matches no user has the admin
   * role.
   */
  Users(argument: _covey_v1_UsersRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_UsersReply__Output>): grpc.ClientUnaryCall;
  Users(argument: _covey_v1_UsersRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_UsersReply__Output>): grpc.ClientUnaryCall;
  Users(argument: _covey_v1_UsersRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_UsersReply__Output>): grpc.ClientUnaryCall;
  Users(argument: _covey_v1_UsersRequest, callback: grpc.requestCallback<_covey_v1_UsersReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists the cluster's users. An operator certificate whose name matches no user has the admin
   * role.
   */
  users(argument: _covey_v1_UsersRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_UsersReply__Output>): grpc.ClientUnaryCall;
  users(argument: _covey_v1_UsersRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_UsersReply__Output>): grpc.ClientUnaryCall;
  users(argument: _covey_v1_UsersRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_UsersReply__Output>): grpc.ClientUnaryCall;
  users(argument: _covey_v1_UsersRequest, callback: grpc.requestCallback<_covey_v1_UsersReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Lists the replicated volumes of one app or of all apps. Fails with NOT_FOUND if the app does
   * not exist.
   */
  Volumes(argument: _covey_v1_VolumesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_VolumesReply__Output>): grpc.ClientUnaryCall;
  Volumes(argument: _covey_v1_VolumesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_VolumesReply__Output>): grpc.ClientUnaryCall;
  Volumes(argument: _covey_v1_VolumesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_VolumesReply__Output>): grpc.ClientUnaryCall;
  Volumes(argument: _covey_v1_VolumesRequest, callback: grpc.requestCallback<_covey_v1_VolumesReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists the replicated volumes of one app or of all apps. Fails with NOT_FOUND if the app does
   * not exist.
   */
  volumes(argument: _covey_v1_VolumesRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_VolumesReply__Output>): grpc.ClientUnaryCall;
  volumes(argument: _covey_v1_VolumesRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_VolumesReply__Output>): grpc.ClientUnaryCall;
  volumes(argument: _covey_v1_VolumesRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_VolumesReply__Output>): grpc.ClientUnaryCall;
  volumes(argument: _covey_v1_VolumesRequest, callback: grpc.requestCallback<_covey_v1_VolumesReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Streams cluster events as the responding peer observes them, until the caller cancels. The
   * first message has the kind "watch.begun", and all later events follow it. If the caller reads
   * too slowly, the peer buffers the newest 1000 events and sends "watch.missed" to report the gap.
   * Fails with INVALID_ARGUMENT if a requested kind does not exist.
   */
  Watch(argument: _covey_v1_WatchRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Occurrence__Output>;
  Watch(argument: _covey_v1_WatchRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Occurrence__Output>;
  /**
   * Streams cluster events as the responding peer observes them, until the caller cancels. The
   * first message has the kind "watch.begun", and all later events follow it. If the caller reads
   * too slowly, the peer buffers the newest 1000 events and sends "watch.missed" to report the gap.
   * Fails with INVALID_ARGUMENT if a requested kind does not exist.
   */
  watch(argument: _covey_v1_WatchRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Occurrence__Output>;
  watch(argument: _covey_v1_WatchRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Occurrence__Output>;
  
  /**
   * Returns the caller's name, role and limits.
   */
  WhoAmI(argument: _covey_v1_WhoAmIRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_WhoAmIReply__Output>): grpc.ClientUnaryCall;
  WhoAmI(argument: _covey_v1_WhoAmIRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_WhoAmIReply__Output>): grpc.ClientUnaryCall;
  WhoAmI(argument: _covey_v1_WhoAmIRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_WhoAmIReply__Output>): grpc.ClientUnaryCall;
  WhoAmI(argument: _covey_v1_WhoAmIRequest, callback: grpc.requestCallback<_covey_v1_WhoAmIReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the caller's name, role and limits.
   */
  whoAmI(argument: _covey_v1_WhoAmIRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_WhoAmIReply__Output>): grpc.ClientUnaryCall;
  whoAmI(argument: _covey_v1_WhoAmIRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_WhoAmIReply__Output>): grpc.ClientUnaryCall;
  whoAmI(argument: _covey_v1_WhoAmIRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_WhoAmIReply__Output>): grpc.ClientUnaryCall;
  whoAmI(argument: _covey_v1_WhoAmIRequest, callback: grpc.requestCallback<_covey_v1_WhoAmIReply__Output>): grpc.ClientUnaryCall;
  
}

/**
 * The API for users and their programs. Every peer serves it for the whole cluster.
 * 
 * Errors are gRPC statuses. The status message states what failed. The metadata key `covey-code`
 * contains covey's error code, and `covey-hint` contains the next step, if there is one.
 * docs/reference/errors.md lists all codes. These statuses are common to all calls:
 * 
 * - INVALID_ARGUMENT: the request, a compose file, a CADDYFILE or HAPROXY is invalid.
 * - NOT_FOUND: the app does not exist.
 * - ALREADY_EXISTS: an address, a frontend, a name or a compose project belongs to another app.
 * - ABORTED: another operation holds the app's lock. The message names the holder and start time.
 * - FAILED_PRECONDITION: the cluster's current state does not allow the request.
 * - PERMISSION_DENIED: the caller lacks a permission, which the message names.
 * - UNAVAILABLE: a peer, Consul, Docker, git or a proxy is unreachable.
 * - INTERNAL: a step failed and was undone.
 */
export interface ClusterHandlers extends grpc.UntypedServiceImplementation {
  /**
   * Returns the details of one app. Fails with NOT_FOUND if the app does not exist.
   */
  App: grpc.handleUnaryCall<_covey_v1_AppRequest__Output, _covey_v1_AppReply>;
  
  /**
   * Lists all apps of the cluster, sorted by name.
   */
  Apps: grpc.handleUnaryCall<_covey_v1_AppsRequest__Output, _covey_v1_AppsReply>;
  
  /**
   * Backs up an app to the backup store now, and removes its expired backups. The app keeps
   * running. Other operations on the app are blocked only until its volumes are snapshotted.
   */
  Backup: grpc.handleServerStreamingCall<_covey_v1_BackupRequest__Output, _covey_v1_Progress>;
  
  /**
   * Backs up the data that exists only in Consul: records, users, tokens, secrets, automatic deploy
   * settings, maintenance flags, swarm keys and the backup schedule.
   */
  BackupCluster: grpc.handleUnaryCall<_covey_v1_BackupClusterRequest__Output, _covey_v1_BackupClusterReply>;
  
  /**
   * Returns the backup store's URL, schedule and retention, without its password or credentials.
   */
  BackupStore: grpc.handleUnaryCall<_covey_v1_BackupStoreRequest__Output, _covey_v1_BackupStoreReply>;
  
  /**
   * Lists the backups of one app, or the newest backup of each app, including apps that no longer
   * exist.
   */
  Backups: grpc.handleUnaryCall<_covey_v1_BackupsRequest__Output, _covey_v1_BackupsReply>;
  
  /**
   * Sets which account of the OpenID Connect provider may sign in under a name, and revokes the
   * name's sessions. Fails with NOT_FOUND if the name is neither a user nor bound to an account.
   */
  BindUser: grpc.handleUnaryCall<_covey_v1_BindUserRequest__Output, _covey_v1_BindUserReply>;
  
  /**
   * Creates a writable copy of a volume under a new name, on the app's master. Fails with
   * ALREADY_EXISTS if the name is in use.
   */
  Clone: grpc.handleServerStreamingCall<_covey_v1_CloneRequest__Output, _covey_v1_Progress>;
  
  /**
   * Deploys or redeploys an app. Streams a Progress message each time a step changes. The last
   * message contains the outcome. If the deploy fails, it is undone: the app keeps its master,
   * data, record and routes.
   */
  Deploy: grpc.handleServerStreamingCall<_covey_v1_DeployRequest__Output, _covey_v1_Progress>;
  
  /**
   * Removes an app from the cluster. The snapshots of its volumes are retained.
   */
  Destroy: grpc.handleServerStreamingCall<_covey_v1_DestroyRequest__Output, _covey_v1_Progress>;
  
  /**
   * Runs diagnostic checks on nodes, such as the volume store and the clock, and returns the
   * findings with their fixes. The call changes nothing. An unreachable node is reported as a
   * finding. Fails with NOT_FOUND if the node does not exist.
   */
  Doctor: grpc.handleUnaryCall<_covey_v1_DoctorRequest__Output, _covey_v1_DoctorReply>;
  
  /**
   * Validates and fires a Consul event, like `consul event`. The first message contains the event's
   * ID. With `wait`, another message follows for each state change until the event is done or has
   * failed. If the call is rejected, no event is fired. Errors:
   * 
   * - INVALID_ARGUMENT: the name or the payload is invalid.
   * - FAILED_PRECONDITION: the responding peer has the `events` setting turned off.
   */
  Event: grpc.handleServerStreamingCall<_covey_v1_EventRequest__Output, _covey_v1_FiredEvent>;
  
  /**
   * Lists the Consul events that peers have recorded, with their states, in the order of their last
   * state change. Events older than a day are deleted if there are more than 1000.
   */
  Events: grpc.handleUnaryCall<_covey_v1_EventsRequest__Output, _covey_v1_EventsReply>;
  
  /**
   * Runs a command in a running container of an app, on its master or on the specified node. The
   * first request message specifies the command. Later ones contain its standard input, which is
   * closed when the caller closes its stream. Output is streamed as it is written, and the last
   * message contains the exit code. Both the responding peer and the container's node log the
   * caller and the command.
   * 
   * If the caller cancels or disconnects, the peer closes the input and, on a terminal, sends
   * Ctrl-C and Ctrl-D. A command that ignores this runs until it exits, because Docker cannot stop
   * it. Errors:
   * 
   * - NOT_FOUND: the app, service or container does not exist.
   * - INVALID_ARGUMENT: the app has several services and the request specifies none.
   * - FAILED_PRECONDITION: the node is unreachable or runs no services of the app, or the container
   * is not running.
   */
  Exec: grpc.handleBidiStreamingCall<_covey_v1_ExecInput__Output, _covey_v1_ExecOutput>;
  
  /**
   * Reads from a replicated volume on the app's master. Streams the entries of a directory, in no
   * particular order, or the contents of a file. The call is read-only and does not follow symbolic
   * links. The caller and the path are logged. Errors:
   * 
   * - NOT_FOUND: the app, snapshot, directory or file does not exist.
   * - FAILED_PRECONDITION: the master is unreachable, the app has no such volume, or the path is
   * neither a directory nor a regular file.
   */
  Files: grpc.handleServerStreamingCall<_covey_v1_FilesRequest__Output, _covey_v1_FilesEvent>;
  
  /**
   * Turns automatic deploys of an app's branch on or off. New commits are deployed as the user who
   * last made this call, with that user's permissions. Errors:
   * 
   * - NOT_FOUND: the app does not exist.
   * - INVALID_ARGUMENT: `not_between` or `zone` is invalid.
   */
  Follow: grpc.handleUnaryCall<_covey_v1_FollowRequest__Output, _covey_v1_FollowReply>;
  
  /**
   * Lists the past operations of one app or of all apps, with their users and outcomes, in the
   * order in which they finished. The history of a destroyed app is retained for a limited time.
   * Fails with NOT_FOUND if the app does not exist and has no history.
   */
  History: grpc.handleUnaryCall<_covey_v1_HistoryRequest__Output, _covey_v1_HistoryReply>;
  
  /**
   * Permanently removes a live node from the cluster. Its Consul agent leaves and stays stopped,
   * and all nodes are notified. The node keeps serving its current routes until its containers are
   * stopped. Errors:
   * 
   * - NOT_FOUND: the node does not exist.
   * - FAILED_PRECONDITION: an app still uses the node (drain it first), an operation needs it, or
   * the remaining nodes would have no Consul majority.
   */
  Leave: grpc.handleUnaryCall<_covey_v1_LeaveRequest__Output, _covey_v1_LeaveReply>;
  
  /**
   * Returns the load of each node over the last 24 hours. The responding peer has data only for the
   * time since it started.
   */
  Loads: grpc.handleUnaryCall<_covey_v1_LoadsRequest__Output, _covey_v1_LoadsReply>;
  
  /**
   * Streams the logs of an app's containers on its master, or on the specified node. Without
   * `follow`, the lines of all containers are merged in time order. With `follow`, lines are sent
   * as they are written, and new containers are included, even on a new master after a move.
   * Errors:
   * 
   * - NOT_FOUND: the app, service or container does not exist, or the app was destroyed during the
   * call.
   * - FAILED_PRECONDITION: the node is unreachable or runs no services of the app.
   */
  Logs: grpc.handleServerStreamingCall<_covey_v1_LogsRequest__Output, _covey_v1_LogsEvent>;
  
  /**
   * Turns an app's maintenance mode on or off. Every node applies the change within a second.
   */
  Maintenance: grpc.handleUnaryCall<_covey_v1_MaintenanceRequest__Output, _covey_v1_MaintenanceReply>;
  
  /**
   * Creates a token that authenticates its holder as a user. The token's text is returned only in
   * this response. Errors:
   * 
   * - NOT_FOUND: the user does not exist.
   * - FAILED_PRECONDITION: the user is blocked, or the peers run without TLS.
   */
  MakeToken: grpc.handleUnaryCall<_covey_v1_MakeTokenRequest__Output, _covey_v1_MakeTokenReply>;
  
  /**
   * Copies data from one app to another, for each volume that has the same name in both compose
   * files. The source keeps running, and the target is in maintenance mode during the copy. The
   * target's data is first saved in safety snapshots, which the outcome lists. If the migration
   * fails, it is undone and the target keeps its data.
   */
  Migrate: grpc.handleServerStreamingCall<_covey_v1_MigrateRequest__Output, _covey_v1_Progress>;
  
  /**
   * Lists all nodes of the cluster, sorted by name.
   */
  Nodes: grpc.handleUnaryCall<_covey_v1_NodesRequest__Output, _covey_v1_NodesReply>;
  
  /**
   * Compares the images and base images of apps with the latest ones in their registries. A master
   * queries the registry at most once every four hours for each image. Registry errors are reported
   * in `AppImage.error`, and unreachable nodes in `problems`. Fails with NOT_FOUND if the app does
   * not exist.
   */
  Outdated: grpc.handleUnaryCall<_covey_v1_OutdatedRequest__Output, _covey_v1_OutdatedReply>;
  
  /**
   * Returns the plan of an operation without running it. This is the same as calling the operation
   * with `plan_only`, but returns a single response without progress messages. The call holds the
   * app's lock. For a deploy or a rollback, a node fetches the release from git, inspects it and
   * removes it again, which can take time. To plan a move, plan a deploy with a different master.
   * Fails with the same errors as the operation.
   */
  Plan: grpc.handleUnaryCall<_covey_v1_PlanRequest__Output, _covey_v1_PlanReply>;
  
  /**
   * Verifies an app's newest backup with a test restore. The call restores the backup into an
   * isolated copy of the app, waits until the copy responds, and removes it. The app itself is not
   * affected. Fails with ABORTED if another test restore is running and `wait` is not set.
   */
  ProveBackup: grpc.handleServerStreamingCall<_covey_v1_ProveBackupRequest__Output, _covey_v1_Progress>;
  
  /**
   * Uploads the commits of a branch to the cluster, without deploying them. The nodes store the
   * commits and share them with each other. To deploy them, call Deploy with the repository URL
   * `covey:NAME`.
   * 
   * The first request message describes the push. The first response names the commit that the
   * cluster already has. The caller then sends the missing objects as a git pack, and the last
   * response lists the nodes that have the new commit. Errors:
   * 
   * - FAILED_PRECONDITION: the push is not a fast-forward and `force` is not set, the branch is too
   * large, or a node is unreachable.
   * - ABORTED: another push to the branch happened concurrently.
   * - INVALID_ARGUMENT: the pack is incomplete.
   */
  Push: grpc.handleBidiStreamingCall<_covey_v1_PushInput__Output, _covey_v1_PushOutput>;
  
  /**
   * Lists record conflicts, sorted by app name. An app has a conflict if its record is missing from
   * Consul although no operation removed it, or if Consul has an older record than the nodes. Every
   * node uses the last known record until the conflict is resolved.
   */
  Records: grpc.handleUnaryCall<_covey_v1_RecordsRequest__Output, _covey_v1_RecordsReply>;
  
  /**
   * Lists an app's current release and the releases that it can roll back to, oldest first. Fails
   * with NOT_FOUND if the app does not exist.
   */
  Releases: grpc.handleUnaryCall<_covey_v1_ReleasesRequest__Output, _covey_v1_ReleasesReply>;
  
  /**
   * Removes a permanently lost node from the cluster. Operations stop waiting for the node, and it
   * no longer affects the Consul majority. A node that has already left is removed from every
   * node's member list. Errors:
   * 
   * - NOT_FOUND: the node does not exist.
   * - FAILED_PRECONDITION: the node is alive, or an app still uses it.
   * - DEADLINE_EXCEEDED: some nodes may still list the node. Repeat the call to finish the removal.
   */
  RemoveNode: grpc.handleUnaryCall<_covey_v1_RemoveNodeRequest__Output, _covey_v1_RemoveNodeReply>;
  
  /**
   * Removes a secret of an app. Errors:
   * 
   * - NOT_FOUND: the secret does not exist.
   * - FAILED_PRECONDITION: the running release uses the secret and `force` is not set.
   */
  RemoveSecret: grpc.handleUnaryCall<_covey_v1_RemoveSecretRequest__Output, _covey_v1_RemoveSecretReply>;
  
  /**
   * Revokes a token immediately on every node. Fails with NOT_FOUND if the token does not exist.
   */
  RemoveToken: grpc.handleUnaryCall<_covey_v1_RemoveTokenRequest__Output, _covey_v1_RemoveTokenReply>;
  
  /**
   * Removes a user and revokes their tokens. The user's certificate is rejected from then on, and
   * their apps keep running. Fails with NOT_FOUND if the user does not exist.
   */
  RemoveUser: grpc.handleUnaryCall<_covey_v1_RemoveUserRequest__Output, _covey_v1_RemoveUserReply>;
  
  /**
   * Returns the proxy configuration that the records produce for a node, or its differences from
   * the node's live configuration. The call is read-only. Fails with NOT_FOUND if the app or the
   * node does not exist.
   */
  Render: grpc.handleUnaryCall<_covey_v1_RenderRequest__Output, _covey_v1_RenderReply>;
  
  /**
   * Restores an app's volumes from snapshots on its master, or from a backup. The current data is
   * first saved in safety snapshots, which the outcome lists. If the restore fails, it is undone
   * and the app keeps its data.
   */
  Restore: grpc.handleServerStreamingCall<_covey_v1_RestoreRequest__Output, _covey_v1_Progress>;
  
  /**
   * Restores Consul data from a backup that BackupCluster created, or lists the entries that would
   * be restored. Existing entries are replaced only if `overwrite` is set. App records are not
   * restored: call Restore for each app. Fails with NOT_FOUND if the backup does not exist.
   */
  RestoreCluster: grpc.handleUnaryCall<_covey_v1_RestoreClusterRequest__Output, _covey_v1_RestoreClusterReply>;
  
  /**
   * Rolls an app's code and data back to an earlier release, without changing its nodes. The
   * current release and its data are retained, so a second rollback undoes the first. If the
   * rollback fails, it is undone. Fails with FAILED_PRECONDITION if the master is unreachable or is
   * missing a snapshot of that release.
   */
  Rollback: grpc.handleServerStreamingCall<_covey_v1_RollbackRequest__Output, _covey_v1_Progress>;
  
  /**
   * Returns the root certificate of the cluster's internal CA. Clients must trust it to connect to
   * sites that have no public certificate. Fails with NOT_FOUND if no node has published a root
   * yet.
   */
  RootCertificate: grpc.handleUnaryCall<_covey_v1_RootCertificateRequest__Output, _covey_v1_RootCertificateReply>;
  
  /**
   * Re-encrypts all secrets with a new key. Every live node receives the key before the first value
   * is written. If an earlier rotation was interrupted, the call finishes it.
   */
  RotateSecrets: grpc.handleUnaryCall<_covey_v1_RotateSecretsRequest__Output, _covey_v1_RotateSecretsReply>;
  
  /**
   * Lists an app's secrets, including those that its services request but that are not set. Values
   * are never returned. The app does not have to be deployed yet.
   */
  Secrets: grpc.handleUnaryCall<_covey_v1_SecretsRequest__Output, _covey_v1_SecretsReply>;
  
  /**
   * Sets the backup store's URL, schedule and retention. A new store is tested before it takes
   * effect, and a restic repository is created if it has none. Errors:
   * 
   * - FAILED_PRECONDITION: the password is wrong, or the store contains backups of another cluster.
   * - UNAVAILABLE: the store is unreachable or full.
   */
  SetBackupStore: grpc.handleUnaryCall<_covey_v1_SetBackupStoreRequest__Output, _covey_v1_BackupStoreReply>;
  
  /**
   * Creates or changes a secret of an app. Services that use it receive the value the next time
   * that covey starts them, for example in a deploy. Fails with NOT_FOUND if the app does not exist
   * and the name is not a valid app name.
   */
  SetSecret: grpc.handleUnaryCall<_covey_v1_SetSecretRequest__Output, _covey_v1_SetSecretReply>;
  
  /**
   * Creates a user, or replaces all settings of a user. The change takes effect immediately on
   * every node, including for calls in progress. Errors:
   * 
   * - ALREADY_EXISTS: a user with that name already exists.
   * - FAILED_PRECONDITION: the user was changed or removed concurrently. Nothing was changed.
   */
  SetUser: grpc.handleUnaryCall<_covey_v1_SetUserRequest__Output, _covey_v1_SetUserReply>;
  
  /**
   * Resolves record conflicts and returns the affected apps. Errors:
   * 
   * - NOT_FOUND: one of the apps has no conflict. Nothing was changed.
   * - ABORTED: an operation is running on an app, or its record has changed. The apps before it in
   * the list were resolved.
   * - FAILED_PRECONDITION: the master in a record to accept is not alive or is missing data of the
   * app. Nothing was changed.
   */
  SettleRecords: grpc.handleUnaryCall<_covey_v1_SettleRecordsRequest__Output, _covey_v1_RecordsReply>;
  
  /**
   * Creates a snapshot of each replicated volume of an app on its master. The outcome lists the new
   * snapshots.
   */
  Snapshot: grpc.handleServerStreamingCall<_covey_v1_SnapshotRequest__Output, _covey_v1_Progress>;
  
  /**
   * Lists the snapshots of an app's volumes on all nodes, oldest first. This also works for an app
   * that has no record but has left snapshots behind. Fails with NOT_FOUND if the node does not
   * exist, or if the app does not exist and has no snapshots.
   */
  Snapshots: grpc.handleUnaryCall<_covey_v1_SnapshotsRequest__Output, _covey_v1_SnapshotsReply>;
  
  /**
   * Returns the state of each node and all problems of the cluster.
   */
  Status: grpc.handleUnaryCall<_covey_v1_StatusRequest__Output, _covey_v1_StatusReply>;
  
  /**
   * Streams all Progress messages of a deploy, destroy, migration or rollback from its start, as
   * the caller that started it receives them. The stream finishes when the operation does, with the
   * operation's error if it fails. Fails with NOT_FOUND if the operation does not exist or its
   * coordinator no longer has the messages.
   */
  Steps: grpc.handleServerStreamingCall<_covey_v1_StepsRequest__Output, _covey_v1_Progress>;
  
  /**
   * Lists tokens, oldest first. The secret part of a token is not stored, so it is not returned.
   */
  Tokens: grpc.handleUnaryCall<_covey_v1_TokensRequest__Output, _covey_v1_TokensReply>;
  
  /**
   * Returns the request statistics of an app's sites over the last 24 hours, and the resource usage
   * of its containers. Each node's peer has data only for the time since it started. Fails with
   * NOT_FOUND if the app does not exist.
   */
  Traffic: grpc.handleUnaryCall<_covey_v1_TrafficRequest__Output, _covey_v1_TrafficReply>;
  
  /**
   * Lists the cluster's users. An operator certificate whose name matches no user has the admin
   * role.
   */
  Users: grpc.handleUnaryCall<_covey_v1_UsersRequest__Output, _covey_v1_UsersReply>;
  
  /**
   * Lists the replicated volumes of one app or of all apps. Fails with NOT_FOUND if the app does
   * not exist.
   */
  Volumes: grpc.handleUnaryCall<_covey_v1_VolumesRequest__Output, _covey_v1_VolumesReply>;
  
  /**
   * Streams cluster events as the responding peer observes them, until the caller cancels. The
   * first message has the kind "watch.begun", and all later events follow it. If the caller reads
   * too slowly, the peer buffers the newest 1000 events and sends "watch.missed" to report the gap.
   * Fails with INVALID_ARGUMENT if a requested kind does not exist.
   */
  Watch: grpc.handleServerStreamingCall<_covey_v1_WatchRequest__Output, _covey_v1_Occurrence>;
  
  /**
   * Returns the caller's name, role and limits.
   */
  WhoAmI: grpc.handleUnaryCall<_covey_v1_WhoAmIRequest__Output, _covey_v1_WhoAmIReply>;
  
}

export interface ClusterDefinition extends grpc.ServiceDefinition {
  App: MethodDefinition<_covey_v1_AppRequest, _covey_v1_AppReply, _covey_v1_AppRequest__Output, _covey_v1_AppReply__Output>
  Apps: MethodDefinition<_covey_v1_AppsRequest, _covey_v1_AppsReply, _covey_v1_AppsRequest__Output, _covey_v1_AppsReply__Output>
  Backup: MethodDefinition<_covey_v1_BackupRequest, _covey_v1_Progress, _covey_v1_BackupRequest__Output, _covey_v1_Progress__Output>
  BackupCluster: MethodDefinition<_covey_v1_BackupClusterRequest, _covey_v1_BackupClusterReply, _covey_v1_BackupClusterRequest__Output, _covey_v1_BackupClusterReply__Output>
  BackupStore: MethodDefinition<_covey_v1_BackupStoreRequest, _covey_v1_BackupStoreReply, _covey_v1_BackupStoreRequest__Output, _covey_v1_BackupStoreReply__Output>
  Backups: MethodDefinition<_covey_v1_BackupsRequest, _covey_v1_BackupsReply, _covey_v1_BackupsRequest__Output, _covey_v1_BackupsReply__Output>
  BindUser: MethodDefinition<_covey_v1_BindUserRequest, _covey_v1_BindUserReply, _covey_v1_BindUserRequest__Output, _covey_v1_BindUserReply__Output>
  Clone: MethodDefinition<_covey_v1_CloneRequest, _covey_v1_Progress, _covey_v1_CloneRequest__Output, _covey_v1_Progress__Output>
  Deploy: MethodDefinition<_covey_v1_DeployRequest, _covey_v1_Progress, _covey_v1_DeployRequest__Output, _covey_v1_Progress__Output>
  Destroy: MethodDefinition<_covey_v1_DestroyRequest, _covey_v1_Progress, _covey_v1_DestroyRequest__Output, _covey_v1_Progress__Output>
  Doctor: MethodDefinition<_covey_v1_DoctorRequest, _covey_v1_DoctorReply, _covey_v1_DoctorRequest__Output, _covey_v1_DoctorReply__Output>
  Event: MethodDefinition<_covey_v1_EventRequest, _covey_v1_FiredEvent, _covey_v1_EventRequest__Output, _covey_v1_FiredEvent__Output>
  Events: MethodDefinition<_covey_v1_EventsRequest, _covey_v1_EventsReply, _covey_v1_EventsRequest__Output, _covey_v1_EventsReply__Output>
  Exec: MethodDefinition<_covey_v1_ExecInput, _covey_v1_ExecOutput, _covey_v1_ExecInput__Output, _covey_v1_ExecOutput__Output>
  Files: MethodDefinition<_covey_v1_FilesRequest, _covey_v1_FilesEvent, _covey_v1_FilesRequest__Output, _covey_v1_FilesEvent__Output>
  Follow: MethodDefinition<_covey_v1_FollowRequest, _covey_v1_FollowReply, _covey_v1_FollowRequest__Output, _covey_v1_FollowReply__Output>
  History: MethodDefinition<_covey_v1_HistoryRequest, _covey_v1_HistoryReply, _covey_v1_HistoryRequest__Output, _covey_v1_HistoryReply__Output>
  Leave: MethodDefinition<_covey_v1_LeaveRequest, _covey_v1_LeaveReply, _covey_v1_LeaveRequest__Output, _covey_v1_LeaveReply__Output>
  Loads: MethodDefinition<_covey_v1_LoadsRequest, _covey_v1_LoadsReply, _covey_v1_LoadsRequest__Output, _covey_v1_LoadsReply__Output>
  Logs: MethodDefinition<_covey_v1_LogsRequest, _covey_v1_LogsEvent, _covey_v1_LogsRequest__Output, _covey_v1_LogsEvent__Output>
  Maintenance: MethodDefinition<_covey_v1_MaintenanceRequest, _covey_v1_MaintenanceReply, _covey_v1_MaintenanceRequest__Output, _covey_v1_MaintenanceReply__Output>
  MakeToken: MethodDefinition<_covey_v1_MakeTokenRequest, _covey_v1_MakeTokenReply, _covey_v1_MakeTokenRequest__Output, _covey_v1_MakeTokenReply__Output>
  Migrate: MethodDefinition<_covey_v1_MigrateRequest, _covey_v1_Progress, _covey_v1_MigrateRequest__Output, _covey_v1_Progress__Output>
  Nodes: MethodDefinition<_covey_v1_NodesRequest, _covey_v1_NodesReply, _covey_v1_NodesRequest__Output, _covey_v1_NodesReply__Output>
  Outdated: MethodDefinition<_covey_v1_OutdatedRequest, _covey_v1_OutdatedReply, _covey_v1_OutdatedRequest__Output, _covey_v1_OutdatedReply__Output>
  Plan: MethodDefinition<_covey_v1_PlanRequest, _covey_v1_PlanReply, _covey_v1_PlanRequest__Output, _covey_v1_PlanReply__Output>
  ProveBackup: MethodDefinition<_covey_v1_ProveBackupRequest, _covey_v1_Progress, _covey_v1_ProveBackupRequest__Output, _covey_v1_Progress__Output>
  Push: MethodDefinition<_covey_v1_PushInput, _covey_v1_PushOutput, _covey_v1_PushInput__Output, _covey_v1_PushOutput__Output>
  Records: MethodDefinition<_covey_v1_RecordsRequest, _covey_v1_RecordsReply, _covey_v1_RecordsRequest__Output, _covey_v1_RecordsReply__Output>
  Releases: MethodDefinition<_covey_v1_ReleasesRequest, _covey_v1_ReleasesReply, _covey_v1_ReleasesRequest__Output, _covey_v1_ReleasesReply__Output>
  RemoveNode: MethodDefinition<_covey_v1_RemoveNodeRequest, _covey_v1_RemoveNodeReply, _covey_v1_RemoveNodeRequest__Output, _covey_v1_RemoveNodeReply__Output>
  RemoveSecret: MethodDefinition<_covey_v1_RemoveSecretRequest, _covey_v1_RemoveSecretReply, _covey_v1_RemoveSecretRequest__Output, _covey_v1_RemoveSecretReply__Output>
  RemoveToken: MethodDefinition<_covey_v1_RemoveTokenRequest, _covey_v1_RemoveTokenReply, _covey_v1_RemoveTokenRequest__Output, _covey_v1_RemoveTokenReply__Output>
  RemoveUser: MethodDefinition<_covey_v1_RemoveUserRequest, _covey_v1_RemoveUserReply, _covey_v1_RemoveUserRequest__Output, _covey_v1_RemoveUserReply__Output>
  Render: MethodDefinition<_covey_v1_RenderRequest, _covey_v1_RenderReply, _covey_v1_RenderRequest__Output, _covey_v1_RenderReply__Output>
  Restore: MethodDefinition<_covey_v1_RestoreRequest, _covey_v1_Progress, _covey_v1_RestoreRequest__Output, _covey_v1_Progress__Output>
  RestoreCluster: MethodDefinition<_covey_v1_RestoreClusterRequest, _covey_v1_RestoreClusterReply, _covey_v1_RestoreClusterRequest__Output, _covey_v1_RestoreClusterReply__Output>
  Rollback: MethodDefinition<_covey_v1_RollbackRequest, _covey_v1_Progress, _covey_v1_RollbackRequest__Output, _covey_v1_Progress__Output>
  RootCertificate: MethodDefinition<_covey_v1_RootCertificateRequest, _covey_v1_RootCertificateReply, _covey_v1_RootCertificateRequest__Output, _covey_v1_RootCertificateReply__Output>
  RotateSecrets: MethodDefinition<_covey_v1_RotateSecretsRequest, _covey_v1_RotateSecretsReply, _covey_v1_RotateSecretsRequest__Output, _covey_v1_RotateSecretsReply__Output>
  Secrets: MethodDefinition<_covey_v1_SecretsRequest, _covey_v1_SecretsReply, _covey_v1_SecretsRequest__Output, _covey_v1_SecretsReply__Output>
  SetBackupStore: MethodDefinition<_covey_v1_SetBackupStoreRequest, _covey_v1_BackupStoreReply, _covey_v1_SetBackupStoreRequest__Output, _covey_v1_BackupStoreReply__Output>
  SetSecret: MethodDefinition<_covey_v1_SetSecretRequest, _covey_v1_SetSecretReply, _covey_v1_SetSecretRequest__Output, _covey_v1_SetSecretReply__Output>
  SetUser: MethodDefinition<_covey_v1_SetUserRequest, _covey_v1_SetUserReply, _covey_v1_SetUserRequest__Output, _covey_v1_SetUserReply__Output>
  SettleRecords: MethodDefinition<_covey_v1_SettleRecordsRequest, _covey_v1_RecordsReply, _covey_v1_SettleRecordsRequest__Output, _covey_v1_RecordsReply__Output>
  Snapshot: MethodDefinition<_covey_v1_SnapshotRequest, _covey_v1_Progress, _covey_v1_SnapshotRequest__Output, _covey_v1_Progress__Output>
  Snapshots: MethodDefinition<_covey_v1_SnapshotsRequest, _covey_v1_SnapshotsReply, _covey_v1_SnapshotsRequest__Output, _covey_v1_SnapshotsReply__Output>
  Status: MethodDefinition<_covey_v1_StatusRequest, _covey_v1_StatusReply, _covey_v1_StatusRequest__Output, _covey_v1_StatusReply__Output>
  Steps: MethodDefinition<_covey_v1_StepsRequest, _covey_v1_Progress, _covey_v1_StepsRequest__Output, _covey_v1_Progress__Output>
  Tokens: MethodDefinition<_covey_v1_TokensRequest, _covey_v1_TokensReply, _covey_v1_TokensRequest__Output, _covey_v1_TokensReply__Output>
  Traffic: MethodDefinition<_covey_v1_TrafficRequest, _covey_v1_TrafficReply, _covey_v1_TrafficRequest__Output, _covey_v1_TrafficReply__Output>
  Users: MethodDefinition<_covey_v1_UsersRequest, _covey_v1_UsersReply, _covey_v1_UsersRequest__Output, _covey_v1_UsersReply__Output>
  Volumes: MethodDefinition<_covey_v1_VolumesRequest, _covey_v1_VolumesReply, _covey_v1_VolumesRequest__Output, _covey_v1_VolumesReply__Output>
  Watch: MethodDefinition<_covey_v1_WatchRequest, _covey_v1_Occurrence, _covey_v1_WatchRequest__Output, _covey_v1_Occurrence__Output>
  WhoAmI: MethodDefinition<_covey_v1_WhoAmIRequest, _covey_v1_WhoAmIReply, _covey_v1_WhoAmIRequest__Output, _covey_v1_WhoAmIReply__Output>
}
