// Gives up automatic snapshots when the volume store is nearly full.
import type { ClusterView } from '../../../cluster/view.ts';
import { isNearlyFull, reserveBytesOf, type StoreSpace } from '../../../volumes/free-space.ts';
import type { PurgeRequest, Purger } from '../../../volumes/purge.ts';
import { isReplicationSnapshot } from '../../../volumes/sets.ts';
import { newestSnapshotOf } from '../../../volumes/snapshot-name.ts';
import { estimateSnapshotSpace } from '../../../volumes/snapshot-space.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { type PurgeJobDeps, purgeAndLog, readPurgeRequest, volumesToPurge } from './purge-jobs.ts';

/** BTRFS frees the space of a deleted snapshot only after a commit or two. */
export const SPACE_RECOVERY_INTERVAL_MS = 30_000;

/** A search that has found nothing is repeated after this multiple of its duration. */
const PAUSE_FACTOR = 20;

interface SpaceRecoveryDeps extends Pick<PurgeJobDeps, 'node' | 'kv' | 'logger'> {
  store: Pick<VolumeStore, 'snapshots'>;
  purger: Pick<Purger, 'plan' | 'purge'>;
  view(): ClusterView | undefined;
  readSpace(): Promise<StoreSpace>;
}

/** The snapshots of one volume that a purge may delete, and the data that its newest snapshot does not have. */
interface SpareSnapshots {
  app: string;
  request: PurgeRequest;
  /** In Unix milliseconds, oldest first. */
  times: number[];
  bytes: number;
}

/**
 * Returns a function that deletes the older half of the automatic snapshots of one app, if the store is nearly
 * full. It chooses the app whose snapshots take the most space. A purge protects the same snapshots as always.
 */
export function createSpaceRecovery(deps: SpaceRecoveryDeps): (signal: AbortSignal) => Promise<void> {
  const { node, store, purger, logger } = deps;
  let pausedUntil = 0;

  async function findSpare(app: string, volume: string, signal: AbortSignal): Promise<SpareSnapshots[]> {
    const all = await store.snapshots(volume);
    const newest = newestSnapshotOf(all);
    if (!newest || !all.some((each) => each !== newest && isReplicationSnapshot(each))) return [];
    const usual = await readPurgeRequest(deps, app, volume, signal);
    if (usual === null) return [];
    const request = { ...usual, ages: [1], isOnlyPeriodic: true };
    const { remove } = await purger.plan(request);
    const spare = all.filter(({ name }) => remove.includes(name));
    const reference = { exists: async () => true, volumePath: () => newest.subvolume.path };
    const { [volume]: bytes = 0 } = await estimateSnapshotSpace(reference, spare, signal);
    const times = spare.map(({ at }) => (at ?? 0) / 1_000).toSorted((a, b) => a - b);
    // A volume that is too large to scan has many rewritten files.
    return [{ app, request, times, bytes: bytes < 0 ? Number.POSITIVE_INFINITY : bytes }];
  }

  return async (signal) => {
    const [space, view, startedAt] = [await deps.readSpace(), deps.view(), performance.now()];
    if (!view || !isNearlyFull(space) || startedAt < pausedUntil) return;
    const found: SpareSnapshots[] = [];
    for (const { app, volume } of volumesToPurge(node, view))
      found.push(...(await findSpare(app, volume, signal)));
    const bytesOf = (own: readonly SpareSnapshots[]) => own.reduce((sum, { bytes }) => sum + bytes, 0);
    const [largest = []] = [...Map.groupBy(found, ({ app }) => app).values()].toSorted(
      (a, b) => bytesOf(b) - bytesOf(a),
    );
    // An app's history is worth more than a little space.
    if (bytesOf(largest) < reserveBytesOf(space) / 4) {
      pausedUntil = startedAt + PAUSE_FACTOR * (performance.now() - startedAt);
      return;
    }
    // All volumes get the same age, so that the remaining sets are complete.
    const times = largest.flatMap((each) => each.times).toSorted((a, b) => a - b);
    const median = times[Math.floor((times.length - 1) / 2)] ?? 0;
    for (const { app, request } of largest) {
      logger.warn({ app }, 'Deleting automatic snapshots early, because the volume store is nearly full');
      await purgeAndLog(deps, app, { ...request, ages: [Math.max(1, Date.now() - median - 1)] }, signal);
    }
  };
}
