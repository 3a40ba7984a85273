// Original file: proto/covey/v1/peer.proto

import type * as grpc from '@grpc/grpc-js'
import type { MethodDefinition } from '@grpc/proto-loader'
import type { CertificatesRequest as _covey_v1_CertificatesRequest, CertificatesRequest__Output as _covey_v1_CertificatesRequest__Output } from '../../covey/v1/CertificatesRequest.ts';
import type { DoctorReply as _covey_v1_DoctorReply, DoctorReply__Output as _covey_v1_DoctorReply__Output } from '../../covey/v1/DoctorReply.ts';
import type { DoctorRequest as _covey_v1_DoctorRequest, DoctorRequest__Output as _covey_v1_DoctorRequest__Output } from '../../covey/v1/DoctorRequest.ts';
import type { ExecInput as _covey_v1_ExecInput, ExecInput__Output as _covey_v1_ExecInput__Output } from '../../covey/v1/ExecInput.ts';
import type { ExecOutput as _covey_v1_ExecOutput, ExecOutput__Output as _covey_v1_ExecOutput__Output } from '../../covey/v1/ExecOutput.ts';
import type { FilesEvent as _covey_v1_FilesEvent, FilesEvent__Output as _covey_v1_FilesEvent__Output } from '../../covey/v1/FilesEvent.ts';
import type { FilesRequest as _covey_v1_FilesRequest, FilesRequest__Output as _covey_v1_FilesRequest__Output } from '../../covey/v1/FilesRequest.ts';
import type { ForgetReply as _covey_v1_ForgetReply, ForgetReply__Output as _covey_v1_ForgetReply__Output } from '../../covey/v1/ForgetReply.ts';
import type { ForgetRequest as _covey_v1_ForgetRequest, ForgetRequest__Output as _covey_v1_ForgetRequest__Output } from '../../covey/v1/ForgetRequest.ts';
import type { GenerationReply as _covey_v1_GenerationReply, GenerationReply__Output as _covey_v1_GenerationReply__Output } from '../../covey/v1/GenerationReply.ts';
import type { GenerationRequest as _covey_v1_GenerationRequest, GenerationRequest__Output as _covey_v1_GenerationRequest__Output } from '../../covey/v1/GenerationRequest.ts';
import type { GossipReply as _covey_v1_GossipReply, GossipReply__Output as _covey_v1_GossipReply__Output } from '../../covey/v1/GossipReply.ts';
import type { GossipRequest as _covey_v1_GossipRequest, GossipRequest__Output as _covey_v1_GossipRequest__Output } from '../../covey/v1/GossipRequest.ts';
import type { HelloReply as _covey_v1_HelloReply, HelloReply__Output as _covey_v1_HelloReply__Output } from '../../covey/v1/HelloReply.ts';
import type { HelloRequest as _covey_v1_HelloRequest, HelloRequest__Output as _covey_v1_HelloRequest__Output } from '../../covey/v1/HelloRequest.ts';
import type { InternalRootReply as _covey_v1_InternalRootReply, InternalRootReply__Output as _covey_v1_InternalRootReply__Output } from '../../covey/v1/InternalRootReply.ts';
import type { InternalRootRequest as _covey_v1_InternalRootRequest, InternalRootRequest__Output as _covey_v1_InternalRootRequest__Output } from '../../covey/v1/InternalRootRequest.ts';
import type { LeaveReply as _covey_v1_LeaveReply, LeaveReply__Output as _covey_v1_LeaveReply__Output } from '../../covey/v1/LeaveReply.ts';
import type { LeaveRequest as _covey_v1_LeaveRequest, LeaveRequest__Output as _covey_v1_LeaveRequest__Output } from '../../covey/v1/LeaveRequest.ts';
import type { LoadBackupRequest as _covey_v1_LoadBackupRequest, LoadBackupRequest__Output as _covey_v1_LoadBackupRequest__Output } from '../../covey/v1/LoadBackupRequest.ts';
import type { LogsEvent as _covey_v1_LogsEvent, LogsEvent__Output as _covey_v1_LogsEvent__Output } from '../../covey/v1/LogsEvent.ts';
import type { LogsRequest as _covey_v1_LogsRequest, LogsRequest__Output as _covey_v1_LogsRequest__Output } from '../../covey/v1/LogsRequest.ts';
import type { NodeOutdatedRequest as _covey_v1_NodeOutdatedRequest, NodeOutdatedRequest__Output as _covey_v1_NodeOutdatedRequest__Output } from '../../covey/v1/NodeOutdatedRequest.ts';
import type { NodeSnapshotsReply as _covey_v1_NodeSnapshotsReply, NodeSnapshotsReply__Output as _covey_v1_NodeSnapshotsReply__Output } from '../../covey/v1/NodeSnapshotsReply.ts';
import type { NodeSnapshotsRequest as _covey_v1_NodeSnapshotsRequest, NodeSnapshotsRequest__Output as _covey_v1_NodeSnapshotsRequest__Output } from '../../covey/v1/NodeSnapshotsRequest.ts';
import type { NodeStatus as _covey_v1_NodeStatus, NodeStatus__Output as _covey_v1_NodeStatus__Output } from '../../covey/v1/NodeStatus.ts';
import type { ObserveRequest as _covey_v1_ObserveRequest, ObserveRequest__Output as _covey_v1_ObserveRequest__Output } from '../../covey/v1/ObserveRequest.ts';
import type { OutdatedReply as _covey_v1_OutdatedReply, OutdatedReply__Output as _covey_v1_OutdatedReply__Output } from '../../covey/v1/OutdatedReply.ts';
import type { Progress as _covey_v1_Progress, Progress__Output as _covey_v1_Progress__Output } from '../../covey/v1/Progress.ts';
import type { PushedChunk as _covey_v1_PushedChunk, PushedChunk__Output as _covey_v1_PushedChunk__Output } from '../../covey/v1/PushedChunk.ts';
import type { PushedRequest as _covey_v1_PushedRequest, PushedRequest__Output as _covey_v1_PushedRequest__Output } from '../../covey/v1/PushedRequest.ts';
import type { ReleaseChunk as _covey_v1_ReleaseChunk, ReleaseChunk__Output as _covey_v1_ReleaseChunk__Output } from '../../covey/v1/ReleaseChunk.ts';
import type { ReleaseRequest as _covey_v1_ReleaseRequest, ReleaseRequest__Output as _covey_v1_ReleaseRequest__Output } from '../../covey/v1/ReleaseRequest.ts';
import type { RenderReply as _covey_v1_RenderReply, RenderReply__Output as _covey_v1_RenderReply__Output } from '../../covey/v1/RenderReply.ts';
import type { RenderRequest as _covey_v1_RenderRequest, RenderRequest__Output as _covey_v1_RenderRequest__Output } from '../../covey/v1/RenderRequest.ts';
import type { RetentionReply as _covey_v1_RetentionReply, RetentionReply__Output as _covey_v1_RetentionReply__Output } from '../../covey/v1/RetentionReply.ts';
import type { RetentionRequest as _covey_v1_RetentionRequest, RetentionRequest__Output as _covey_v1_RetentionRequest__Output } from '../../covey/v1/RetentionRequest.ts';
import type { SaveBackupRequest as _covey_v1_SaveBackupRequest, SaveBackupRequest__Output as _covey_v1_SaveBackupRequest__Output } from '../../covey/v1/SaveBackupRequest.ts';
import type { SecretKeyReply as _covey_v1_SecretKeyReply, SecretKeyReply__Output as _covey_v1_SecretKeyReply__Output } from '../../covey/v1/SecretKeyReply.ts';
import type { SecretKeyRequest as _covey_v1_SecretKeyRequest, SecretKeyRequest__Output as _covey_v1_SecretKeyRequest__Output } from '../../covey/v1/SecretKeyRequest.ts';
import type { SiteCertificate as _covey_v1_SiteCertificate, SiteCertificate__Output as _covey_v1_SiteCertificate__Output } from '../../covey/v1/SiteCertificate.ts';
import type { StepEvent as _covey_v1_StepEvent, StepEvent__Output as _covey_v1_StepEvent__Output } from '../../covey/v1/StepEvent.ts';
import type { StepRequest as _covey_v1_StepRequest, StepRequest__Output as _covey_v1_StepRequest__Output } from '../../covey/v1/StepRequest.ts';
import type { StepsRequest as _covey_v1_StepsRequest, StepsRequest__Output as _covey_v1_StepsRequest__Output } from '../../covey/v1/StepsRequest.ts';
import type { TrafficReply as _covey_v1_TrafficReply, TrafficReply__Output as _covey_v1_TrafficReply__Output } from '../../covey/v1/TrafficReply.ts';
import type { TrafficRequest as _covey_v1_TrafficRequest, TrafficRequest__Output as _covey_v1_TrafficRequest__Output } from '../../covey/v1/TrafficRequest.ts';
import type { TryBackupRequest as _covey_v1_TryBackupRequest, TryBackupRequest__Output as _covey_v1_TryBackupRequest__Output } from '../../covey/v1/TryBackupRequest.ts';

/**
 * The internal API between nodes. Only certificates with the role "peer" may call it.
 */
export interface PeerClient extends grpc.Client {
  /**
   * Waits until this node serves the app's record at the specified generation or a later one, or
   * has quarantined it.
   */
  AwaitGeneration(argument: _covey_v1_GenerationRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_GenerationReply__Output>): grpc.ClientUnaryCall;
  AwaitGeneration(argument: _covey_v1_GenerationRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_GenerationReply__Output>): grpc.ClientUnaryCall;
  AwaitGeneration(argument: _covey_v1_GenerationRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_GenerationReply__Output>): grpc.ClientUnaryCall;
  AwaitGeneration(argument: _covey_v1_GenerationRequest, callback: grpc.requestCallback<_covey_v1_GenerationReply__Output>): grpc.ClientUnaryCall;
  /**
   * Waits until this node serves the app's record at the specified generation or a later one, or
   * has quarantined it.
   */
  awaitGeneration(argument: _covey_v1_GenerationRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_GenerationReply__Output>): grpc.ClientUnaryCall;
  awaitGeneration(argument: _covey_v1_GenerationRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_GenerationReply__Output>): grpc.ClientUnaryCall;
  awaitGeneration(argument: _covey_v1_GenerationRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_GenerationReply__Output>): grpc.ClientUnaryCall;
  awaitGeneration(argument: _covey_v1_GenerationRequest, callback: grpc.requestCallback<_covey_v1_GenerationReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Streams the certificates and private keys that this node's Caddy has for the specified hosts.
   * Hosts without a certificate are skipped. Fails with FAILED_PRECONDITION if TLS is off.
   */
  Certificates(argument: _covey_v1_CertificatesRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_SiteCertificate__Output>;
  Certificates(argument: _covey_v1_CertificatesRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_SiteCertificate__Output>;
  /**
   * Streams the certificates and private keys that this node's Caddy has for the specified hosts.
   * Hosts without a certificate are skipped. Fails with FAILED_PRECONDITION if TLS is off.
   */
  certificates(argument: _covey_v1_CertificatesRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_SiteCertificate__Output>;
  certificates(argument: _covey_v1_CertificatesRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_SiteCertificate__Output>;
  
  /**
   * Like Cluster.Exec, in a container on this node.
   */
  ContainerExec(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_ExecInput, _covey_v1_ExecOutput__Output>;
  ContainerExec(options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_ExecInput, _covey_v1_ExecOutput__Output>;
  /**
   * Like Cluster.Exec, in a container on this node.
   */
  containerExec(metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_ExecInput, _covey_v1_ExecOutput__Output>;
  containerExec(options?: grpc.CallOptions): grpc.ClientDuplexStream<_covey_v1_ExecInput, _covey_v1_ExecOutput__Output>;
  
  /**
   * Like Cluster.Logs, for the containers on this node. With `follow`, the stream sends the
   * remaining lines and finishes when this node is no longer the app's master. If `node` names this
   * node, it finishes when the node no longer runs any services of the app.
   */
  ContainerLogs(argument: _covey_v1_LogsRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_LogsEvent__Output>;
  ContainerLogs(argument: _covey_v1_LogsRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_LogsEvent__Output>;
  /**
   * Like Cluster.Logs, for the containers on this node. With `follow`, the stream sends the
   * remaining lines and finishes when this node is no longer the app's master. If `node` names this
   * node, it finishes when the node no longer runs any services of the app.
   */
  containerLogs(argument: _covey_v1_LogsRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_LogsEvent__Output>;
  containerLogs(argument: _covey_v1_LogsRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_LogsEvent__Output>;
  
  /**
   * Like Cluster.Doctor, for this node. The request's fields are ignored.
   */
  Doctor(argument: _covey_v1_DoctorRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  Doctor(argument: _covey_v1_DoctorRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  Doctor(argument: _covey_v1_DoctorRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  Doctor(argument: _covey_v1_DoctorRequest, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  /**
   * Like Cluster.Doctor, for this node. The request's fields are ignored.
   */
  doctor(argument: _covey_v1_DoctorRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  doctor(argument: _covey_v1_DoctorRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  doctor(argument: _covey_v1_DoctorRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  doctor(argument: _covey_v1_DoctorRequest, callback: grpc.requestCallback<_covey_v1_DoctorReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Removes a node that has left from the member list of this node's Consul agent, unless the agent
   * lists it as alive. Consul ignores a removal that arrives too late, so the caller must repeat
   * the call until the node is no longer listed.
   */
  Forget(argument: _covey_v1_ForgetRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_ForgetReply__Output>): grpc.ClientUnaryCall;
  Forget(argument: _covey_v1_ForgetRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_ForgetReply__Output>): grpc.ClientUnaryCall;
  Forget(argument: _covey_v1_ForgetRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_ForgetReply__Output>): grpc.ClientUnaryCall;
  Forget(argument: _covey_v1_ForgetRequest, callback: grpc.requestCallback<_covey_v1_ForgetReply__Output>): grpc.ClientUnaryCall;
  /**
   * Removes a node that has left from the member list of this node's Consul agent, unless the agent
   * lists it as alive. Consul ignores a removal that arrives too late, so the caller must repeat
   * the call until the node is no longer listed.
   */
  forget(argument: _covey_v1_ForgetRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_ForgetReply__Output>): grpc.ClientUnaryCall;
  forget(argument: _covey_v1_ForgetRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_ForgetReply__Output>): grpc.ClientUnaryCall;
  forget(argument: _covey_v1_ForgetRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_ForgetReply__Output>): grpc.ClientUnaryCall;
  forget(argument: _covey_v1_ForgetRequest, callback: grpc.requestCallback<_covey_v1_ForgetReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Exchanges one gossip message and its reply. See docs/design/gossip.md.
   */
  Gossip(argument: _covey_v1_GossipRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_GossipReply__Output>): grpc.ClientUnaryCall;
  Gossip(argument: _covey_v1_GossipRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_GossipReply__Output>): grpc.ClientUnaryCall;
  Gossip(argument: _covey_v1_GossipRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_GossipReply__Output>): grpc.ClientUnaryCall;
  Gossip(argument: _covey_v1_GossipRequest, callback: grpc.requestCallback<_covey_v1_GossipReply__Output>): grpc.ClientUnaryCall;
  /**
   * Exchanges one gossip message and its reply. See docs/design/gossip.md.
   */
  gossip(argument: _covey_v1_GossipRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_GossipReply__Output>): grpc.ClientUnaryCall;
  gossip(argument: _covey_v1_GossipRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_GossipReply__Output>): grpc.ClientUnaryCall;
  gossip(argument: _covey_v1_GossipRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_GossipReply__Output>): grpc.ClientUnaryCall;
  gossip(argument: _covey_v1_GossipRequest, callback: grpc.requestCallback<_covey_v1_GossipReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Returns this node's name, version and time. This is the cheapest call to a peer.
   */
  Hello(argument: _covey_v1_HelloRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_HelloReply__Output>): grpc.ClientUnaryCall;
  Hello(argument: _covey_v1_HelloRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_HelloReply__Output>): grpc.ClientUnaryCall;
  Hello(argument: _covey_v1_HelloRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_HelloReply__Output>): grpc.ClientUnaryCall;
  Hello(argument: _covey_v1_HelloRequest, callback: grpc.requestCallback<_covey_v1_HelloReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns this node's name, version and time. This is the cheapest call to a peer.
   */
  hello(argument: _covey_v1_HelloRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_HelloReply__Output>): grpc.ClientUnaryCall;
  hello(argument: _covey_v1_HelloRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_HelloReply__Output>): grpc.ClientUnaryCall;
  hello(argument: _covey_v1_HelloRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_HelloReply__Output>): grpc.ClientUnaryCall;
  hello(argument: _covey_v1_HelloRequest, callback: grpc.requestCallback<_covey_v1_HelloReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Returns the root certificate and private key of the cluster's internal CA. Errors:
   * 
   * - NOT_FOUND: this node has a different root.
   * - FAILED_PRECONDITION: TLS is off.
   */
  InternalRoot(argument: _covey_v1_InternalRootRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_InternalRootReply__Output>): grpc.ClientUnaryCall;
  InternalRoot(argument: _covey_v1_InternalRootRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_InternalRootReply__Output>): grpc.ClientUnaryCall;
  InternalRoot(argument: _covey_v1_InternalRootRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_InternalRootReply__Output>): grpc.ClientUnaryCall;
  InternalRoot(argument: _covey_v1_InternalRootRequest, callback: grpc.requestCallback<_covey_v1_InternalRootReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the root certificate and private key of the cluster's internal CA. Errors:
   * 
   * - NOT_FOUND: this node has a different root.
   * - FAILED_PRECONDITION: TLS is off.
   */
  internalRoot(argument: _covey_v1_InternalRootRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_InternalRootReply__Output>): grpc.ClientUnaryCall;
  internalRoot(argument: _covey_v1_InternalRootRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_InternalRootReply__Output>): grpc.ClientUnaryCall;
  internalRoot(argument: _covey_v1_InternalRootRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_InternalRootReply__Output>): grpc.ClientUnaryCall;
  internalRoot(argument: _covey_v1_InternalRootRequest, callback: grpc.requestCallback<_covey_v1_InternalRootReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Like Cluster.Leave, for this node. `node` is ignored. The preconditions are checked by
   * Cluster.Leave and not by this call.
   */
  Leave(argument: _covey_v1_LeaveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  Leave(argument: _covey_v1_LeaveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  Leave(argument: _covey_v1_LeaveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  Leave(argument: _covey_v1_LeaveRequest, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  /**
   * Like Cluster.Leave, for this node. `node` is ignored. The preconditions are checked by
   * Cluster.Leave and not by this call.
   */
  leave(argument: _covey_v1_LeaveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  leave(argument: _covey_v1_LeaveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  leave(argument: _covey_v1_LeaveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  leave(argument: _covey_v1_LeaveRequest, callback: grpc.requestCallback<_covey_v1_LeaveReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Downloads the volumes of a backup to this node, as safety snapshots. Fails with NOT_FOUND if
   * the backup does not exist.
   */
  LoadBackup(argument: _covey_v1_LoadBackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  LoadBackup(argument: _covey_v1_LoadBackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  /**
   * Downloads the volumes of a backup to this node, as safety snapshots. Fails with NOT_FOUND if
   * the backup does not exist.
   */
  loadBackup(argument: _covey_v1_LoadBackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  loadBackup(argument: _covey_v1_LoadBackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  
  /**
   * Returns this node's own state.
   */
  Observe(argument: _covey_v1_ObserveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodeStatus__Output>): grpc.ClientUnaryCall;
  Observe(argument: _covey_v1_ObserveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_NodeStatus__Output>): grpc.ClientUnaryCall;
  Observe(argument: _covey_v1_ObserveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodeStatus__Output>): grpc.ClientUnaryCall;
  Observe(argument: _covey_v1_ObserveRequest, callback: grpc.requestCallback<_covey_v1_NodeStatus__Output>): grpc.ClientUnaryCall;
  /**
   * Returns this node's own state.
   */
  observe(argument: _covey_v1_ObserveRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodeStatus__Output>): grpc.ClientUnaryCall;
  observe(argument: _covey_v1_ObserveRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_NodeStatus__Output>): grpc.ClientUnaryCall;
  observe(argument: _covey_v1_ObserveRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodeStatus__Output>): grpc.ClientUnaryCall;
  observe(argument: _covey_v1_ObserveRequest, callback: grpc.requestCallback<_covey_v1_NodeStatus__Output>): grpc.ClientUnaryCall;
  
  /**
   * Like Cluster.Outdated, for an app whose master is this node. The response is empty for other
   * apps.
   */
  Outdated(argument: _covey_v1_NodeOutdatedRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  Outdated(argument: _covey_v1_NodeOutdatedRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  Outdated(argument: _covey_v1_NodeOutdatedRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  Outdated(argument: _covey_v1_NodeOutdatedRequest, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  /**
   * Like Cluster.Outdated, for an app whose master is this node. The response is empty for other
   * apps.
   */
  outdated(argument: _covey_v1_NodeOutdatedRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  outdated(argument: _covey_v1_NodeOutdatedRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  outdated(argument: _covey_v1_NodeOutdatedRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  outdated(argument: _covey_v1_NodeOutdatedRequest, callback: grpc.requestCallback<_covey_v1_OutdatedReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Streams commits that were uploaded with Cluster.Push, as a git pack. Fails with NOT_FOUND if
   * this node does not have them.
   */
  Pushed(argument: _covey_v1_PushedRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_PushedChunk__Output>;
  Pushed(argument: _covey_v1_PushedRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_PushedChunk__Output>;
  /**
   * Streams commits that were uploaded with Cluster.Push, as a git pack. Fails with NOT_FOUND if
   * this node does not have them.
   */
  pushed(argument: _covey_v1_PushedRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_PushedChunk__Output>;
  pushed(argument: _covey_v1_PushedRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_PushedChunk__Output>;
  
  /**
   * Streams a release from this node to a node that fetches it from here instead of from git. Fails
   * with NOT_FOUND if this node does not have the release.
   */
  Release(argument: _covey_v1_ReleaseRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_ReleaseChunk__Output>;
  Release(argument: _covey_v1_ReleaseRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_ReleaseChunk__Output>;
  /**
   * Streams a release from this node to a node that fetches it from here instead of from git. Fails
   * with NOT_FOUND if this node does not have the release.
   */
  release(argument: _covey_v1_ReleaseRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_ReleaseChunk__Output>;
  release(argument: _covey_v1_ReleaseRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_ReleaseChunk__Output>;
  
  /**
   * Like Cluster.Render, for this node. `node` is ignored.
   */
  Render(argument: _covey_v1_RenderRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  Render(argument: _covey_v1_RenderRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  Render(argument: _covey_v1_RenderRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  Render(argument: _covey_v1_RenderRequest, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  /**
   * Like Cluster.Render, for this node. `node` is ignored.
   */
  render(argument: _covey_v1_RenderRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  render(argument: _covey_v1_RenderRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  render(argument: _covey_v1_RenderRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  render(argument: _covey_v1_RenderRequest, callback: grpc.requestCallback<_covey_v1_RenderReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Returns the snapshots that a purge would remove on this node, for one app or for all apps. The
   * call removes nothing.
   */
  Retention(argument: _covey_v1_RetentionRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RetentionReply__Output>): grpc.ClientUnaryCall;
  Retention(argument: _covey_v1_RetentionRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RetentionReply__Output>): grpc.ClientUnaryCall;
  Retention(argument: _covey_v1_RetentionRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RetentionReply__Output>): grpc.ClientUnaryCall;
  Retention(argument: _covey_v1_RetentionRequest, callback: grpc.requestCallback<_covey_v1_RetentionReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the snapshots that a purge would remove on this node, for one app or for all apps. The
   * call removes nothing.
   */
  retention(argument: _covey_v1_RetentionRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RetentionReply__Output>): grpc.ClientUnaryCall;
  retention(argument: _covey_v1_RetentionRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_RetentionReply__Output>): grpc.ClientUnaryCall;
  retention(argument: _covey_v1_RetentionRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_RetentionReply__Output>): grpc.ClientUnaryCall;
  retention(argument: _covey_v1_RetentionRequest, callback: grpc.requestCallback<_covey_v1_RetentionReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Runs one step of a plan on this node. The call is idempotent.
   */
  RunStep(argument: _covey_v1_StepRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  RunStep(argument: _covey_v1_StepRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  /**
   * Runs one step of a plan on this node. The call is idempotent.
   */
  runStep(argument: _covey_v1_StepRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  runStep(argument: _covey_v1_StepRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  
  /**
   * Uploads snapshots of an app to the backup store, together with its record, release, secrets and
   * certificates. Uploads run one at a time. If the caller disconnects, the upload stops, and the
   * next call resumes it.
   */
  SaveBackup(argument: _covey_v1_SaveBackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  SaveBackup(argument: _covey_v1_SaveBackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  /**
   * Uploads snapshots of an app to the backup store, together with its record, release, secrets and
   * certificates. Uploads run one at a time. If the caller disconnects, the upload stops, and the
   * next call resumes it.
   */
  saveBackup(argument: _covey_v1_SaveBackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  saveBackup(argument: _covey_v1_SaveBackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  
  /**
   * Returns the key that encrypts the cluster's secrets, or makes this node fetch it from another
   * node. Errors:
   * 
   * - NOT_FOUND: this node does not have the key.
   * - FAILED_PRECONDITION: TLS is off.
   */
  SecretKey(argument: _covey_v1_SecretKeyRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SecretKeyReply__Output>): grpc.ClientUnaryCall;
  SecretKey(argument: _covey_v1_SecretKeyRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SecretKeyReply__Output>): grpc.ClientUnaryCall;
  SecretKey(argument: _covey_v1_SecretKeyRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SecretKeyReply__Output>): grpc.ClientUnaryCall;
  SecretKey(argument: _covey_v1_SecretKeyRequest, callback: grpc.requestCallback<_covey_v1_SecretKeyReply__Output>): grpc.ClientUnaryCall;
  /**
   * Returns the key that encrypts the cluster's secrets, or makes this node fetch it from another
   * node. Errors:
   * 
   * - NOT_FOUND: this node does not have the key.
   * - FAILED_PRECONDITION: TLS is off.
   */
  secretKey(argument: _covey_v1_SecretKeyRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SecretKeyReply__Output>): grpc.ClientUnaryCall;
  secretKey(argument: _covey_v1_SecretKeyRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_SecretKeyReply__Output>): grpc.ClientUnaryCall;
  secretKey(argument: _covey_v1_SecretKeyRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_SecretKeyReply__Output>): grpc.ClientUnaryCall;
  secretKey(argument: _covey_v1_SecretKeyRequest, callback: grpc.requestCallback<_covey_v1_SecretKeyReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Lists the snapshots of an app's volumes on this node.
   */
  Snapshots(argument: _covey_v1_NodeSnapshotsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodeSnapshotsReply__Output>): grpc.ClientUnaryCall;
  Snapshots(argument: _covey_v1_NodeSnapshotsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_NodeSnapshotsReply__Output>): grpc.ClientUnaryCall;
  Snapshots(argument: _covey_v1_NodeSnapshotsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodeSnapshotsReply__Output>): grpc.ClientUnaryCall;
  Snapshots(argument: _covey_v1_NodeSnapshotsRequest, callback: grpc.requestCallback<_covey_v1_NodeSnapshotsReply__Output>): grpc.ClientUnaryCall;
  /**
   * Lists the snapshots of an app's volumes on this node.
   */
  snapshots(argument: _covey_v1_NodeSnapshotsRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodeSnapshotsReply__Output>): grpc.ClientUnaryCall;
  snapshots(argument: _covey_v1_NodeSnapshotsRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_NodeSnapshotsReply__Output>): grpc.ClientUnaryCall;
  snapshots(argument: _covey_v1_NodeSnapshotsRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_NodeSnapshotsReply__Output>): grpc.ClientUnaryCall;
  snapshots(argument: _covey_v1_NodeSnapshotsRequest, callback: grpc.requestCallback<_covey_v1_NodeSnapshotsReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Like Cluster.Steps, for an operation that this node coordinates or coordinated.
   */
  Steps(argument: _covey_v1_StepsRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  Steps(argument: _covey_v1_StepsRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  /**
   * Like Cluster.Steps, for an operation that this node coordinates or coordinated.
   */
  steps(argument: _covey_v1_StepsRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  steps(argument: _covey_v1_StepsRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_Progress__Output>;
  
  /**
   * Like Cluster.Traffic, for this node only. The response is empty for an unknown app.
   */
  Traffic(argument: _covey_v1_TrafficRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  Traffic(argument: _covey_v1_TrafficRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  Traffic(argument: _covey_v1_TrafficRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  Traffic(argument: _covey_v1_TrafficRequest, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  /**
   * Like Cluster.Traffic, for this node only. The response is empty for an unknown app.
   */
  traffic(argument: _covey_v1_TrafficRequest, metadata: grpc.Metadata, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  traffic(argument: _covey_v1_TrafficRequest, metadata: grpc.Metadata, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  traffic(argument: _covey_v1_TrafficRequest, options: grpc.CallOptions, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  traffic(argument: _covey_v1_TrafficRequest, callback: grpc.requestCallback<_covey_v1_TrafficReply__Output>): grpc.ClientUnaryCall;
  
  /**
   * Runs a test restore on this node: restores a backup into an isolated copy of the app, waits
   * until the copy responds, and removes it. Errors:
   * 
   * - FAILED_PRECONDITION: this node does not have enough free space.
   * - NOT_FOUND: the backup does not exist, or no node can provide one of its images.
   */
  TryBackup(argument: _covey_v1_TryBackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  TryBackup(argument: _covey_v1_TryBackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  /**
   * Runs a test restore on this node: restores a backup into an isolated copy of the app, waits
   * until the copy responds, and removes it. Errors:
   * 
   * - FAILED_PRECONDITION: this node does not have enough free space.
   * - NOT_FOUND: the backup does not exist, or no node can provide one of its images.
   */
  tryBackup(argument: _covey_v1_TryBackupRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  tryBackup(argument: _covey_v1_TryBackupRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  
  /**
   * Undoes one step, regardless of whether it finished, was interrupted or never started.
   */
  UndoStep(argument: _covey_v1_StepRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  UndoStep(argument: _covey_v1_StepRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  /**
   * Undoes one step, regardless of whether it finished, was interrupted or never started.
   */
  undoStep(argument: _covey_v1_StepRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  undoStep(argument: _covey_v1_StepRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_StepEvent__Output>;
  
  /**
   * Like Cluster.Files, on this node. The request must contain the volume's full name.
   */
  VolumeFiles(argument: _covey_v1_FilesRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FilesEvent__Output>;
  VolumeFiles(argument: _covey_v1_FilesRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FilesEvent__Output>;
  /**
   * Like Cluster.Files, on this node. The request must contain the volume's full name.
   */
  volumeFiles(argument: _covey_v1_FilesRequest, metadata: grpc.Metadata, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FilesEvent__Output>;
  volumeFiles(argument: _covey_v1_FilesRequest, options?: grpc.CallOptions): grpc.ClientReadableStream<_covey_v1_FilesEvent__Output>;
  
}

/**
 * The internal API between nodes. Only certificates with the role "peer" may call it.
 */
export interface PeerHandlers extends grpc.UntypedServiceImplementation {
  /**
   * Waits until this node serves the app's record at the specified generation or a later one, or
   * has quarantined it.
   */
  AwaitGeneration: grpc.handleUnaryCall<_covey_v1_GenerationRequest__Output, _covey_v1_GenerationReply>;
  
  /**
   * Streams the certificates and private keys that this node's Caddy has for the specified hosts.
   * Hosts without a certificate are skipped. Fails with FAILED_PRECONDITION if TLS is off.
   */
  Certificates: grpc.handleServerStreamingCall<_covey_v1_CertificatesRequest__Output, _covey_v1_SiteCertificate>;
  
  /**
   * Like Cluster.Exec, in a container on this node.
   */
  ContainerExec: grpc.handleBidiStreamingCall<_covey_v1_ExecInput__Output, _covey_v1_ExecOutput>;
  
  /**
   * Like Cluster.Logs, for the containers on this node. With `follow`, the stream sends the
   * remaining lines and finishes when this node is no longer the app's master. If `node` names this
   * node, it finishes when the node no longer runs any services of the app.
   */
  ContainerLogs: grpc.handleServerStreamingCall<_covey_v1_LogsRequest__Output, _covey_v1_LogsEvent>;
  
  /**
   * Like Cluster.Doctor, for this node. The request's fields are ignored.
   */
  Doctor: grpc.handleUnaryCall<_covey_v1_DoctorRequest__Output, _covey_v1_DoctorReply>;
  
  /**
   * Removes a node that has left from the member list of this node's Consul agent, unless the agent
   * lists it as alive. Consul ignores a removal that arrives too late, so the caller must repeat
   * the call until the node is no longer listed.
   */
  Forget: grpc.handleUnaryCall<_covey_v1_ForgetRequest__Output, _covey_v1_ForgetReply>;
  
  /**
   * Exchanges one gossip message and its reply. See docs/design/gossip.md.
   */
  Gossip: grpc.handleUnaryCall<_covey_v1_GossipRequest__Output, _covey_v1_GossipReply>;
  
  /**
   * Returns this node's name, version and time. This is the cheapest call to a peer.
   */
  Hello: grpc.handleUnaryCall<_covey_v1_HelloRequest__Output, _covey_v1_HelloReply>;
  
  /**
   * Returns the root certificate and private key of the cluster's internal CA. Errors:
   * 
   * - NOT_FOUND: this node has a different root.
   * - FAILED_PRECONDITION: TLS is off.
   */
  InternalRoot: grpc.handleUnaryCall<_covey_v1_InternalRootRequest__Output, _covey_v1_InternalRootReply>;
  
  /**
   * Like Cluster.Leave, for this node. `node` is ignored. The preconditions are checked by
   * Cluster.Leave and not by this call.
   */
  Leave: grpc.handleUnaryCall<_covey_v1_LeaveRequest__Output, _covey_v1_LeaveReply>;
  
  /**
   * Downloads the volumes of a backup to this node, as safety snapshots. Fails with NOT_FOUND if
   * the backup does not exist.
   */
  LoadBackup: grpc.handleServerStreamingCall<_covey_v1_LoadBackupRequest__Output, _covey_v1_StepEvent>;
  
  /**
   * Returns this node's own state.
   */
  Observe: grpc.handleUnaryCall<_covey_v1_ObserveRequest__Output, _covey_v1_NodeStatus>;
  
  /**
   * Like Cluster.Outdated, for an app whose master is this node. The response is empty for other
   * apps.
   */
  Outdated: grpc.handleUnaryCall<_covey_v1_NodeOutdatedRequest__Output, _covey_v1_OutdatedReply>;
  
  /**
   * Streams commits that were uploaded with Cluster.Push, as a git pack. Fails with NOT_FOUND if
   * this node does not have them.
   */
  Pushed: grpc.handleServerStreamingCall<_covey_v1_PushedRequest__Output, _covey_v1_PushedChunk>;
  
  /**
   * Streams a release from this node to a node that fetches it from here instead of from git. Fails
   * with NOT_FOUND if this node does not have the release.
   */
  Release: grpc.handleServerStreamingCall<_covey_v1_ReleaseRequest__Output, _covey_v1_ReleaseChunk>;
  
  /**
   * Like Cluster.Render, for this node. `node` is ignored.
   */
  Render: grpc.handleUnaryCall<_covey_v1_RenderRequest__Output, _covey_v1_RenderReply>;
  
  /**
   * Returns the snapshots that a purge would remove on this node, for one app or for all apps. The
   * call removes nothing.
   */
  Retention: grpc.handleUnaryCall<_covey_v1_RetentionRequest__Output, _covey_v1_RetentionReply>;
  
  /**
   * Runs one step of a plan on this node. The call is idempotent.
   */
  RunStep: grpc.handleServerStreamingCall<_covey_v1_StepRequest__Output, _covey_v1_StepEvent>;
  
  /**
   * Uploads snapshots of an app to the backup store, together with its record, release, secrets and
   * certificates. Uploads run one at a time. If the caller disconnects, the upload stops, and the
   * next call resumes it.
   */
  SaveBackup: grpc.handleServerStreamingCall<_covey_v1_SaveBackupRequest__Output, _covey_v1_StepEvent>;
  
  /**
   * Returns the key that encrypts the cluster's secrets, or makes this node fetch it from another
   * node. Errors:
   * 
   * - NOT_FOUND: this node does not have the key.
   * - FAILED_PRECONDITION: TLS is off.
   */
  SecretKey: grpc.handleUnaryCall<_covey_v1_SecretKeyRequest__Output, _covey_v1_SecretKeyReply>;
  
  /**
   * Lists the snapshots of an app's volumes on this node.
   */
  Snapshots: grpc.handleUnaryCall<_covey_v1_NodeSnapshotsRequest__Output, _covey_v1_NodeSnapshotsReply>;
  
  /**
   * Like Cluster.Steps, for an operation that this node coordinates or coordinated.
   */
  Steps: grpc.handleServerStreamingCall<_covey_v1_StepsRequest__Output, _covey_v1_Progress>;
  
  /**
   * Like Cluster.Traffic, for this node only. The response is empty for an unknown app.
   */
  Traffic: grpc.handleUnaryCall<_covey_v1_TrafficRequest__Output, _covey_v1_TrafficReply>;
  
  /**
   * Runs a test restore on this node: restores a backup into an isolated copy of the app, waits
   * until the copy responds, and removes it. Errors:
   * 
   * - FAILED_PRECONDITION: this node does not have enough free space.
   * - NOT_FOUND: the backup does not exist, or no node can provide one of its images.
   */
  TryBackup: grpc.handleServerStreamingCall<_covey_v1_TryBackupRequest__Output, _covey_v1_StepEvent>;
  
  /**
   * Undoes one step, regardless of whether it finished, was interrupted or never started.
   */
  UndoStep: grpc.handleServerStreamingCall<_covey_v1_StepRequest__Output, _covey_v1_StepEvent>;
  
  /**
   * Like Cluster.Files, on this node. The request must contain the volume's full name.
   */
  VolumeFiles: grpc.handleServerStreamingCall<_covey_v1_FilesRequest__Output, _covey_v1_FilesEvent>;
  
}

export interface PeerDefinition extends grpc.ServiceDefinition {
  AwaitGeneration: MethodDefinition<_covey_v1_GenerationRequest, _covey_v1_GenerationReply, _covey_v1_GenerationRequest__Output, _covey_v1_GenerationReply__Output>
  Certificates: MethodDefinition<_covey_v1_CertificatesRequest, _covey_v1_SiteCertificate, _covey_v1_CertificatesRequest__Output, _covey_v1_SiteCertificate__Output>
  ContainerExec: MethodDefinition<_covey_v1_ExecInput, _covey_v1_ExecOutput, _covey_v1_ExecInput__Output, _covey_v1_ExecOutput__Output>
  ContainerLogs: MethodDefinition<_covey_v1_LogsRequest, _covey_v1_LogsEvent, _covey_v1_LogsRequest__Output, _covey_v1_LogsEvent__Output>
  Doctor: MethodDefinition<_covey_v1_DoctorRequest, _covey_v1_DoctorReply, _covey_v1_DoctorRequest__Output, _covey_v1_DoctorReply__Output>
  Forget: MethodDefinition<_covey_v1_ForgetRequest, _covey_v1_ForgetReply, _covey_v1_ForgetRequest__Output, _covey_v1_ForgetReply__Output>
  Gossip: MethodDefinition<_covey_v1_GossipRequest, _covey_v1_GossipReply, _covey_v1_GossipRequest__Output, _covey_v1_GossipReply__Output>
  Hello: MethodDefinition<_covey_v1_HelloRequest, _covey_v1_HelloReply, _covey_v1_HelloRequest__Output, _covey_v1_HelloReply__Output>
  InternalRoot: MethodDefinition<_covey_v1_InternalRootRequest, _covey_v1_InternalRootReply, _covey_v1_InternalRootRequest__Output, _covey_v1_InternalRootReply__Output>
  Leave: MethodDefinition<_covey_v1_LeaveRequest, _covey_v1_LeaveReply, _covey_v1_LeaveRequest__Output, _covey_v1_LeaveReply__Output>
  LoadBackup: MethodDefinition<_covey_v1_LoadBackupRequest, _covey_v1_StepEvent, _covey_v1_LoadBackupRequest__Output, _covey_v1_StepEvent__Output>
  Observe: MethodDefinition<_covey_v1_ObserveRequest, _covey_v1_NodeStatus, _covey_v1_ObserveRequest__Output, _covey_v1_NodeStatus__Output>
  Outdated: MethodDefinition<_covey_v1_NodeOutdatedRequest, _covey_v1_OutdatedReply, _covey_v1_NodeOutdatedRequest__Output, _covey_v1_OutdatedReply__Output>
  Pushed: MethodDefinition<_covey_v1_PushedRequest, _covey_v1_PushedChunk, _covey_v1_PushedRequest__Output, _covey_v1_PushedChunk__Output>
  Release: MethodDefinition<_covey_v1_ReleaseRequest, _covey_v1_ReleaseChunk, _covey_v1_ReleaseRequest__Output, _covey_v1_ReleaseChunk__Output>
  Render: MethodDefinition<_covey_v1_RenderRequest, _covey_v1_RenderReply, _covey_v1_RenderRequest__Output, _covey_v1_RenderReply__Output>
  Retention: MethodDefinition<_covey_v1_RetentionRequest, _covey_v1_RetentionReply, _covey_v1_RetentionRequest__Output, _covey_v1_RetentionReply__Output>
  RunStep: MethodDefinition<_covey_v1_StepRequest, _covey_v1_StepEvent, _covey_v1_StepRequest__Output, _covey_v1_StepEvent__Output>
  SaveBackup: MethodDefinition<_covey_v1_SaveBackupRequest, _covey_v1_StepEvent, _covey_v1_SaveBackupRequest__Output, _covey_v1_StepEvent__Output>
  SecretKey: MethodDefinition<_covey_v1_SecretKeyRequest, _covey_v1_SecretKeyReply, _covey_v1_SecretKeyRequest__Output, _covey_v1_SecretKeyReply__Output>
  Snapshots: MethodDefinition<_covey_v1_NodeSnapshotsRequest, _covey_v1_NodeSnapshotsReply, _covey_v1_NodeSnapshotsRequest__Output, _covey_v1_NodeSnapshotsReply__Output>
  Steps: MethodDefinition<_covey_v1_StepsRequest, _covey_v1_Progress, _covey_v1_StepsRequest__Output, _covey_v1_Progress__Output>
  Traffic: MethodDefinition<_covey_v1_TrafficRequest, _covey_v1_TrafficReply, _covey_v1_TrafficRequest__Output, _covey_v1_TrafficReply__Output>
  TryBackup: MethodDefinition<_covey_v1_TryBackupRequest, _covey_v1_StepEvent, _covey_v1_TryBackupRequest__Output, _covey_v1_StepEvent__Output>
  UndoStep: MethodDefinition<_covey_v1_StepRequest, _covey_v1_StepEvent, _covey_v1_StepRequest__Output, _covey_v1_StepEvent__Output>
  VolumeFiles: MethodDefinition<_covey_v1_FilesRequest, _covey_v1_FilesEvent, _covey_v1_FilesRequest__Output, _covey_v1_FilesEvent__Output>
}
