// Rounds that follow writes create more sets than the history needs. Each node deletes these as the next ones arrive.
import { MINUTE_MS } from '../lib/durations.ts';
import type { ReplicationStates } from './replicas.ts';
import { isReplicationSnapshot, newestCompleteSet } from './sets.ts';
import { snapshotsOfVolumes } from './snapshot-list.ts';
import type { SnapshotName } from './snapshot-name.ts';
import type { VolumeStore } from './store.ts';
import type { VolumeGuard } from './transfer/guard.ts';
import type { SnapshotPins } from './transfer/pins.ts';

/** Older sets are left to the purge, which retains all younger ones. */
const MAX_AGE_MS = 5 * MINUTE_MS;

/** The other node may just have chosen a younger set for a comparison. */
const MIN_AGE_MS = 2_000;

/** The longest time that a listing of snapshots takes on a busy node. */
const LISTING_MS = 30_000;

const timeOf = (snapshot: SnapshotName | undefined): number => (snapshot?.at ?? 0) / 1000;

/** The snapshots that a user or a plan may have chosen, with the `performance.now()` of their listing. */
const listedAt = new Map<string, number>();

/** The snapshots whose deletion has started. */
const deleting = new Set<string>();

/**
 * Leaves snapshots to the purge, because someone who gets their names may use them. The purge waits for
 * operations. Returns the snapshots that are not being deleted already.
 * @param snapshots oldest first
 * @param which `latest` includes the last but one, because the set of the last may be incomplete
 */
export function retainListedSnapshots<T extends SnapshotName>(
  snapshots: readonly T[],
  which: 'latest' | 'all' = 'latest',
): T[] {
  const now = performance.now();
  for (const [name, at] of listedAt) if (now - at > 2 * MAX_AGE_MS) listedAt.delete(name);
  const present = snapshots.filter(({ name }) => !deleting.has(name));
  for (const series of Map.groupBy(present.filter(isReplicationSnapshot), ({ volume }) => volume).values())
    for (const { name } of which === 'all' ? series : series.slice(-2)) listedAt.set(name, now);
  return present;
}

/** Whether a node with these snapshots of its volume would delete this one as superseded. */
export function isSupersededBy(
  own: readonly SnapshotName[],
  snapshot: SnapshotName,
  everyMs: number,
): boolean {
  const [before, after] = [
    own.findLast((each) => timeOf(each) < timeOf(snapshot)),
    own.find((each) => timeOf(each) > timeOf(snapshot)),
  ];
  return (
    isReplicationSnapshot(snapshot) &&
    before !== undefined &&
    after !== undefined &&
    timeOf(after) - timeOf(before) < everyMs
  );
}

/**
 * Returns the recent snapshots of replication without which no gap is longer than `everyMs`. The
 * history is then as dense as with scheduled rounds alone, and has the last state before each pause.
 * @param series the plain snapshots of one volume, oldest first, up to that of the newest complete set
 */
export function selectSuperseded(
  series: readonly SnapshotName[],
  everyMs: number,
  isProtected: (name: string) => boolean,
): string[] {
  const superseded: string[] = [];
  let retainedAt = Number.NEGATIVE_INFINITY;
  for (const [index, snapshot] of series.entries()) {
    const age = timeOf(series.at(-1)) - timeOf(snapshot);
    if (age < MIN_AGE_MS) break;
    const isNeeded =
      age > MAX_AGE_MS ||
      !isReplicationSnapshot(snapshot) ||
      timeOf(series[index + 1]) - retainedAt >= everyMs;
    if (isNeeded) retainedAt = timeOf(snapshot);
    // A protection ends, and may exist on only one node, so it does not change which others stay.
    else if (!isProtected(snapshot.name)) superseded.push(snapshot.name);
  }
  return superseded;
}

export interface SupersededDeps {
  store: Pick<VolumeStore, 'snapshots' | 'removeSnapshot'>;
  pins: Pick<SnapshotPins, 'isPinned'>;
  replicas: Pick<ReplicationStates, 'snapshots'>;
  guard: Pick<VolumeGuard, 'purge'>;
}

/** Deletes the superseded sets of these volumes. A volume that is being transferred is left for the next call. */
export async function removeSupersededSets(
  { store, pins, replicas, guard }: SupersededDeps,
  { volumes, every }: { volumes: readonly string[]; every: number },
): Promise<void> {
  const plain = (await snapshotsOfVolumes(store, volumes)).filter(
    ({ kind, subvolume }) => kind === 'plain' && subvolume.readonly,
  );
  for (const { volume, at } of newestCompleteSet(plain, volumes)) {
    const series = plain.filter((each) => each.volume === volume && (each.at ?? 0) <= (at ?? 0));
    const isProtected = (name: string) =>
      listedAt.has(name) || pins.isPinned(name) || replicas.snapshots(volume).includes(name);
    await guard.purge(volume, async () => {
      for (const name of selectSuperseded(series, every, isProtected)) {
        if (isProtected(name)) continue;
        deleting.add(name);
        // A listing that has read the directory before the deletion may still be running.
        await store
          .removeSnapshot(name)
          .finally(() => setTimeout(() => deleting.delete(name), LISTING_MS).unref());
      }
    });
  }
}
