import type * as grpc from '@grpc/grpc-js';
import type { MessageTypeDefinition } from '@grpc/proto-loader';

import type { App as _covey_v1_App, App__Output as _covey_v1_App__Output } from './covey/v1/App.ts';
import type { AppContainer as _covey_v1_AppContainer, AppContainer__Output as _covey_v1_AppContainer__Output } from './covey/v1/AppContainer.ts';
import type { AppImage as _covey_v1_AppImage, AppImage__Output as _covey_v1_AppImage__Output } from './covey/v1/AppImage.ts';
import type { AppNode as _covey_v1_AppNode, AppNode__Output as _covey_v1_AppNode__Output } from './covey/v1/AppNode.ts';
import type { AppQuarantine as _covey_v1_AppQuarantine, AppQuarantine__Output as _covey_v1_AppQuarantine__Output } from './covey/v1/AppQuarantine.ts';
import type { AppRef as _covey_v1_AppRef, AppRef__Output as _covey_v1_AppRef__Output } from './covey/v1/AppRef.ts';
import type { AppReply as _covey_v1_AppReply, AppReply__Output as _covey_v1_AppReply__Output } from './covey/v1/AppReply.ts';
import type { AppRequest as _covey_v1_AppRequest, AppRequest__Output as _covey_v1_AppRequest__Output } from './covey/v1/AppRequest.ts';
import type { AppsReply as _covey_v1_AppsReply, AppsReply__Output as _covey_v1_AppsReply__Output } from './covey/v1/AppsReply.ts';
import type { AppsRequest as _covey_v1_AppsRequest, AppsRequest__Output as _covey_v1_AppsRequest__Output } from './covey/v1/AppsRequest.ts';
import type { Backup as _covey_v1_Backup, Backup__Output as _covey_v1_Backup__Output } from './covey/v1/Backup.ts';
import type { BackupClusterReply as _covey_v1_BackupClusterReply, BackupClusterReply__Output as _covey_v1_BackupClusterReply__Output } from './covey/v1/BackupClusterReply.ts';
import type { BackupClusterRequest as _covey_v1_BackupClusterRequest, BackupClusterRequest__Output as _covey_v1_BackupClusterRequest__Output } from './covey/v1/BackupClusterRequest.ts';
import type { BackupProof as _covey_v1_BackupProof, BackupProof__Output as _covey_v1_BackupProof__Output } from './covey/v1/BackupProof.ts';
import type { BackupRequest as _covey_v1_BackupRequest, BackupRequest__Output as _covey_v1_BackupRequest__Output } from './covey/v1/BackupRequest.ts';
import type { BackupStoreReply as _covey_v1_BackupStoreReply, BackupStoreReply__Output as _covey_v1_BackupStoreReply__Output } from './covey/v1/BackupStoreReply.ts';
import type { BackupStoreRequest as _covey_v1_BackupStoreRequest, BackupStoreRequest__Output as _covey_v1_BackupStoreRequest__Output } from './covey/v1/BackupStoreRequest.ts';
import type { BackupsReply as _covey_v1_BackupsReply, BackupsReply__Output as _covey_v1_BackupsReply__Output } from './covey/v1/BackupsReply.ts';
import type { BackupsRequest as _covey_v1_BackupsRequest, BackupsRequest__Output as _covey_v1_BackupsRequest__Output } from './covey/v1/BackupsRequest.ts';
import type { BalancedNode as _covey_v1_BalancedNode, BalancedNode__Output as _covey_v1_BalancedNode__Output } from './covey/v1/BalancedNode.ts';
import type { BindUserReply as _covey_v1_BindUserReply, BindUserReply__Output as _covey_v1_BindUserReply__Output } from './covey/v1/BindUserReply.ts';
import type { BindUserRequest as _covey_v1_BindUserRequest, BindUserRequest__Output as _covey_v1_BindUserRequest__Output } from './covey/v1/BindUserRequest.ts';
import type { CertificatesRequest as _covey_v1_CertificatesRequest, CertificatesRequest__Output as _covey_v1_CertificatesRequest__Output } from './covey/v1/CertificatesRequest.ts';
import type { CloneRequest as _covey_v1_CloneRequest, CloneRequest__Output as _covey_v1_CloneRequest__Output } from './covey/v1/CloneRequest.ts';
import type { ClusterClient as _covey_v1_ClusterClient, ClusterDefinition as _covey_v1_ClusterDefinition } from './covey/v1/Cluster.ts';
import type { ClusterPart as _covey_v1_ClusterPart, ClusterPart__Output as _covey_v1_ClusterPart__Output } from './covey/v1/ClusterPart.ts';
import type { ContainerStatus as _covey_v1_ContainerStatus, ContainerStatus__Output as _covey_v1_ContainerStatus__Output } from './covey/v1/ContainerStatus.ts';
import type { DeployRequest as _covey_v1_DeployRequest, DeployRequest__Output as _covey_v1_DeployRequest__Output } from './covey/v1/DeployRequest.ts';
import type { DestroyRequest as _covey_v1_DestroyRequest, DestroyRequest__Output as _covey_v1_DestroyRequest__Output } from './covey/v1/DestroyRequest.ts';
import type { DisputedRecord as _covey_v1_DisputedRecord, DisputedRecord__Output as _covey_v1_DisputedRecord__Output } from './covey/v1/DisputedRecord.ts';
import type { DisputedVolume as _covey_v1_DisputedVolume, DisputedVolume__Output as _covey_v1_DisputedVolume__Output } from './covey/v1/DisputedVolume.ts';
import type { DivergedSnapshot as _covey_v1_DivergedSnapshot, DivergedSnapshot__Output as _covey_v1_DivergedSnapshot__Output } from './covey/v1/DivergedSnapshot.ts';
import type { DoctorReply as _covey_v1_DoctorReply, DoctorReply__Output as _covey_v1_DoctorReply__Output } from './covey/v1/DoctorReply.ts';
import type { DoctorRequest as _covey_v1_DoctorRequest, DoctorRequest__Output as _covey_v1_DoctorRequest__Output } from './covey/v1/DoctorRequest.ts';
import type { EventRequest as _covey_v1_EventRequest, EventRequest__Output as _covey_v1_EventRequest__Output } from './covey/v1/EventRequest.ts';
import type { EventsReply as _covey_v1_EventsReply, EventsReply__Output as _covey_v1_EventsReply__Output } from './covey/v1/EventsReply.ts';
import type { EventsRequest as _covey_v1_EventsRequest, EventsRequest__Output as _covey_v1_EventsRequest__Output } from './covey/v1/EventsRequest.ts';
import type { ExecInput as _covey_v1_ExecInput, ExecInput__Output as _covey_v1_ExecInput__Output } from './covey/v1/ExecInput.ts';
import type { ExecOutput as _covey_v1_ExecOutput, ExecOutput__Output as _covey_v1_ExecOutput__Output } from './covey/v1/ExecOutput.ts';
import type { ExecStart as _covey_v1_ExecStart, ExecStart__Output as _covey_v1_ExecStart__Output } from './covey/v1/ExecStart.ts';
import type { Expected as _covey_v1_Expected, Expected__Output as _covey_v1_Expected__Output } from './covey/v1/Expected.ts';
import type { FileEntry as _covey_v1_FileEntry, FileEntry__Output as _covey_v1_FileEntry__Output } from './covey/v1/FileEntry.ts';
import type { FilesEvent as _covey_v1_FilesEvent, FilesEvent__Output as _covey_v1_FilesEvent__Output } from './covey/v1/FilesEvent.ts';
import type { FilesRequest as _covey_v1_FilesRequest, FilesRequest__Output as _covey_v1_FilesRequest__Output } from './covey/v1/FilesRequest.ts';
import type { Finding as _covey_v1_Finding, Finding__Output as _covey_v1_Finding__Output } from './covey/v1/Finding.ts';
import type { FiredEvent as _covey_v1_FiredEvent, FiredEvent__Output as _covey_v1_FiredEvent__Output } from './covey/v1/FiredEvent.ts';
import type { FollowReply as _covey_v1_FollowReply, FollowReply__Output as _covey_v1_FollowReply__Output } from './covey/v1/FollowReply.ts';
import type { FollowRequest as _covey_v1_FollowRequest, FollowRequest__Output as _covey_v1_FollowRequest__Output } from './covey/v1/FollowRequest.ts';
import type { Following as _covey_v1_Following, Following__Output as _covey_v1_Following__Output } from './covey/v1/Following.ts';
import type { ForgetReply as _covey_v1_ForgetReply, ForgetReply__Output as _covey_v1_ForgetReply__Output } from './covey/v1/ForgetReply.ts';
import type { ForgetRequest as _covey_v1_ForgetRequest, ForgetRequest__Output as _covey_v1_ForgetRequest__Output } from './covey/v1/ForgetRequest.ts';
import type { GenerationReply as _covey_v1_GenerationReply, GenerationReply__Output as _covey_v1_GenerationReply__Output } from './covey/v1/GenerationReply.ts';
import type { GenerationRequest as _covey_v1_GenerationRequest, GenerationRequest__Output as _covey_v1_GenerationRequest__Output } from './covey/v1/GenerationRequest.ts';
import type { GossipDelta as _covey_v1_GossipDelta, GossipDelta__Output as _covey_v1_GossipDelta__Output } from './covey/v1/GossipDelta.ts';
import type { GossipDeltas as _covey_v1_GossipDeltas, GossipDeltas__Output as _covey_v1_GossipDeltas__Output } from './covey/v1/GossipDeltas.ts';
import type { GossipDigest as _covey_v1_GossipDigest, GossipDigest__Output as _covey_v1_GossipDigest__Output } from './covey/v1/GossipDigest.ts';
import type { GossipEntry as _covey_v1_GossipEntry, GossipEntry__Output as _covey_v1_GossipEntry__Output } from './covey/v1/GossipEntry.ts';
import type { GossipReply as _covey_v1_GossipReply, GossipReply__Output as _covey_v1_GossipReply__Output } from './covey/v1/GossipReply.ts';
import type { GossipRequest as _covey_v1_GossipRequest, GossipRequest__Output as _covey_v1_GossipRequest__Output } from './covey/v1/GossipRequest.ts';
import type { GossipStamp as _covey_v1_GossipStamp, GossipStamp__Output as _covey_v1_GossipStamp__Output } from './covey/v1/GossipStamp.ts';
import type { HeldCertificate as _covey_v1_HeldCertificate, HeldCertificate__Output as _covey_v1_HeldCertificate__Output } from './covey/v1/HeldCertificate.ts';
import type { HeldSnapshot as _covey_v1_HeldSnapshot, HeldSnapshot__Output as _covey_v1_HeldSnapshot__Output } from './covey/v1/HeldSnapshot.ts';
import type { HelloReply as _covey_v1_HelloReply, HelloReply__Output as _covey_v1_HelloReply__Output } from './covey/v1/HelloReply.ts';
import type { HelloRequest as _covey_v1_HelloRequest, HelloRequest__Output as _covey_v1_HelloRequest__Output } from './covey/v1/HelloRequest.ts';
import type { HistoryReply as _covey_v1_HistoryReply, HistoryReply__Output as _covey_v1_HistoryReply__Output } from './covey/v1/HistoryReply.ts';
import type { HistoryRequest as _covey_v1_HistoryRequest, HistoryRequest__Output as _covey_v1_HistoryRequest__Output } from './covey/v1/HistoryRequest.ts';
import type { InternalRootReply as _covey_v1_InternalRootReply, InternalRootReply__Output as _covey_v1_InternalRootReply__Output } from './covey/v1/InternalRootReply.ts';
import type { InternalRootRequest as _covey_v1_InternalRootRequest, InternalRootRequest__Output as _covey_v1_InternalRootRequest__Output } from './covey/v1/InternalRootRequest.ts';
import type { LackingRelease as _covey_v1_LackingRelease, LackingRelease__Output as _covey_v1_LackingRelease__Output } from './covey/v1/LackingRelease.ts';
import type { LeaveReply as _covey_v1_LeaveReply, LeaveReply__Output as _covey_v1_LeaveReply__Output } from './covey/v1/LeaveReply.ts';
import type { LeaveRequest as _covey_v1_LeaveRequest, LeaveRequest__Output as _covey_v1_LeaveRequest__Output } from './covey/v1/LeaveRequest.ts';
import type { Limits as _covey_v1_Limits, Limits__Output as _covey_v1_Limits__Output } from './covey/v1/Limits.ts';
import type { LoadBackupRequest as _covey_v1_LoadBackupRequest, LoadBackupRequest__Output as _covey_v1_LoadBackupRequest__Output } from './covey/v1/LoadBackupRequest.ts';
import type { LoadsReply as _covey_v1_LoadsReply, LoadsReply__Output as _covey_v1_LoadsReply__Output } from './covey/v1/LoadsReply.ts';
import type { LoadsRequest as _covey_v1_LoadsRequest, LoadsRequest__Output as _covey_v1_LoadsRequest__Output } from './covey/v1/LoadsRequest.ts';
import type { LockHolder as _covey_v1_LockHolder, LockHolder__Output as _covey_v1_LockHolder__Output } from './covey/v1/LockHolder.ts';
import type { LoginBinding as _covey_v1_LoginBinding, LoginBinding__Output as _covey_v1_LoginBinding__Output } from './covey/v1/LoginBinding.ts';
import type { LogsEvent as _covey_v1_LogsEvent, LogsEvent__Output as _covey_v1_LogsEvent__Output } from './covey/v1/LogsEvent.ts';
import type { LogsRequest as _covey_v1_LogsRequest, LogsRequest__Output as _covey_v1_LogsRequest__Output } from './covey/v1/LogsRequest.ts';
import type { MaintenanceReply as _covey_v1_MaintenanceReply, MaintenanceReply__Output as _covey_v1_MaintenanceReply__Output } from './covey/v1/MaintenanceReply.ts';
import type { MaintenanceRequest as _covey_v1_MaintenanceRequest, MaintenanceRequest__Output as _covey_v1_MaintenanceRequest__Output } from './covey/v1/MaintenanceRequest.ts';
import type { MakeTokenReply as _covey_v1_MakeTokenReply, MakeTokenReply__Output as _covey_v1_MakeTokenReply__Output } from './covey/v1/MakeTokenReply.ts';
import type { MakeTokenRequest as _covey_v1_MakeTokenRequest, MakeTokenRequest__Output as _covey_v1_MakeTokenRequest__Output } from './covey/v1/MakeTokenRequest.ts';
import type { Member as _covey_v1_Member, Member__Output as _covey_v1_Member__Output } from './covey/v1/Member.ts';
import type { MigrateRequest as _covey_v1_MigrateRequest, MigrateRequest__Output as _covey_v1_MigrateRequest__Output } from './covey/v1/MigrateRequest.ts';
import type { Node as _covey_v1_Node, Node__Output as _covey_v1_Node__Output } from './covey/v1/Node.ts';
import type { NodeLoad as _covey_v1_NodeLoad, NodeLoad__Output as _covey_v1_NodeLoad__Output } from './covey/v1/NodeLoad.ts';
import type { NodeOutdatedRequest as _covey_v1_NodeOutdatedRequest, NodeOutdatedRequest__Output as _covey_v1_NodeOutdatedRequest__Output } from './covey/v1/NodeOutdatedRequest.ts';
import type { NodeSnapshotsReply as _covey_v1_NodeSnapshotsReply, NodeSnapshotsReply__Output as _covey_v1_NodeSnapshotsReply__Output } from './covey/v1/NodeSnapshotsReply.ts';
import type { NodeSnapshotsRequest as _covey_v1_NodeSnapshotsRequest, NodeSnapshotsRequest__Output as _covey_v1_NodeSnapshotsRequest__Output } from './covey/v1/NodeSnapshotsRequest.ts';
import type { NodeStatus as _covey_v1_NodeStatus, NodeStatus__Output as _covey_v1_NodeStatus__Output } from './covey/v1/NodeStatus.ts';
import type { NodesReply as _covey_v1_NodesReply, NodesReply__Output as _covey_v1_NodesReply__Output } from './covey/v1/NodesReply.ts';
import type { NodesRequest as _covey_v1_NodesRequest, NodesRequest__Output as _covey_v1_NodesRequest__Output } from './covey/v1/NodesRequest.ts';
import type { ObserveRequest as _covey_v1_ObserveRequest, ObserveRequest__Output as _covey_v1_ObserveRequest__Output } from './covey/v1/ObserveRequest.ts';
import type { Occurrence as _covey_v1_Occurrence, Occurrence__Output as _covey_v1_Occurrence__Output } from './covey/v1/Occurrence.ts';
import type { Outcome as _covey_v1_Outcome, Outcome__Output as _covey_v1_Outcome__Output } from './covey/v1/Outcome.ts';
import type { OutdatedReply as _covey_v1_OutdatedReply, OutdatedReply__Output as _covey_v1_OutdatedReply__Output } from './covey/v1/OutdatedReply.ts';
import type { OutdatedRequest as _covey_v1_OutdatedRequest, OutdatedRequest__Output as _covey_v1_OutdatedRequest__Output } from './covey/v1/OutdatedRequest.ts';
import type { PastLoad as _covey_v1_PastLoad, PastLoad__Output as _covey_v1_PastLoad__Output } from './covey/v1/PastLoad.ts';
import type { PastOperation as _covey_v1_PastOperation, PastOperation__Output as _covey_v1_PastOperation__Output } from './covey/v1/PastOperation.ts';
import type { PastRelease as _covey_v1_PastRelease, PastRelease__Output as _covey_v1_PastRelease__Output } from './covey/v1/PastRelease.ts';
import type { PastUse as _covey_v1_PastUse, PastUse__Output as _covey_v1_PastUse__Output } from './covey/v1/PastUse.ts';
import type { PeerClient as _covey_v1_PeerClient, PeerDefinition as _covey_v1_PeerDefinition } from './covey/v1/Peer.ts';
import type { Plan as _covey_v1_Plan, Plan__Output as _covey_v1_Plan__Output } from './covey/v1/Plan.ts';
import type { PlanReply as _covey_v1_PlanReply, PlanReply__Output as _covey_v1_PlanReply__Output } from './covey/v1/PlanReply.ts';
import type { PlanRequest as _covey_v1_PlanRequest, PlanRequest__Output as _covey_v1_PlanRequest__Output } from './covey/v1/PlanRequest.ts';
import type { PlanStep as _covey_v1_PlanStep, PlanStep__Output as _covey_v1_PlanStep__Output } from './covey/v1/PlanStep.ts';
import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from './covey/v1/Problem.ts';
import type { ProblemTime as _covey_v1_ProblemTime, ProblemTime__Output as _covey_v1_ProblemTime__Output } from './covey/v1/ProblemTime.ts';
import type { Progress as _covey_v1_Progress, Progress__Output as _covey_v1_Progress__Output } from './covey/v1/Progress.ts';
import type { ProveBackupRequest as _covey_v1_ProveBackupRequest, ProveBackupRequest__Output as _covey_v1_ProveBackupRequest__Output } from './covey/v1/ProveBackupRequest.ts';
import type { PushEnd as _covey_v1_PushEnd, PushEnd__Output as _covey_v1_PushEnd__Output } from './covey/v1/PushEnd.ts';
import type { PushInput as _covey_v1_PushInput, PushInput__Output as _covey_v1_PushInput__Output } from './covey/v1/PushInput.ts';
import type { PushOutput as _covey_v1_PushOutput, PushOutput__Output as _covey_v1_PushOutput__Output } from './covey/v1/PushOutput.ts';
import type { PushStart as _covey_v1_PushStart, PushStart__Output as _covey_v1_PushStart__Output } from './covey/v1/PushStart.ts';
import type { PushThere as _covey_v1_PushThere, PushThere__Output as _covey_v1_PushThere__Output } from './covey/v1/PushThere.ts';
import type { PushedChunk as _covey_v1_PushedChunk, PushedChunk__Output as _covey_v1_PushedChunk__Output } from './covey/v1/PushedChunk.ts';
import type { PushedRequest as _covey_v1_PushedRequest, PushedRequest__Output as _covey_v1_PushedRequest__Output } from './covey/v1/PushedRequest.ts';
import type { Quarantine as _covey_v1_Quarantine, Quarantine__Output as _covey_v1_Quarantine__Output } from './covey/v1/Quarantine.ts';
import type { Quorum as _covey_v1_Quorum, Quorum__Output as _covey_v1_Quorum__Output } from './covey/v1/Quorum.ts';
import type { Reach as _covey_v1_Reach, Reach__Output as _covey_v1_Reach__Output } from './covey/v1/Reach.ts';
import type { RecordSummary as _covey_v1_RecordSummary, RecordSummary__Output as _covey_v1_RecordSummary__Output } from './covey/v1/RecordSummary.ts';
import type { RecordsReply as _covey_v1_RecordsReply, RecordsReply__Output as _covey_v1_RecordsReply__Output } from './covey/v1/RecordsReply.ts';
import type { RecordsRequest as _covey_v1_RecordsRequest, RecordsRequest__Output as _covey_v1_RecordsRequest__Output } from './covey/v1/RecordsRequest.ts';
import type { ReleaseChunk as _covey_v1_ReleaseChunk, ReleaseChunk__Output as _covey_v1_ReleaseChunk__Output } from './covey/v1/ReleaseChunk.ts';
import type { ReleaseRequest as _covey_v1_ReleaseRequest, ReleaseRequest__Output as _covey_v1_ReleaseRequest__Output } from './covey/v1/ReleaseRequest.ts';
import type { ReleasesReply as _covey_v1_ReleasesReply, ReleasesReply__Output as _covey_v1_ReleasesReply__Output } from './covey/v1/ReleasesReply.ts';
import type { ReleasesRequest as _covey_v1_ReleasesRequest, ReleasesRequest__Output as _covey_v1_ReleasesRequest__Output } from './covey/v1/ReleasesRequest.ts';
import type { RemoveNodeReply as _covey_v1_RemoveNodeReply, RemoveNodeReply__Output as _covey_v1_RemoveNodeReply__Output } from './covey/v1/RemoveNodeReply.ts';
import type { RemoveNodeRequest as _covey_v1_RemoveNodeRequest, RemoveNodeRequest__Output as _covey_v1_RemoveNodeRequest__Output } from './covey/v1/RemoveNodeRequest.ts';
import type { RemoveSecretReply as _covey_v1_RemoveSecretReply, RemoveSecretReply__Output as _covey_v1_RemoveSecretReply__Output } from './covey/v1/RemoveSecretReply.ts';
import type { RemoveSecretRequest as _covey_v1_RemoveSecretRequest, RemoveSecretRequest__Output as _covey_v1_RemoveSecretRequest__Output } from './covey/v1/RemoveSecretRequest.ts';
import type { RemoveTokenReply as _covey_v1_RemoveTokenReply, RemoveTokenReply__Output as _covey_v1_RemoveTokenReply__Output } from './covey/v1/RemoveTokenReply.ts';
import type { RemoveTokenRequest as _covey_v1_RemoveTokenRequest, RemoveTokenRequest__Output as _covey_v1_RemoveTokenRequest__Output } from './covey/v1/RemoveTokenRequest.ts';
import type { RemoveUserReply as _covey_v1_RemoveUserReply, RemoveUserReply__Output as _covey_v1_RemoveUserReply__Output } from './covey/v1/RemoveUserReply.ts';
import type { RemoveUserRequest as _covey_v1_RemoveUserRequest, RemoveUserRequest__Output as _covey_v1_RemoveUserRequest__Output } from './covey/v1/RemoveUserRequest.ts';
import type { RenderReply as _covey_v1_RenderReply, RenderReply__Output as _covey_v1_RenderReply__Output } from './covey/v1/RenderReply.ts';
import type { RenderRequest as _covey_v1_RenderRequest, RenderRequest__Output as _covey_v1_RenderRequest__Output } from './covey/v1/RenderRequest.ts';
import type { RenderedFile as _covey_v1_RenderedFile, RenderedFile__Output as _covey_v1_RenderedFile__Output } from './covey/v1/RenderedFile.ts';
import type { RestoreClusterReply as _covey_v1_RestoreClusterReply, RestoreClusterReply__Output as _covey_v1_RestoreClusterReply__Output } from './covey/v1/RestoreClusterReply.ts';
import type { RestoreClusterRequest as _covey_v1_RestoreClusterRequest, RestoreClusterRequest__Output as _covey_v1_RestoreClusterRequest__Output } from './covey/v1/RestoreClusterRequest.ts';
import type { RestoreRequest as _covey_v1_RestoreRequest, RestoreRequest__Output as _covey_v1_RestoreRequest__Output } from './covey/v1/RestoreRequest.ts';
import type { Retention as _covey_v1_Retention, Retention__Output as _covey_v1_Retention__Output } from './covey/v1/Retention.ts';
import type { RetentionReply as _covey_v1_RetentionReply, RetentionReply__Output as _covey_v1_RetentionReply__Output } from './covey/v1/RetentionReply.ts';
import type { RetentionRequest as _covey_v1_RetentionRequest, RetentionRequest__Output as _covey_v1_RetentionRequest__Output } from './covey/v1/RetentionRequest.ts';
import type { RollbackRequest as _covey_v1_RollbackRequest, RollbackRequest__Output as _covey_v1_RollbackRequest__Output } from './covey/v1/RollbackRequest.ts';
import type { RootCertificateReply as _covey_v1_RootCertificateReply, RootCertificateReply__Output as _covey_v1_RootCertificateReply__Output } from './covey/v1/RootCertificateReply.ts';
import type { RootCertificateRequest as _covey_v1_RootCertificateRequest, RootCertificateRequest__Output as _covey_v1_RootCertificateRequest__Output } from './covey/v1/RootCertificateRequest.ts';
import type { RotateSecretsReply as _covey_v1_RotateSecretsReply, RotateSecretsReply__Output as _covey_v1_RotateSecretsReply__Output } from './covey/v1/RotateSecretsReply.ts';
import type { RotateSecretsRequest as _covey_v1_RotateSecretsRequest, RotateSecretsRequest__Output as _covey_v1_RotateSecretsRequest__Output } from './covey/v1/RotateSecretsRequest.ts';
import type { SaveBackupRequest as _covey_v1_SaveBackupRequest, SaveBackupRequest__Output as _covey_v1_SaveBackupRequest__Output } from './covey/v1/SaveBackupRequest.ts';
import type { Secret as _covey_v1_Secret, Secret__Output as _covey_v1_Secret__Output } from './covey/v1/Secret.ts';
import type { SecretKeyReply as _covey_v1_SecretKeyReply, SecretKeyReply__Output as _covey_v1_SecretKeyReply__Output } from './covey/v1/SecretKeyReply.ts';
import type { SecretKeyRequest as _covey_v1_SecretKeyRequest, SecretKeyRequest__Output as _covey_v1_SecretKeyRequest__Output } from './covey/v1/SecretKeyRequest.ts';
import type { SecretsReply as _covey_v1_SecretsReply, SecretsReply__Output as _covey_v1_SecretsReply__Output } from './covey/v1/SecretsReply.ts';
import type { SecretsRequest as _covey_v1_SecretsRequest, SecretsRequest__Output as _covey_v1_SecretsRequest__Output } from './covey/v1/SecretsRequest.ts';
import type { ServiceUse as _covey_v1_ServiceUse, ServiceUse__Output as _covey_v1_ServiceUse__Output } from './covey/v1/ServiceUse.ts';
import type { SetBackupStoreRequest as _covey_v1_SetBackupStoreRequest, SetBackupStoreRequest__Output as _covey_v1_SetBackupStoreRequest__Output } from './covey/v1/SetBackupStoreRequest.ts';
import type { SetSecretReply as _covey_v1_SetSecretReply, SetSecretReply__Output as _covey_v1_SetSecretReply__Output } from './covey/v1/SetSecretReply.ts';
import type { SetSecretRequest as _covey_v1_SetSecretRequest, SetSecretRequest__Output as _covey_v1_SetSecretRequest__Output } from './covey/v1/SetSecretRequest.ts';
import type { SetUserReply as _covey_v1_SetUserReply, SetUserReply__Output as _covey_v1_SetUserReply__Output } from './covey/v1/SetUserReply.ts';
import type { SetUserRequest as _covey_v1_SetUserRequest, SetUserRequest__Output as _covey_v1_SetUserRequest__Output } from './covey/v1/SetUserRequest.ts';
import type { SettleRecordsRequest as _covey_v1_SettleRecordsRequest, SettleRecordsRequest__Output as _covey_v1_SettleRecordsRequest__Output } from './covey/v1/SettleRecordsRequest.ts';
import type { SiteCertificate as _covey_v1_SiteCertificate, SiteCertificate__Output as _covey_v1_SiteCertificate__Output } from './covey/v1/SiteCertificate.ts';
import type { SiteTraffic as _covey_v1_SiteTraffic, SiteTraffic__Output as _covey_v1_SiteTraffic__Output } from './covey/v1/SiteTraffic.ts';
import type { SnapshotRequest as _covey_v1_SnapshotRequest, SnapshotRequest__Output as _covey_v1_SnapshotRequest__Output } from './covey/v1/SnapshotRequest.ts';
import type { SnapshotsReply as _covey_v1_SnapshotsReply, SnapshotsReply__Output as _covey_v1_SnapshotsReply__Output } from './covey/v1/SnapshotsReply.ts';
import type { SnapshotsRequest as _covey_v1_SnapshotsRequest, SnapshotsRequest__Output as _covey_v1_SnapshotsRequest__Output } from './covey/v1/SnapshotsRequest.ts';
import type { StatusReply as _covey_v1_StatusReply, StatusReply__Output as _covey_v1_StatusReply__Output } from './covey/v1/StatusReply.ts';
import type { StatusRequest as _covey_v1_StatusRequest, StatusRequest__Output as _covey_v1_StatusRequest__Output } from './covey/v1/StatusRequest.ts';
import type { StepEvent as _covey_v1_StepEvent, StepEvent__Output as _covey_v1_StepEvent__Output } from './covey/v1/StepEvent.ts';
import type { StepProgress as _covey_v1_StepProgress, StepProgress__Output as _covey_v1_StepProgress__Output } from './covey/v1/StepProgress.ts';
import type { StepRequest as _covey_v1_StepRequest, StepRequest__Output as _covey_v1_StepRequest__Output } from './covey/v1/StepRequest.ts';
import type { StepsRequest as _covey_v1_StepsRequest, StepsRequest__Output as _covey_v1_StepsRequest__Output } from './covey/v1/StepsRequest.ts';
import type { TenantDisk as _covey_v1_TenantDisk, TenantDisk__Output as _covey_v1_TenantDisk__Output } from './covey/v1/TenantDisk.ts';
import type { TenantUse as _covey_v1_TenantUse, TenantUse__Output as _covey_v1_TenantUse__Output } from './covey/v1/TenantUse.ts';
import type { TerminalSize as _covey_v1_TerminalSize, TerminalSize__Output as _covey_v1_TerminalSize__Output } from './covey/v1/TerminalSize.ts';
import type { Token as _covey_v1_Token, Token__Output as _covey_v1_Token__Output } from './covey/v1/Token.ts';
import type { TokensReply as _covey_v1_TokensReply, TokensReply__Output as _covey_v1_TokensReply__Output } from './covey/v1/TokensReply.ts';
import type { TokensRequest as _covey_v1_TokensRequest, TokensRequest__Output as _covey_v1_TokensRequest__Output } from './covey/v1/TokensRequest.ts';
import type { TrafficReply as _covey_v1_TrafficReply, TrafficReply__Output as _covey_v1_TrafficReply__Output } from './covey/v1/TrafficReply.ts';
import type { TrafficRequest as _covey_v1_TrafficRequest, TrafficRequest__Output as _covey_v1_TrafficRequest__Output } from './covey/v1/TrafficRequest.ts';
import type { Trial as _covey_v1_Trial, Trial__Output as _covey_v1_Trial__Output } from './covey/v1/Trial.ts';
import type { TryBackupRequest as _covey_v1_TryBackupRequest, TryBackupRequest__Output as _covey_v1_TryBackupRequest__Output } from './covey/v1/TryBackupRequest.ts';
import type { User as _covey_v1_User, User__Output as _covey_v1_User__Output } from './covey/v1/User.ts';
import type { UsersReply as _covey_v1_UsersReply, UsersReply__Output as _covey_v1_UsersReply__Output } from './covey/v1/UsersReply.ts';
import type { UsersRequest as _covey_v1_UsersRequest, UsersRequest__Output as _covey_v1_UsersRequest__Output } from './covey/v1/UsersRequest.ts';
import type { Volume as _covey_v1_Volume, Volume__Output as _covey_v1_Volume__Output } from './covey/v1/Volume.ts';
import type { VolumeStatus as _covey_v1_VolumeStatus, VolumeStatus__Output as _covey_v1_VolumeStatus__Output } from './covey/v1/VolumeStatus.ts';
import type { VolumesReply as _covey_v1_VolumesReply, VolumesReply__Output as _covey_v1_VolumesReply__Output } from './covey/v1/VolumesReply.ts';
import type { VolumesRequest as _covey_v1_VolumesRequest, VolumesRequest__Output as _covey_v1_VolumesRequest__Output } from './covey/v1/VolumesRequest.ts';
import type { WatchRequest as _covey_v1_WatchRequest, WatchRequest__Output as _covey_v1_WatchRequest__Output } from './covey/v1/WatchRequest.ts';
import type { WhoAmIReply as _covey_v1_WhoAmIReply, WhoAmIReply__Output as _covey_v1_WhoAmIReply__Output } from './covey/v1/WhoAmIReply.ts';
import type { WhoAmIRequest as _covey_v1_WhoAmIRequest, WhoAmIRequest__Output as _covey_v1_WhoAmIRequest__Output } from './covey/v1/WhoAmIRequest.ts';

type SubtypeConstructor<Constructor extends new (...args: any) => any, Subtype> = {
  new(...args: ConstructorParameters<Constructor>): Subtype;
};

export interface ProtoGrpcType {
  covey: {
    v1: {
      App: MessageTypeDefinition<_covey_v1_App, _covey_v1_App__Output>
      AppContainer: MessageTypeDefinition<_covey_v1_AppContainer, _covey_v1_AppContainer__Output>
      AppImage: MessageTypeDefinition<_covey_v1_AppImage, _covey_v1_AppImage__Output>
      AppNode: MessageTypeDefinition<_covey_v1_AppNode, _covey_v1_AppNode__Output>
      AppQuarantine: MessageTypeDefinition<_covey_v1_AppQuarantine, _covey_v1_AppQuarantine__Output>
      AppRef: MessageTypeDefinition<_covey_v1_AppRef, _covey_v1_AppRef__Output>
      AppReply: MessageTypeDefinition<_covey_v1_AppReply, _covey_v1_AppReply__Output>
      AppRequest: MessageTypeDefinition<_covey_v1_AppRequest, _covey_v1_AppRequest__Output>
      AppsReply: MessageTypeDefinition<_covey_v1_AppsReply, _covey_v1_AppsReply__Output>
      AppsRequest: MessageTypeDefinition<_covey_v1_AppsRequest, _covey_v1_AppsRequest__Output>
      Backup: MessageTypeDefinition<_covey_v1_Backup, _covey_v1_Backup__Output>
      BackupClusterReply: MessageTypeDefinition<_covey_v1_BackupClusterReply, _covey_v1_BackupClusterReply__Output>
      BackupClusterRequest: MessageTypeDefinition<_covey_v1_BackupClusterRequest, _covey_v1_BackupClusterRequest__Output>
      BackupProof: MessageTypeDefinition<_covey_v1_BackupProof, _covey_v1_BackupProof__Output>
      BackupRequest: MessageTypeDefinition<_covey_v1_BackupRequest, _covey_v1_BackupRequest__Output>
      BackupStoreReply: MessageTypeDefinition<_covey_v1_BackupStoreReply, _covey_v1_BackupStoreReply__Output>
      BackupStoreRequest: MessageTypeDefinition<_covey_v1_BackupStoreRequest, _covey_v1_BackupStoreRequest__Output>
      BackupsReply: MessageTypeDefinition<_covey_v1_BackupsReply, _covey_v1_BackupsReply__Output>
      BackupsRequest: MessageTypeDefinition<_covey_v1_BackupsRequest, _covey_v1_BackupsRequest__Output>
      BalancedNode: MessageTypeDefinition<_covey_v1_BalancedNode, _covey_v1_BalancedNode__Output>
      BindUserReply: MessageTypeDefinition<_covey_v1_BindUserReply, _covey_v1_BindUserReply__Output>
      BindUserRequest: MessageTypeDefinition<_covey_v1_BindUserRequest, _covey_v1_BindUserRequest__Output>
      CertificatesRequest: MessageTypeDefinition<_covey_v1_CertificatesRequest, _covey_v1_CertificatesRequest__Output>
      CloneRequest: MessageTypeDefinition<_covey_v1_CloneRequest, _covey_v1_CloneRequest__Output>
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
      Cluster: SubtypeConstructor<typeof grpc.Client, _covey_v1_ClusterClient> & { service: _covey_v1_ClusterDefinition }
      ClusterPart: MessageTypeDefinition<_covey_v1_ClusterPart, _covey_v1_ClusterPart__Output>
      ContainerStatus: MessageTypeDefinition<_covey_v1_ContainerStatus, _covey_v1_ContainerStatus__Output>
      DeployRequest: MessageTypeDefinition<_covey_v1_DeployRequest, _covey_v1_DeployRequest__Output>
      DestroyRequest: MessageTypeDefinition<_covey_v1_DestroyRequest, _covey_v1_DestroyRequest__Output>
      DisputedRecord: MessageTypeDefinition<_covey_v1_DisputedRecord, _covey_v1_DisputedRecord__Output>
      DisputedVolume: MessageTypeDefinition<_covey_v1_DisputedVolume, _covey_v1_DisputedVolume__Output>
      DivergedSnapshot: MessageTypeDefinition<_covey_v1_DivergedSnapshot, _covey_v1_DivergedSnapshot__Output>
      DoctorReply: MessageTypeDefinition<_covey_v1_DoctorReply, _covey_v1_DoctorReply__Output>
      DoctorRequest: MessageTypeDefinition<_covey_v1_DoctorRequest, _covey_v1_DoctorRequest__Output>
      EventRequest: MessageTypeDefinition<_covey_v1_EventRequest, _covey_v1_EventRequest__Output>
      EventsReply: MessageTypeDefinition<_covey_v1_EventsReply, _covey_v1_EventsReply__Output>
      EventsRequest: MessageTypeDefinition<_covey_v1_EventsRequest, _covey_v1_EventsRequest__Output>
      ExecInput: MessageTypeDefinition<_covey_v1_ExecInput, _covey_v1_ExecInput__Output>
      ExecOutput: MessageTypeDefinition<_covey_v1_ExecOutput, _covey_v1_ExecOutput__Output>
      ExecStart: MessageTypeDefinition<_covey_v1_ExecStart, _covey_v1_ExecStart__Output>
      Expected: MessageTypeDefinition<_covey_v1_Expected, _covey_v1_Expected__Output>
      FileEntry: MessageTypeDefinition<_covey_v1_FileEntry, _covey_v1_FileEntry__Output>
      FilesEvent: MessageTypeDefinition<_covey_v1_FilesEvent, _covey_v1_FilesEvent__Output>
      FilesRequest: MessageTypeDefinition<_covey_v1_FilesRequest, _covey_v1_FilesRequest__Output>
      Finding: MessageTypeDefinition<_covey_v1_Finding, _covey_v1_Finding__Output>
      FiredEvent: MessageTypeDefinition<_covey_v1_FiredEvent, _covey_v1_FiredEvent__Output>
      FollowReply: MessageTypeDefinition<_covey_v1_FollowReply, _covey_v1_FollowReply__Output>
      FollowRequest: MessageTypeDefinition<_covey_v1_FollowRequest, _covey_v1_FollowRequest__Output>
      Following: MessageTypeDefinition<_covey_v1_Following, _covey_v1_Following__Output>
      ForgetReply: MessageTypeDefinition<_covey_v1_ForgetReply, _covey_v1_ForgetReply__Output>
      ForgetRequest: MessageTypeDefinition<_covey_v1_ForgetRequest, _covey_v1_ForgetRequest__Output>
      GenerationReply: MessageTypeDefinition<_covey_v1_GenerationReply, _covey_v1_GenerationReply__Output>
      GenerationRequest: MessageTypeDefinition<_covey_v1_GenerationRequest, _covey_v1_GenerationRequest__Output>
      GossipDelta: MessageTypeDefinition<_covey_v1_GossipDelta, _covey_v1_GossipDelta__Output>
      GossipDeltas: MessageTypeDefinition<_covey_v1_GossipDeltas, _covey_v1_GossipDeltas__Output>
      GossipDigest: MessageTypeDefinition<_covey_v1_GossipDigest, _covey_v1_GossipDigest__Output>
      GossipEntry: MessageTypeDefinition<_covey_v1_GossipEntry, _covey_v1_GossipEntry__Output>
      GossipReply: MessageTypeDefinition<_covey_v1_GossipReply, _covey_v1_GossipReply__Output>
      GossipRequest: MessageTypeDefinition<_covey_v1_GossipRequest, _covey_v1_GossipRequest__Output>
      GossipStamp: MessageTypeDefinition<_covey_v1_GossipStamp, _covey_v1_GossipStamp__Output>
      HeldCertificate: MessageTypeDefinition<_covey_v1_HeldCertificate, _covey_v1_HeldCertificate__Output>
      HeldSnapshot: MessageTypeDefinition<_covey_v1_HeldSnapshot, _covey_v1_HeldSnapshot__Output>
      HelloReply: MessageTypeDefinition<_covey_v1_HelloReply, _covey_v1_HelloReply__Output>
      HelloRequest: MessageTypeDefinition<_covey_v1_HelloRequest, _covey_v1_HelloRequest__Output>
      HistoryReply: MessageTypeDefinition<_covey_v1_HistoryReply, _covey_v1_HistoryReply__Output>
      HistoryRequest: MessageTypeDefinition<_covey_v1_HistoryRequest, _covey_v1_HistoryRequest__Output>
      InternalRootReply: MessageTypeDefinition<_covey_v1_InternalRootReply, _covey_v1_InternalRootReply__Output>
      InternalRootRequest: MessageTypeDefinition<_covey_v1_InternalRootRequest, _covey_v1_InternalRootRequest__Output>
      LackingRelease: MessageTypeDefinition<_covey_v1_LackingRelease, _covey_v1_LackingRelease__Output>
      LeaveReply: MessageTypeDefinition<_covey_v1_LeaveReply, _covey_v1_LeaveReply__Output>
      LeaveRequest: MessageTypeDefinition<_covey_v1_LeaveRequest, _covey_v1_LeaveRequest__Output>
      Limits: MessageTypeDefinition<_covey_v1_Limits, _covey_v1_Limits__Output>
      LoadBackupRequest: MessageTypeDefinition<_covey_v1_LoadBackupRequest, _covey_v1_LoadBackupRequest__Output>
      LoadsReply: MessageTypeDefinition<_covey_v1_LoadsReply, _covey_v1_LoadsReply__Output>
      LoadsRequest: MessageTypeDefinition<_covey_v1_LoadsRequest, _covey_v1_LoadsRequest__Output>
      LockHolder: MessageTypeDefinition<_covey_v1_LockHolder, _covey_v1_LockHolder__Output>
      LoginBinding: MessageTypeDefinition<_covey_v1_LoginBinding, _covey_v1_LoginBinding__Output>
      LogsEvent: MessageTypeDefinition<_covey_v1_LogsEvent, _covey_v1_LogsEvent__Output>
      LogsRequest: MessageTypeDefinition<_covey_v1_LogsRequest, _covey_v1_LogsRequest__Output>
      MaintenanceReply: MessageTypeDefinition<_covey_v1_MaintenanceReply, _covey_v1_MaintenanceReply__Output>
      MaintenanceRequest: MessageTypeDefinition<_covey_v1_MaintenanceRequest, _covey_v1_MaintenanceRequest__Output>
      MakeTokenReply: MessageTypeDefinition<_covey_v1_MakeTokenReply, _covey_v1_MakeTokenReply__Output>
      MakeTokenRequest: MessageTypeDefinition<_covey_v1_MakeTokenRequest, _covey_v1_MakeTokenRequest__Output>
      Member: MessageTypeDefinition<_covey_v1_Member, _covey_v1_Member__Output>
      MigrateRequest: MessageTypeDefinition<_covey_v1_MigrateRequest, _covey_v1_MigrateRequest__Output>
      Node: MessageTypeDefinition<_covey_v1_Node, _covey_v1_Node__Output>
      NodeLoad: MessageTypeDefinition<_covey_v1_NodeLoad, _covey_v1_NodeLoad__Output>
      NodeOutdatedRequest: MessageTypeDefinition<_covey_v1_NodeOutdatedRequest, _covey_v1_NodeOutdatedRequest__Output>
      NodeSnapshotsReply: MessageTypeDefinition<_covey_v1_NodeSnapshotsReply, _covey_v1_NodeSnapshotsReply__Output>
      NodeSnapshotsRequest: MessageTypeDefinition<_covey_v1_NodeSnapshotsRequest, _covey_v1_NodeSnapshotsRequest__Output>
      NodeStatus: MessageTypeDefinition<_covey_v1_NodeStatus, _covey_v1_NodeStatus__Output>
      NodesReply: MessageTypeDefinition<_covey_v1_NodesReply, _covey_v1_NodesReply__Output>
      NodesRequest: MessageTypeDefinition<_covey_v1_NodesRequest, _covey_v1_NodesRequest__Output>
      ObserveRequest: MessageTypeDefinition<_covey_v1_ObserveRequest, _covey_v1_ObserveRequest__Output>
      Occurrence: MessageTypeDefinition<_covey_v1_Occurrence, _covey_v1_Occurrence__Output>
      Outcome: MessageTypeDefinition<_covey_v1_Outcome, _covey_v1_Outcome__Output>
      OutdatedReply: MessageTypeDefinition<_covey_v1_OutdatedReply, _covey_v1_OutdatedReply__Output>
      OutdatedRequest: MessageTypeDefinition<_covey_v1_OutdatedRequest, _covey_v1_OutdatedRequest__Output>
      PastLoad: MessageTypeDefinition<_covey_v1_PastLoad, _covey_v1_PastLoad__Output>
      PastOperation: MessageTypeDefinition<_covey_v1_PastOperation, _covey_v1_PastOperation__Output>
      PastRelease: MessageTypeDefinition<_covey_v1_PastRelease, _covey_v1_PastRelease__Output>
      PastUse: MessageTypeDefinition<_covey_v1_PastUse, _covey_v1_PastUse__Output>
      /**
       * The internal API between nodes. Only certificates with the role "peer" may call it.
       */
      Peer: SubtypeConstructor<typeof grpc.Client, _covey_v1_PeerClient> & { service: _covey_v1_PeerDefinition }
      Plan: MessageTypeDefinition<_covey_v1_Plan, _covey_v1_Plan__Output>
      PlanReply: MessageTypeDefinition<_covey_v1_PlanReply, _covey_v1_PlanReply__Output>
      PlanRequest: MessageTypeDefinition<_covey_v1_PlanRequest, _covey_v1_PlanRequest__Output>
      PlanStep: MessageTypeDefinition<_covey_v1_PlanStep, _covey_v1_PlanStep__Output>
      Problem: MessageTypeDefinition<_covey_v1_Problem, _covey_v1_Problem__Output>
      ProblemTime: MessageTypeDefinition<_covey_v1_ProblemTime, _covey_v1_ProblemTime__Output>
      Progress: MessageTypeDefinition<_covey_v1_Progress, _covey_v1_Progress__Output>
      ProveBackupRequest: MessageTypeDefinition<_covey_v1_ProveBackupRequest, _covey_v1_ProveBackupRequest__Output>
      PushEnd: MessageTypeDefinition<_covey_v1_PushEnd, _covey_v1_PushEnd__Output>
      PushInput: MessageTypeDefinition<_covey_v1_PushInput, _covey_v1_PushInput__Output>
      PushOutput: MessageTypeDefinition<_covey_v1_PushOutput, _covey_v1_PushOutput__Output>
      PushStart: MessageTypeDefinition<_covey_v1_PushStart, _covey_v1_PushStart__Output>
      PushThere: MessageTypeDefinition<_covey_v1_PushThere, _covey_v1_PushThere__Output>
      PushedChunk: MessageTypeDefinition<_covey_v1_PushedChunk, _covey_v1_PushedChunk__Output>
      PushedRequest: MessageTypeDefinition<_covey_v1_PushedRequest, _covey_v1_PushedRequest__Output>
      Quarantine: MessageTypeDefinition<_covey_v1_Quarantine, _covey_v1_Quarantine__Output>
      Quorum: MessageTypeDefinition<_covey_v1_Quorum, _covey_v1_Quorum__Output>
      Reach: MessageTypeDefinition<_covey_v1_Reach, _covey_v1_Reach__Output>
      RecordSummary: MessageTypeDefinition<_covey_v1_RecordSummary, _covey_v1_RecordSummary__Output>
      RecordsReply: MessageTypeDefinition<_covey_v1_RecordsReply, _covey_v1_RecordsReply__Output>
      RecordsRequest: MessageTypeDefinition<_covey_v1_RecordsRequest, _covey_v1_RecordsRequest__Output>
      ReleaseChunk: MessageTypeDefinition<_covey_v1_ReleaseChunk, _covey_v1_ReleaseChunk__Output>
      ReleaseRequest: MessageTypeDefinition<_covey_v1_ReleaseRequest, _covey_v1_ReleaseRequest__Output>
      ReleasesReply: MessageTypeDefinition<_covey_v1_ReleasesReply, _covey_v1_ReleasesReply__Output>
      ReleasesRequest: MessageTypeDefinition<_covey_v1_ReleasesRequest, _covey_v1_ReleasesRequest__Output>
      RemoveNodeReply: MessageTypeDefinition<_covey_v1_RemoveNodeReply, _covey_v1_RemoveNodeReply__Output>
      RemoveNodeRequest: MessageTypeDefinition<_covey_v1_RemoveNodeRequest, _covey_v1_RemoveNodeRequest__Output>
      RemoveSecretReply: MessageTypeDefinition<_covey_v1_RemoveSecretReply, _covey_v1_RemoveSecretReply__Output>
      RemoveSecretRequest: MessageTypeDefinition<_covey_v1_RemoveSecretRequest, _covey_v1_RemoveSecretRequest__Output>
      RemoveTokenReply: MessageTypeDefinition<_covey_v1_RemoveTokenReply, _covey_v1_RemoveTokenReply__Output>
      RemoveTokenRequest: MessageTypeDefinition<_covey_v1_RemoveTokenRequest, _covey_v1_RemoveTokenRequest__Output>
      RemoveUserReply: MessageTypeDefinition<_covey_v1_RemoveUserReply, _covey_v1_RemoveUserReply__Output>
      RemoveUserRequest: MessageTypeDefinition<_covey_v1_RemoveUserRequest, _covey_v1_RemoveUserRequest__Output>
      RenderReply: MessageTypeDefinition<_covey_v1_RenderReply, _covey_v1_RenderReply__Output>
      RenderRequest: MessageTypeDefinition<_covey_v1_RenderRequest, _covey_v1_RenderRequest__Output>
      RenderedFile: MessageTypeDefinition<_covey_v1_RenderedFile, _covey_v1_RenderedFile__Output>
      RestoreClusterReply: MessageTypeDefinition<_covey_v1_RestoreClusterReply, _covey_v1_RestoreClusterReply__Output>
      RestoreClusterRequest: MessageTypeDefinition<_covey_v1_RestoreClusterRequest, _covey_v1_RestoreClusterRequest__Output>
      RestoreRequest: MessageTypeDefinition<_covey_v1_RestoreRequest, _covey_v1_RestoreRequest__Output>
      Retention: MessageTypeDefinition<_covey_v1_Retention, _covey_v1_Retention__Output>
      RetentionReply: MessageTypeDefinition<_covey_v1_RetentionReply, _covey_v1_RetentionReply__Output>
      RetentionRequest: MessageTypeDefinition<_covey_v1_RetentionRequest, _covey_v1_RetentionRequest__Output>
      RollbackRequest: MessageTypeDefinition<_covey_v1_RollbackRequest, _covey_v1_RollbackRequest__Output>
      RootCertificateReply: MessageTypeDefinition<_covey_v1_RootCertificateReply, _covey_v1_RootCertificateReply__Output>
      RootCertificateRequest: MessageTypeDefinition<_covey_v1_RootCertificateRequest, _covey_v1_RootCertificateRequest__Output>
      RotateSecretsReply: MessageTypeDefinition<_covey_v1_RotateSecretsReply, _covey_v1_RotateSecretsReply__Output>
      RotateSecretsRequest: MessageTypeDefinition<_covey_v1_RotateSecretsRequest, _covey_v1_RotateSecretsRequest__Output>
      SaveBackupRequest: MessageTypeDefinition<_covey_v1_SaveBackupRequest, _covey_v1_SaveBackupRequest__Output>
      Secret: MessageTypeDefinition<_covey_v1_Secret, _covey_v1_Secret__Output>
      SecretKeyReply: MessageTypeDefinition<_covey_v1_SecretKeyReply, _covey_v1_SecretKeyReply__Output>
      SecretKeyRequest: MessageTypeDefinition<_covey_v1_SecretKeyRequest, _covey_v1_SecretKeyRequest__Output>
      SecretsReply: MessageTypeDefinition<_covey_v1_SecretsReply, _covey_v1_SecretsReply__Output>
      SecretsRequest: MessageTypeDefinition<_covey_v1_SecretsRequest, _covey_v1_SecretsRequest__Output>
      ServiceUse: MessageTypeDefinition<_covey_v1_ServiceUse, _covey_v1_ServiceUse__Output>
      SetBackupStoreRequest: MessageTypeDefinition<_covey_v1_SetBackupStoreRequest, _covey_v1_SetBackupStoreRequest__Output>
      SetSecretReply: MessageTypeDefinition<_covey_v1_SetSecretReply, _covey_v1_SetSecretReply__Output>
      SetSecretRequest: MessageTypeDefinition<_covey_v1_SetSecretRequest, _covey_v1_SetSecretRequest__Output>
      SetUserReply: MessageTypeDefinition<_covey_v1_SetUserReply, _covey_v1_SetUserReply__Output>
      SetUserRequest: MessageTypeDefinition<_covey_v1_SetUserRequest, _covey_v1_SetUserRequest__Output>
      SettleRecordsRequest: MessageTypeDefinition<_covey_v1_SettleRecordsRequest, _covey_v1_SettleRecordsRequest__Output>
      SiteCertificate: MessageTypeDefinition<_covey_v1_SiteCertificate, _covey_v1_SiteCertificate__Output>
      SiteTraffic: MessageTypeDefinition<_covey_v1_SiteTraffic, _covey_v1_SiteTraffic__Output>
      SnapshotRequest: MessageTypeDefinition<_covey_v1_SnapshotRequest, _covey_v1_SnapshotRequest__Output>
      SnapshotsReply: MessageTypeDefinition<_covey_v1_SnapshotsReply, _covey_v1_SnapshotsReply__Output>
      SnapshotsRequest: MessageTypeDefinition<_covey_v1_SnapshotsRequest, _covey_v1_SnapshotsRequest__Output>
      StatusReply: MessageTypeDefinition<_covey_v1_StatusReply, _covey_v1_StatusReply__Output>
      StatusRequest: MessageTypeDefinition<_covey_v1_StatusRequest, _covey_v1_StatusRequest__Output>
      StepEvent: MessageTypeDefinition<_covey_v1_StepEvent, _covey_v1_StepEvent__Output>
      StepProgress: MessageTypeDefinition<_covey_v1_StepProgress, _covey_v1_StepProgress__Output>
      StepRequest: MessageTypeDefinition<_covey_v1_StepRequest, _covey_v1_StepRequest__Output>
      StepsRequest: MessageTypeDefinition<_covey_v1_StepsRequest, _covey_v1_StepsRequest__Output>
      TenantDisk: MessageTypeDefinition<_covey_v1_TenantDisk, _covey_v1_TenantDisk__Output>
      TenantUse: MessageTypeDefinition<_covey_v1_TenantUse, _covey_v1_TenantUse__Output>
      TerminalSize: MessageTypeDefinition<_covey_v1_TerminalSize, _covey_v1_TerminalSize__Output>
      Token: MessageTypeDefinition<_covey_v1_Token, _covey_v1_Token__Output>
      TokensReply: MessageTypeDefinition<_covey_v1_TokensReply, _covey_v1_TokensReply__Output>
      TokensRequest: MessageTypeDefinition<_covey_v1_TokensRequest, _covey_v1_TokensRequest__Output>
      TrafficReply: MessageTypeDefinition<_covey_v1_TrafficReply, _covey_v1_TrafficReply__Output>
      TrafficRequest: MessageTypeDefinition<_covey_v1_TrafficRequest, _covey_v1_TrafficRequest__Output>
      Trial: MessageTypeDefinition<_covey_v1_Trial, _covey_v1_Trial__Output>
      TryBackupRequest: MessageTypeDefinition<_covey_v1_TryBackupRequest, _covey_v1_TryBackupRequest__Output>
      User: MessageTypeDefinition<_covey_v1_User, _covey_v1_User__Output>
      UsersReply: MessageTypeDefinition<_covey_v1_UsersReply, _covey_v1_UsersReply__Output>
      UsersRequest: MessageTypeDefinition<_covey_v1_UsersRequest, _covey_v1_UsersRequest__Output>
      Volume: MessageTypeDefinition<_covey_v1_Volume, _covey_v1_Volume__Output>
      VolumeStatus: MessageTypeDefinition<_covey_v1_VolumeStatus, _covey_v1_VolumeStatus__Output>
      VolumesReply: MessageTypeDefinition<_covey_v1_VolumesReply, _covey_v1_VolumesReply__Output>
      VolumesRequest: MessageTypeDefinition<_covey_v1_VolumesRequest, _covey_v1_VolumesRequest__Output>
      WatchRequest: MessageTypeDefinition<_covey_v1_WatchRequest, _covey_v1_WatchRequest__Output>
      WhoAmIReply: MessageTypeDefinition<_covey_v1_WhoAmIReply, _covey_v1_WhoAmIReply__Output>
      WhoAmIRequest: MessageTypeDefinition<_covey_v1_WhoAmIRequest, _covey_v1_WhoAmIRequest__Output>
    }
  }
}

