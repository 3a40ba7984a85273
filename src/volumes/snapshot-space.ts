import { isSubvolume } from './btrfs.ts';
import type { VolumeSnapshot, VolumeStore } from './store.ts';
import { listExtents } from './transfer/estimate.ts';

/** The time limit for all volumes of a request. */
export const SPACE_ESTIMATE_TIMEOUT_MS = 60_000;

/** Limits the peer's memory for the extents of one volume. */
const MAX_EXTENTS = 1_000_000;

type SpaceStore = Pick<VolumeStore, 'exists' | 'volumePath'>;

/**
 * Estimates for each volume the bytes of file data that its snapshots have and the live volume does
 * not. The value is -1 if the volume is too large to scan. BTRFS has such numbers only with quotas,
 * which slow down snapshots. Errors: those of btrfs, and the signal's reason.
 */
export async function estimateSnapshotSpace(
  store: SpaceStore,
  snapshots: readonly VolumeSnapshot[],
  signal: AbortSignal,
): Promise<Record<string, number>> {
  const timeout = AbortSignal.timeout(SPACE_ESTIMATE_TIMEOUT_MS);
  const space: Record<string, number> = {};
  for (const [volume, own] of Map.groupBy(snapshots, (each) => each.volume)) {
    const tooLarge = new AbortController();
    const scanning = AbortSignal.any([signal, timeout, tooLarge.signal]);
    try {
      const extents = await collectExtents(own, scanning, () => tooLarge.abort());
      if (await store.exists(volume))
        await listExtents(store.volumePath(volume), 0, scanning, (_, { address }) => extents.delete(address));
      space[volume] = [...extents.values()].reduce((sum, bytes) => sum + bytes, 0);
    } catch (thrown) {
      if (signal.aborted || !scanning.aborted) throw thrown;
      space[volume] = -1;
    }
  }
  return space;
}

/** Returns the size of each extent of a volume's snapshots, by its address on the disk. */
async function collectExtents(
  snapshots: readonly VolumeSnapshot[],
  signal: AbortSignal,
  onTooMany: () => void,
): Promise<Map<number, number>> {
  const extents = new Map<number, number>();
  const oldestFirst = snapshots
    .map(({ subvolume }) => subvolume)
    .sort((a, b) => a.changedAtGeneration - b.changedAtGeneration);
  // Each scan skips the extents that are older than the previous snapshot.
  let since = 0;
  for (const { path, changedAtGeneration } of oldestFirst) {
    try {
      await listExtents(path, since, signal, (_, { address, minBytes }) => {
        if (address !== 0) extents.set(address, Math.max(minBytes, extents.get(address) ?? 0));
        if (extents.size > MAX_EXTENTS) onTooMany();
      });
      since = changedAtGeneration;
    } catch (thrown) {
      // A snapshot that was purged meanwhile uses no space.
      if (signal.aborted || (await isSubvolume(path))) throw thrown;
    }
  }
  return extents;
}
