import type { PushedBranch } from '../app/pushed.ts';
import type { Memory } from '../cluster/memory.ts';
import type { Claims } from '../consul/claims.ts';
import type { ConsulEvents } from '../consul/events.ts';
import type { EngineContext, EngineTimeouts } from '../engine/context.ts';
import type { LoadsReply } from '../generated/covey/v1/LoadsReply.ts';
import type { VolumeEntry } from '../volumes/read-path.ts';
import type { AppBackup } from './backups/backup.ts';
import type { ClusterBackups } from './backups/contents/cluster-data.ts';
import type { BackupStore } from './backups/store/store.ts';
import type { Membership } from './nodes/membership.ts';
import type { Vault } from './secrets/vault/vault.ts';
import type { ProblemTimes } from './status/problem-times.ts';

/** This node's copies of what was pushed to the cluster. */
export interface PushedHere {
  /** What one of them may have, in bytes. */
  most: number;
  /** Has the commit come here from another node, if it is not here. Errors: `unavailable`. */
  obtain(app: string, pushed: PushedBranch, signal: AbortSignal): Promise<void>;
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
export interface Deps extends EngineContext {
  /** Of the peers, the same on every node. */
  port: number;
  membership: Membership;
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
    look(id: string, path: string, signal: AbortSignal): AsyncIterable<VolumeEntry | Buffer>;
    /** Of what Consul alone has. */
    own: ClusterBackups;
  };
  /** What was pushed to the cluster, as this node has it. */
  pushed: PushedHere;
  /** Root of all deployments. */
  deployRoot: string;
  bounds: EngineTimeouts & {
    /** For a node to respond to a quick query. A slower node is skipped. */
    observe: number;
  };
  /** The peers have no certificates: then neither volumes nor images go from node to node. */
  insecure: boolean;
  /** The certificate of the cluster's authority, as PEM; empty: this peer has none. */
  authority: () => string;
  /** Consul's events, and what became of those that peers put down. */
  events: Pick<ConsulEvents, 'fire'> &
    Pick<Claims, 'list' | 'watch'> & {
      /** False: this peer acts on none. */
      enabled: boolean;
    };
}
