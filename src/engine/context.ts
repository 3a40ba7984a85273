import type { ClusterContext } from '../cluster/context.ts';
import type { PeerReports } from '../cluster/node-support.ts';
import type { AcquireLock, Locks } from '../consul/lock.ts';
import type { Faults } from '../lib/faults.ts';
import type { joinObservers } from './operations/log.ts';
import type { FencedOperation } from './operations/remote-steps.ts';
import type { Performer } from './runner.ts';

/** Everything that the engine needs to coordinate operations. */
export interface EngineContext extends ClusterContext {
  /** The other peers' reports, which list the features that they support. */
  gossip: PeerReports;
  acquire: AcquireLock;
  fenceWithoutLock: Locks['fenceWithoutLock'];
  /** Returns the performer for an operation's steps on nodes. See `remotePerformer`. */
  performerFor: (operation: FencedOperation) => Performer;
  faults: Faults;
  /** Is notified when an operation starts or ends. Never throws. */
  observer: ReturnType<typeof joinObservers>;
  /**
   * Returns the prefixes of the features' keys `PREFIX + APP`, which are deleted with the record.
   */
  appKeyPrefixes: () => readonly string[];
}
