import type { Kv } from '../consul/kv.ts';
import type { AcquireLock, Locks } from '../consul/lock.ts';
import type { Member } from '../consul/members.ts';
import type { ObservedLease } from '../lease/observer.ts';
import type { Faults } from '../lib/faults.ts';
import type { Logger } from '../lib/logger.ts';
import type { PeerClients } from '../rpc/peer-client.ts';
import type { joinObservers } from './operations/log.ts';
import type { FencedOperation } from './operations/remote-steps.ts';
import type { Performer } from './runner.ts';

/** The engine's timeouts, in milliseconds. */
export interface EngineTimeouts {
  /** For a live node to acknowledge a generation. A slower node is reported, and not awaited. */
  acknowledge: number;
  /** The same while requests are held, when clients are waiting. */
  hold: number;
  /** For a node to inspect itself: its doctor checks, or all of its snapshots. */
  examine: number;
  /** For the undo of one step. */
  undo: number;
}

/** Everything that the engine needs to coordinate operations. */
export interface EngineContext {
  /** The name of this node. */
  node: string;
  logger: Logger;
  kv: Kv;
  acquire: AcquireLock;
  fenceWithoutLock: Locks['fenceWithoutLock'];
  /** Returns all members that Consul lists, including failed ones. */
  members: () => Promise<Member[]>;
  peer: PeerClients;
  /** Returns the performer for an operation's steps on nodes. See `remotePerformer`. */
  performerFor: (operation: FencedOperation) => Performer;
  /** This node's observations of other nodes' failover leases. */
  memory: { lease(node: string): ObservedLease | undefined };
  bounds: EngineTimeouts;
  faults: Faults;
  /** Is notified when an operation starts or ends. Never throws. */
  observer: ReturnType<typeof joinObservers>;
  /** Prefixes of the features' Consul keys `PREFIX + APP`, which are deleted with an app's record. */
  appKeyPrefixes: readonly string[];
}
