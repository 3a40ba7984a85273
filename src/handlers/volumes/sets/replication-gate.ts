import { APP_PREFIX } from '../../../app/keys.ts';
import { parseRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { Fences } from '../../../engine/guards/fences.ts';
import { readJournal } from '../../../engine/journal.ts';
import type { LeaseKeeper } from '../../../lease/keeper.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { type PendingReverts, pendingRevertsOf } from './pending-reverts.ts';

export interface ReplicationGate {
  /**
   * Returns the volumes that must not be replicated, because an undo would remove them.
   * Returns null if this node must replicate nothing: it is not the master, or an operation may discard
   * or replace all of the data. While Consul is unavailable, its last response applies if the app
   * `needsNoConsul`.
   * Errors: those of `Kv`, and `invalid` for an unreadable record or journal.
   */
  pendingReverts(app: string, signal: AbortSignal): Promise<PendingReverts | null>;
  /** Returns whether all live volumes on this node are the app's data. Errors: as in `pendingReverts`. */
  isOpen(app: string, signal: AbortSignal): Promise<boolean>;
  /** Returns whether no failover can have started. Without Consul, only a lease shows that. Errors: as in `pendingReverts`. */
  isStillMaster(app: string, signal: AbortSignal): Promise<boolean>;
  /** Whether Consul has allowed the replication, and no operation has run a step here since. */
  isSettled(app: string): boolean;
  /** Whether the app `isSettled`, and no expired lease forbids it. */
  needsNoConsul(app: string): boolean;
}

interface ReplicationGateDeps extends Pick<ClusterContext, 'node' | 'kv'> {
  fences: Pick<Fences, 'passCount'>;
  lease: Pick<LeaseKeeper, 'covers' | 'forbids'>;
  /** See `Memory.consulHasLeader`. */
  consulHasLeader(): boolean | undefined;
}

export function createReplicationGate(deps: ReplicationGateDeps): ReplicationGate {
  const { fences, lease } = deps;
  /** For each app, its `passCount` before the last positive response. */
  const settledAt = new Map<string, number>();
  const isSettled = (app: string) => settledAt.get(app) === fences.passCount(app);
  const needsNoConsul = (app: string) => isSettled(app) && !lease.forbids(app);

  async function pendingReverts(
    app: string,
    signal: AbortSignal,
    needsLease = false,
  ): Promise<PendingReverts | null> {
    const mayUseLast = () => needsNoConsul(app) && (!needsLease || lease.covers(app));
    // Without a leader, each read would wait for its timeout.
    if (deps.consulHasLeader() === false && mayUseLast()) return [];
    const passCount = fences.passCount(app);
    try {
      const reverts = await loadPendingReverts(deps, app, signal);
      if (revertsNothing(reverts)) settledAt.set(app, passCount);
      else settledAt.delete(app);
      return reverts;
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'unavailable' && mayUseLast()) return [];
      throw thrown;
    }
  }

  return {
    isSettled,
    needsNoConsul,
    pendingReverts,
    isStillMaster: async (app, signal) => (await pendingReverts(app, signal, true)) !== null,
    isOpen: async (app, signal) => revertsNothing(await pendingReverts(app, signal)),
  };
}

const revertsNothing = (reverts: PendingReverts | null): boolean => reverts?.length === 0;

async function loadPendingReverts(
  { node, kv }: { node: string; kv: Pick<Kv, 'get'> },
  app: string,
  signal: AbortSignal,
): Promise<PendingReverts | null> {
  const journal = await readJournal(kv, app, signal);
  // The record is read last, so that a move which commits in between is noticed.
  const stored = await kv.get(`${APP_PREFIX}${app}`, { consistent: true, signal });
  const record = stored && parseRecord(app, stored.value);
  if (record?.master !== node) return null;
  return journal ? pendingRevertsOf(journal.entry, node, record.volumes) : [];
}
