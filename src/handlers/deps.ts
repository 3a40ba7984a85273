import type { Pushed } from '../app/pushed.ts';
import type { AppBackup } from '../backups/backup.ts';
import type { ClusterBackups } from '../backups/cluster-data.ts';
import type { Contents } from '../backups/contents.ts';
import type { TryBackup } from '../backups/proofs.ts';
import type { BackupStore } from '../backups/store.ts';
import type { Claims } from '../consul/claims.ts';
import type { Events } from '../consul/events.ts';
import type { Kv } from '../consul/kv.ts';
import type { AcquireLock, Locks } from '../consul/lock.ts';
import type { Member } from '../consul/members.ts';
import type { joinObservers } from '../engine/operations/log.ts';
import type { Performer } from '../engine/runner.ts';
import type { AppImage__Output as AppImage } from '../generated/covey/v1/AppImage.ts';
import type { ContainerStatus__Output as ContainerStatus } from '../generated/covey/v1/ContainerStatus.ts';
import type { ExecInput } from '../generated/covey/v1/ExecInput.ts';
import type { ExecOutput } from '../generated/covey/v1/ExecOutput.ts';
import type { FilesEvent } from '../generated/covey/v1/FilesEvent.ts';
import type { FilesRequest } from '../generated/covey/v1/FilesRequest.ts';
import type { Finding } from '../generated/covey/v1/Finding.ts';
import type { LoadsReply } from '../generated/covey/v1/LoadsReply.ts';
import type { LogsEvent } from '../generated/covey/v1/LogsEvent.ts';
import type { LogsRequest } from '../generated/covey/v1/LogsRequest.ts';
import type { NodeOutdatedRequest } from '../generated/covey/v1/NodeOutdatedRequest.ts';
import type { NodeSnapshotsReply } from '../generated/covey/v1/NodeSnapshotsReply.ts';
import type { Progress } from '../generated/covey/v1/Progress.ts';
import type { RenderReply } from '../generated/covey/v1/RenderReply.ts';
import type { RenderRequest } from '../generated/covey/v1/RenderRequest.ts';
import type { Retention } from '../generated/covey/v1/Retention.ts';
import type { StepsRequest } from '../generated/covey/v1/StepsRequest.ts';
import type { TrafficReply__Output as TrafficReply } from '../generated/covey/v1/TrafficReply.ts';
import type { Faults } from '../lib/faults.ts';
import type { Logger } from '../lib/logger.ts';
import type { Vault } from '../secrets/vault.ts';
import type { Entry } from '../volumes/look.ts';
import type { Membership } from './nodes/membership.ts';
import type { Memory } from './status/memory.ts';
import type { ProblemTimes } from './status/problem-times.ts';

/** Bounds of what a handler waits for, in milliseconds. */
interface Bounds {
  /**
   * A live node that has not acknowledged a generation by then is named, and no longer waited for.
   */
  acknowledge: number;
  /** The same where requests wait already: who is held up by a silent node are visitors. */
  hold: number;
  /** A node that has not answered a quick question by then is passed over. */
  observe: number;
  /**
   * An examination of another node, whose checks have a shorter deadline of their own, or a look at
   * all of its snapshots.
   */
  examine: number;
  /** One step's undo. */
  undo: number;
}

/**
 * The other nodes, and this one, as a coordinator uses them. Every call ends with its signal or its
 * deadline.
 */
export interface Nodes {
  /** Does steps of one app's operation under the fencing number of its lock. */
  performer(operation: { app: string; id: string; fence: number }): Performer;
  /**
   * Resolves once the node serves the app's generation; with its error where it could not apply the
   * app's part.
   */
  awaitGeneration(node: string, app: string, generation: number, signal: AbortSignal): Promise<string>;
  /** The snapshots that the node has of an app's volumes, and which of some images. */
  snapshots(
    node: string,
    about: { project: string; volumes: string[]; images?: string[] },
    signal: AbortSignal,
  ): Promise<NodeSnapshotsReply>;
  /** What an operation says that the node coordinates, or did. */
  follow(node: string, request: StepsRequest, signal: AbortSignal): AsyncIterable<Progress>;
  /** What the app's sites were asked there, and what its containers use. */
  traffic(node: string, app: string, signal: AbortSignal): Promise<TrafficReply>;
  /** What an app runs there, its master, and what registries have by now. */
  outdated(node: string, request: NodeOutdatedRequest, signal: AbortSignal): Promise<AppImage[]>;
  /** What the node's proxies would have, or how that differs from what they have. */
  render(node: string, request: RenderRequest, signal: AbortSignal): Promise<RenderReply>;
  /**
   * What the app's containers there have written; followed, until the node is no longer the app's
   * master.
   */
  logs(node: string, request: LogsRequest, signal: AbortSignal): AsyncIterable<LogsEvent>;
  /** Runs a command in a container there, as the first of `inputs` says; the rest is its input. */
  exec(node: string, inputs: AsyncIterable<ExecInput>, signal: AbortSignal): AsyncIterable<ExecOutput>;
  /** What is in a volume there, or in a snapshot of it; the volume by its full name. */
  files(node: string, request: FilesRequest, signal: AbortSignal): AsyncIterable<FilesEvent>;
  /** What a purge would remove there, of one app's volumes, or of all where the name is empty. */
  retention(node: string, app: string, signal: AbortSignal): Promise<Retention[]>;
  /** The containers of all apps on the node, as its peer reports them. Works without its Consul. */
  containers(node: string, signal: AbortSignal): Promise<ContainerStatus[]>;
  /** What the node's doctor finds. */
  examine(node: string, signal: AbortSignal): Promise<Finding[]>;
  /** Has the node leave the cluster. */
  leave(node: string, signal: AbortSignal): Promise<void>;
  /** Has the node's Consul take another one, that has left, off its list. Whether it was on it. */
  forget(node: string, other: string, signal: AbortSignal): Promise<boolean>;
  /** Version of the node's peer. */
  version(node: string, signal: AbortSignal): Promise<string>;
  /** The node's CPU architecture, such as `amd64`; empty if its peer is too old to report it. */
  architecture(node: string, signal: AbortSignal): Promise<string>;
  /** The node's clock, in unix milliseconds. */
  time(node: string, signal: AbortSignal): Promise<number>;
  /** Has the node send a backup, or bring one back: see `Contents`. */
  backups(node: string): Contents;
  /** Has the node try one in a copy. */
  tryBackup(node: string): TryBackup;
}

/** This node's copies of what was pushed to the cluster. */
export interface PushedHere {
  /** What one of them may have, in bytes. */
  most: number;
  /** Has the commit come here from another node, if it is not here. Errors: `unavailable`. */
  obtain(app: string, pushed: Pushed, signal: AbortSignal): Promise<void>;
  /** Adds a pack of git, then does `settle` before anything else is done with the app's copy. */
  add(
    app: string,
    pack: AsyncIterable<Uint8Array>,
    coming: { commit: string; after: string | undefined },
    settle: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<void>;
  /** The pack for who has `known` of it. Errors: `not-found`. */
  give(app: string, commit: string, known: string, signal: AbortSignal): AsyncIterable<Uint8Array>;
}

/** What every handler is given. */
export interface Deps {
  /** This node. */
  node: string;
  /** Of the peers, the same on every node. */
  port: number;
  logger: Logger;
  kv: Kv;
  acquire: AcquireLock;
  fenceOfNobody: Locks['fenceOfNobody'];
  /** All members that Consul knows. */
  members: () => Promise<Member[]>;
  membership: Membership;
  nodes: Nodes;
  memory: Memory;
  problemTimes: ProblemTimes;
  /** How busy the nodes were. */
  loads: () => LoadsReply;
  /** The secrets of all apps. */
  vault: Vault;
  /** Gives the token of a place in Consul for an app's program; undefined: it takes none. */
  openPlace(name: string, signal: AbortSignal): Promise<string | undefined>;
  /** Where backups go, and those of one app, or of all where the name is empty, oldest first. */
  backups: Pick<BackupStore, 'find' | 'set'> & {
    list(app: string, signal: AbortSignal): Promise<AppBackup[]>;
    /** What is at a path of one, which begins with the full name of a volume: see `Restic`. */
    look(id: string, path: string, signal: AbortSignal): AsyncIterable<Entry | Buffer>;
    /** Of what Consul alone has. */
    own: ClusterBackups;
  };
  /** What was pushed to the cluster, as this node has it. */
  pushed: PushedHere;
  /** Root of all deployments. */
  deployRoot: string;
  bounds: Bounds;
  /** The peers have no certificates: then neither volumes nor images go from node to node. */
  insecure: boolean;
  /** The certificate of the cluster's authority, as PEM; empty: this peer has none. */
  authority: () => string;
  faults: Faults;
  /** Is told of each operation, and never fails. */
  observer: ReturnType<typeof joinObservers>;
  /** Consul's events, and what became of those that peers put down. */
  events: Pick<Events, 'fire'> &
    Pick<Claims, 'list' | 'watch'> & {
      /** False: this peer acts on none. */
      enabled: boolean;
    };
}
