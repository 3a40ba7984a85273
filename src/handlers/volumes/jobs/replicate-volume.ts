import type { SendVolumeToNode } from '../../../engine/actions/send.ts';
import { HOUR_MS } from '../../../lib/durations.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { SnapshotPins } from '../../../volumes/transfer/pins.ts';
import { isSnapshotOfCurrentVolume, isVolumeUnchangedSince } from '../../../volumes/unchanged.ts';
import type { ReplicateIfChanged } from './replication-jobs.ts';

/** Nothing is purged without a common snapshot, so new snapshots are at least this far apart. */
const FIRST_COPY_INTERVAL_MS = HOUR_MS;

/**
 * Returns the function that runs one round of replication. If the volume is unchanged since the
 * newest common snapshot, that snapshot is offered again, because the slave may have lost it.
 *
 * An unsent snapshot is sent again if it is recent enough or the volume is unchanged, but never if a
 * restore has replaced its state. The snapshot is created before the transfer blocks purges, so that
 * they can run even if each round starts as soon as the previous one finishes.
 */
export function createVolumeReplicator(
  store: VolumeStore,
  { pins, handOff }: { pins: Pick<SnapshotPins, 'common'>; handOff: SendVolumeToNode },
): ReplicateIfChanged {
  return async ({ volume, to, every, mandate, pending }, { signal, onSnapshot }) => {
    async function chooseSnapshot(): Promise<{ snapshot: string; at: number }> {
      const at = Date.now();
      const isUnchanged = (snapshot: string) => isVolumeUnchangedSince(store, volume, snapshot, { signal });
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
      const created = { snapshot: await store.snapshot(volume, { signal, isPeriodic: true }), at };
      await onSnapshot(created);
      return created;
    }

    const { snapshot, at } = await chooseSnapshot();
    return { ...(await handOff(volume, to, { signal, mandate, snapshot, report: () => undefined })), at };
  };
}
