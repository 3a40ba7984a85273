// Lets the holder keep the floating IP without Consul, while all other nodes promise not to acquire it.
import { whileAwakeClock } from '../../../lib/clock.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { ROLE_TAKEOVER_AFTER_MS, type RoleConfirmations } from '../role-lease.ts';

interface ConfirmationDeps {
  node: string;
  /** Returns the names of all nodes that could hold the address, including unreachable ones. */
  candidates(): string[];
  /** Calls `promise` on another node. */
  requestPromise(node: string, candidates: string[], signal: AbortSignal): Promise<unknown>;
}

export interface HolderConfirmations extends RoleConfirmations {
  /**
   * Promises the holder that this node will not acquire the address for one takeover delay.
   * @param candidates the nodes that the holder calls, and the holder itself
   * @throws CoveyError `refused` if this node or a node outside that list may have the address
   */
  promise(candidates: readonly string[]): void;
}

export function createHolderConfirmations(deps: ConfirmationDeps): HolderConfirmations {
  let promisedAt = Number.NEGATIVE_INFINITY;
  let isAcquired = false;
  return {
    async request(signal) {
      const candidates = deps.candidates();
      const others = candidates.filter((name) => name !== deps.node);
      await Promise.all(others.map((name) => deps.requestPromise(name, candidates, signal)));
    },
    promise(candidates) {
      if (isAcquired)
        throw new CoveyError('refused', `${deps.node} is acquiring or holding the floating IP.`);
      // A holder without its Consul agent does not learn about new members.
      const missed = deps.candidates().find((name) => !candidates.includes(name));
      if (missed) throw new CoveyError('refused', `${missed} could also acquire the floating IP.`);
      promisedAt = whileAwakeClock.now();
    },
    async unlessPromised(acquire) {
      if (whileAwakeClock.now() - promisedAt < ROLE_TAKEOVER_AFTER_MS) return;
      isAcquired = true;
      try {
        await acquire();
      } finally {
        isAcquired = false;
      }
    },
  };
}
