import { isDeepStrictEqual } from 'node:util';
import { HOUR_MS } from '../../../lib/durations.ts';
import type { Logger } from '../../../lib/logger.ts';
import { logFailedWrite } from '../../../lib/state-file.ts';
import type { ReplicationStates } from '../../../volumes/replicas.ts';
import { assertSnapshotName } from '../../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { SnapshotPins } from '../../../volumes/transfer/pins.ts';
import { isSnapshotOfCurrentVolume, isVolumeUnchangedSince } from '../../../volumes/unchanged.ts';
import type { ReplicationGroup } from '../sets/members.ts';
import type { PendingReverts } from '../sets/pending-reverts.ts';
import type { ReplicationGate } from '../sets/replication-gate.ts';
import type { SnapshotSets } from '../sets/snapshot-sets.ts';

/** The snapshots to send by volume, and the time of their state in Unix milliseconds. */
export interface SnapshotsToSend {
  snapshots: Record<string, string>;
  at: number;
  /** True if the set is that of a failed round, so that it lacks the writes since. */
  isResent?: true;
}

/**
 * Finds or creates the snapshots for a round of replication, and records new ones as pending. Returns
 * null if an operation has meanwhile started to change the data.
 * @param reverts the gate's response from before the call
 * @param options `isFresh` creates new snapshots even if existing ones have the same state
 */
export type ChooseSnapshots = (
  group: ReplicationGroup,
  signal: AbortSignal,
  reverts?: PendingReverts,
  options?: { isFresh: boolean },
) => Promise<SnapshotsToSend | null>;

interface SnapshotChoiceDeps {
  store: VolumeStore;
  sets: Pick<SnapshotSets, 'create' | 'findCurrent'>;
  pins: Pick<SnapshotPins, 'common'>;
  replicas: ReplicationStates;
  gate: Pick<ReplicationGate, 'pendingReverts'>;
  logger: Logger;
}

/** Nothing is purged without a common snapshot, so new snapshots are at least this far apart. */
const FIRST_COPY_INTERVAL_MS = HOUR_MS;

/**
 * An unsent set is resent for this long instead of creating new ones. That completes a set of which
 * the slave has a part, and avoids freezes and snapshots while the slave is down.
 */
const MAX_PENDING_SET_AGE_MS = HOUR_MS;

export function createSnapshotChooser(deps: SnapshotChoiceDeps): ChooseSnapshots {
  const { store, sets, pins, replicas, gate, logger } = deps;

  /** Returns whether no operation has started to change the data since the gate returned `reverts`. */
  async function areLasting(
    app: string,
    created: Record<string, string>,
    reverts: PendingReverts,
    signal: AbortSignal,
  ): Promise<boolean> {
    // The journal records a step before it runs, so this proves that none preceded the snapshots.
    if (!isDeepStrictEqual(await gate.pendingReverts(app, signal), reverts)) return false;
    // A step that has been undone is no longer in the journal, but its undo has replaced the volume.
    for (const [volume, snapshot] of Object.entries(created))
      if (!(await isSnapshotOfCurrentVolume(store, volume, snapshot, { signal }))) return false;
    return true;
  }

  /**
   * If the volume is unchanged since the newest common snapshot, that snapshot is offered again,
   * because the slave may have lost it.
   *
   * An unsent snapshot is sent again if it is recent enough or the volume is unchanged, but never if a
   * restore has replaced its state. The snapshot is created before the transfer blocks purges, so that
   * they can run even if each round starts as soon as the previous one finishes.
   */
  async function chooseSingle(
    volume: string,
    group: ReplicationGroup,
    signal: AbortSignal,
    reverts: PendingReverts,
  ) {
    const { to, every } = group;
    const at = Date.now();
    const isUnchanged = (snapshot: string) => isVolumeUnchangedSince(store, volume, snapshot, { signal });
    const { pending } = replicas.of(volume, to);
    const common = pins.common(volume, to).at(-1);
    if (pending && (await isUnchanged(pending.snapshot))) return { ...pending, at };
    if (common !== undefined && (await isUnchanged(common))) return { snapshot: common, at };
    const maxAgeMs = common === undefined ? Math.max(every, FIRST_COPY_INTERVAL_MS) : every;
    if (
      pending &&
      at - pending.at < maxAgeMs &&
      (await isSnapshotOfCurrentVolume(store, volume, pending.snapshot, { signal }))
    )
      return pending;
    return createSingle(volume, group, signal, reverts, at);
  }

  async function createSingle(
    volume: string,
    { app, to }: ReplicationGroup,
    signal: AbortSignal,
    reverts: PendingReverts,
    at = Date.now(),
  ) {
    const created = { snapshot: await store.snapshot(volume, { signal, isPeriodic: true }), at };
    if (!(await areLasting(app, { [volume]: created.snapshot }, reverts, signal))) return null;
    await logFailedWrite(logger, replicas.recordPending(volume, to, created));
    return created;
  }

  /** Returns the set of a failed round, unless it is too old or a restore has replaced its state. */
  async function findPendingSet(
    { volumes, to }: ReplicationGroup,
    signal: AbortSignal,
  ): Promise<SnapshotsToSend | null> {
    const snapshots: Record<string, string> = {};
    let at = 0;
    for (const volume of volumes) {
      const { pending } = replicas.of(volume, to);
      if (pending === null || Math.abs(Date.now() - pending.at) > MAX_PENDING_SET_AGE_MS) return null;
      if (!(await store.exists(volume))) return null;
      if (!(await isSnapshotOfCurrentVolume(store, volume, pending.snapshot, { signal }))) return null;
      snapshots[volume] = pending.snapshot;
      at = pending.at;
    }
    const dates = new Set(Object.values(snapshots).map((name) => assertSnapshotName(name).at));
    return dates.size === 1 ? { snapshots, at, isResent: true } : null;
  }

  async function chooseSet(
    group: ReplicationGroup,
    signal: AbortSignal,
    reverts: PendingReverts,
    isFresh: boolean,
  ): Promise<SnapshotsToSend | null> {
    const { app, volumes, to } = group;
    const at = Date.now();
    const current = isFresh ? null : await sets.findCurrent(app, volumes, { signal });
    const pending = current || isFresh ? null : await findPendingSet(group, signal);
    if (pending) return (await areLasting(app, {}, reverts, signal)) ? pending : null;
    const options = { signal, isForReplication: true };
    const snapshots = current ?? (await sets.create(app, volumes, options));
    if (!(await areLasting(app, current ? {} : snapshots, reverts, signal))) return null;
    // The state is written during the transfer. If a crash loses it, the next round creates another set.
    for (const [volume, snapshot] of Object.entries(snapshots)) {
      if (replicas.of(volume, to).snapshot !== snapshot)
        void logFailedWrite(logger, replicas.recordPending(volume, to, { snapshot, at }));
    }
    return { snapshots, at };
  }

  return async (group, signal, reverts = [], { isFresh } = { isFresh: false }) => {
    const [volume] = group.volumes;
    if (volume === undefined) return { snapshots: {}, at: Date.now() };
    if (group.isSet) return chooseSet(group, signal, reverts, isFresh);
    const chosen = await (isFresh ? createSingle : chooseSingle)(volume, group, signal, reverts);
    return chosen && { snapshots: { [volume]: chosen.snapshot }, at: chosen.at };
  };
}
