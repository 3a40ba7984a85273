import { MINUTE_MS } from '../../lib/durations.ts';
import type { CoveyError } from '../../lib/errors.ts';
import type { VolumeSnapshot } from '../store.ts';
import { snapshotIdentityOf } from './parents.ts';

/**
 * Remembers the failed increments of one volume between two nodes. A parent is tried twice, then
 * another one once, and then a full copy follows. The sender and the receiver each apply this rule.
 */
export interface ParentFallback {
  /** Omits the snapshots that must not be the next parent. */
  usableParents(snapshots: readonly VolumeSnapshot[]): VolumeSnapshot[];
  /**
   * Records the failure of a stream. Returns whether it was an increment that is worth another attempt.
   * @param parent null for a full copy
   */
  recordFailure(parent: VolumeSnapshot | null, error: CoveyError): boolean;
  /** Call when a complete snapshot has arrived. */
  recordSuccess(): void;
  /** Returns the last error of an increment if any parent is excluded. */
  cause(): CoveyError | undefined;
}

/** The number of failed increments after which the next transfer uses another parent, or none. */
const FALLBACK_AFTER_FAILURES = { otherParent: 2, fullCopy: 3 };

/** A full copy that has failed too must not be repeated with each retry. */
const PAUSE_AFTER_FAILED_COPY_MS = 10 * MINUTE_MS;

/** An error from the other node has only a code and a message. */
const BTRFS_FAILED = /btrfs (send|receive)`? exited/;
const OUT_OF_SPACE = /volume store is full|no space left on device|disk quota exceeded/i;
const OTHER_NODE_FAULT = /read-only file system|cannot allocate memory|too many open files/i;

/** Whether BTRFS could not produce or apply a stream, although the nodes and their connection work. */
const isStreamFault = ({ code, message }: CoveyError): boolean =>
  code === 'failed' &&
  BTRFS_FAILED.test(message) &&
  !OUT_OF_SPACE.test(message) &&
  !OTHER_NODE_FAULT.test(message);

export function createParentFallback(now: () => number = () => performance.now()): ParentFallback {
  let failures: { identity: string; error: CoveyError }[] = [];
  let pausedUntil = Number.NEGATIVE_INFINITY;
  const isActive = () => failures.length >= FALLBACK_AFTER_FAILURES.otherParent;

  function isUsable(snapshot: VolumeSnapshot): boolean {
    if (!isActive() || snapshot.kind === 'part') return true;
    if (failures.length >= FALLBACK_AFTER_FAILURES.fullCopy) return false;
    return failures.every(({ identity }) => identity !== snapshotIdentityOf(snapshot));
  }

  return {
    usableParents: (snapshots) => snapshots.filter(isUsable),
    cause: () => (isActive() ? failures.at(-1)?.error : undefined),

    recordFailure(parent, error) {
      if (parent !== null && parent.kind !== 'part') {
        if (!isStreamFault(error) || now() < pausedUntil) return false;
        failures.push({ identity: snapshotIdentityOf(parent), error });
        return true;
      }
      // A copy that cannot be resumed from a part starts again without one.
      const hasCopyFailed = OUT_OF_SPACE.test(error.message) || (parent === null && isStreamFault(error));
      if (isActive() && hasCopyFailed) {
        failures = [];
        pausedUntil = now() + PAUSE_AFTER_FAILED_COPY_MS;
      }
      return false;
    },

    recordSuccess() {
      failures = [];
      pausedUntil = Number.NEGATIVE_INFINITY;
    },
  };
}

/** Returns a function that provides the fallback of each volume and node. Background transfers have their own. */
export function createParentFallbacks(): (
  volume: string,
  node: string,
  background?: boolean,
) => ParentFallback {
  const fallbacks = new Map<string, ParentFallback>();
  return (volume, node, background = false) => {
    const key = JSON.stringify([volume, node, background]);
    const fallback = fallbacks.get(key) ?? createParentFallback();
    fallbacks.set(key, fallback);
    return fallback;
  };
}
