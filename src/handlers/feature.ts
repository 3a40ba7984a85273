import type { Registry } from 'prom-client';
import type { AccessRules } from '../access/rules.ts';
import type { ClusterContext } from '../cluster/context.ts';
import type { Memory } from '../cluster/memory.ts';
import type { NodeGossip } from '../cluster/node-gossip.ts';
import type { NodeLease } from '../cluster/node-lease.ts';
import type { ExistingRecord } from '../cluster/records.ts';
import type { ClusterView } from '../cluster/view.ts';
import type { LiveSettings } from '../config/live-settings.ts';
import type { Config } from '../config/schema.ts';
import type { ConsulClient } from '../consul/client.ts';
import type { Kv } from '../consul/kv.ts';
import type { Locks } from '../consul/lock.ts';
import type { ConsulMembers } from '../consul/members.ts';
import type { ServiceRegistry } from '../consul/registration.ts';
import type { Container } from '../docker/containers.ts';
import type { Engine } from '../docker/engine.ts';
import type { RemovalHook } from '../docker/removal-hook.ts';
import type { BoundSteps } from '../engine/actions/group.ts';
import type { AppInterruption } from '../engine/actions/interruptions.ts';
import type { NodeActions } from '../engine/actions/table.ts';
import type { EngineContext } from '../engine/context.ts';
import type { Fences } from '../engine/guards/fences.ts';
import type { MountGuard } from '../engine/guards/mounts.ts';
import type { OutgoingMoves } from '../engine/guards/outgoing-moves.ts';
import type { OperationObserver } from '../engine/operations/log.ts';
import type { Action } from '../engine/plan.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import type { Check } from '../lib/check.ts';
import type { CheckProofKey } from '../lib/check-proof.ts';
import type { Problem } from '../lib/problem.ts';
import type { Watched } from '../lib/watched.ts';
import type { NodeProxies } from '../proxy/node-proxies.ts';
import type { RpcHandlers } from '../rpc/handler.ts';
import type { RawProtocol } from '../rpc/listener.ts';
import type { PeerDirectory } from '../rpc/peer-client.ts';
import type { LiveTls } from '../rpc/tls.ts';
import type { VolumeStore } from '../volumes/store.ts';
import type { JobKind } from './job.ts';

/**
 * The contributions of a feature to the peer. Each directory of src/handlers has a `feature.ts`
 * that creates one from the `Core`, and src/peer/peer.ts lists them.
 */
export interface Feature {
  /** The handlers of gRPC calls. A peer starts only if every call has exactly one. */
  handlers?: { [Service in keyof RpcHandlers]?: Partial<RpcHandlers[Service]> };
  /** The access rules of the feature's `Cluster` calls. Every call needs exactly one. */
  rules?: AccessRules;
  /** The plan steps that the feature runs on this node. */
  steps?: readonly BoundSteps[];
  /** Is awaited before a step of an operation runs or is undone on this node. An error fails it. */
  beforeStep?: (app: string, action: Action, signal: AbortSignal) => Promise<void>;
  /** Wraps the `work` that runs or undoes a step of an operation on this node. */
  aroundStep?: <T>(
    step: { app: string; operation: string; action: Action; undoes: boolean },
    work: () => Promise<T>,
  ) => Promise<T>;
  /** Is awaited before the peer removes a container, and before compose may recreate some. */
  beforeContainerRemoval?: RemovalHook;
  /** The protocols that the peer's port serves in addition to gRPC. They are closed after gRPC. */
  streams?: { protocols: Record<string, RawProtocol>; close(): Promise<void> };
  /** Creates the scheduler's jobs. It is called once the records have been read from Consul. */
  jobs?: () => readonly JobKind[];
  /** Background tasks, by name. One that throws is restarted, and one that keeps failing is a status problem. */
  tasks?: Record<string, (signal: AbortSignal) => Promise<unknown>>;
  /** Checks that only `covey node doctor` runs. */
  checks?: readonly Check[];
  /** Checks that also run once a minute, and whose findings appear in `covey status`. */
  periodicChecks?: readonly Check[];
  problems?: ProblemSource;
  /** Returns sentences for `covey status --if-lost` on how clients would stop going to the node. */
  trafficIfLost?: (loss: { node: string; keepsMajority: boolean }) => string[];
  /** Is notified when an operation that this node coordinates starts or ends. */
  observer?: OperationObserver;
  /** The prefix of the feature's Consul keys `PREFIX + APP`, which are deleted with the app. */
  appKeyPrefix?: string;
  /** Is awaited when the peer stops, while its servers and background tasks still run. Never throws. */
  beforeStop?: () => Promise<void>;
  /** Is called when the peer stops, after all background tasks have finished. */
  close?: () => Promise<unknown>;
}

/**
 * Returns a feature's problems and notices for `covey status`, in groups. A group stays together,
 * and is placed by the position of its first reason in `STATUS_REASONS`.
 */
export type ProblemSource = (cluster: {
  memory: Memory;
  view: ClusterView;
  /** The apps whose record is readable. */
  apps: readonly ExistingRecord[];
  nodes: readonly NodeStatus[];
  /** In Unix milliseconds. */
  now: number;
}) => Problem[][];

/** The parts of a node that exist before any feature. */
export interface Core {
  /** The node's own settings. Read `acme`, `edge`, `login` and `webhooks` from `settings` instead. */
  config: Config;
  settings: LiveSettings;
  /** Aborts when the peer stops. */
  signal: AbortSignal;
  metrics: Registry;
  /** Direct access to Consul. Use `cluster.kv` to read records. */
  consul: {
    client: ConsulClient;
    kv: Kv;
    locks: Locks;
    members: ConsulMembers;
    registration: ServiceRegistry;
    checkProofKey: CheckProofKey;
  };
  docker: Engine;
  store: VolumeStore;
  /** The connections to other peers. `tls` is undefined if they are plaintext. */
  peers: PeerDirectory & { tls: LiveTls | undefined };
  gossip: NodeGossip;
  proxies: NodeProxies;
  watched: {
    /** The records. Undefined if this node has never read them. */
    view: Watched<ClusterView | undefined>;
    /** Like `view`, but also set when the proxies start serving the records. */
    routes: Watched<ClusterView | undefined>;
    /** All containers on the machine. */
    containers: Watched<readonly Container[]>;
    /** Set when `view` or `containers` changes. */
    apps: Watched<void>;
    /** Set when a volume appears or disappears. */
    volumes: Watched<void>;
    /** Set when the comparison with the other nodes' clocks has a different result. */
    clock: Watched<void>;
    /** Set when anything changes in this node's cached state of the cluster. */
    memory: Watched<void>;
  };
  /** The safeguards that keep two nodes from writing to the same app's volumes. */
  guards: {
    lease: NodeLease;
    fences: Fences;
    mounts: MountGuard;
    outgoingMoves: OutgoingMoves;
    /** Call before a step runs or is undone on this node for the coordinator `by`. */
    onStep(app: string, by: string, action: Action, undoes: boolean): void;
    /** Returns when and why this node has stopped an app whose move to it is not committed. */
    uncommittedStopOf(app: string): AppInterruption | undefined;
    /** Returns true if an uncommitted operation has run a script of the app on this node. */
    hasRunScript(app: string): boolean;
  };
  cluster: ClusterContext;
  engine: EngineContext;
  /**
   * Returns the parts that are built from all features. Call it from a handler, a job or a task.
   * @throws CoveyError `internal` while the features are still being created
   */
  assembled(): AssembledPeer;
}

export interface AssembledPeer {
  features: readonly Feature[];
  /** The handlers of the `Cluster` service, behind their access rules. */
  calls: RpcHandlers['Cluster'];
  actions: NodeActions;
  /** The port on which the gRPC server listens. */
  port: number;
}
