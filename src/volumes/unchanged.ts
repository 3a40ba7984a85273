import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { ignoreCode } from '../lib/errors.ts';
import {
  type BtrfsOptions,
  commitTransaction,
  hasChangesAfter,
  type Subvolume,
  showSubvolume,
  subvolumesIn,
  syncFilesystem,
} from './btrfs.ts';
import { flushSubvolume } from './flush.ts';
import { lastVolumeStateOf, newestSnapshotOf, REMOVED_LABEL } from './snapshot-name.ts';
import type { VolumeStore } from './store.ts';

type ComparedStore = Pick<VolumeStore, 'root' | 'volumePath' | 'snapshotPath'>;

/** `commit` replaces the commit of the store. The result is valid for the time of its commit. */
type ComparisonOptions = BtrfsOptions & { commit?: () => Promise<void> };

/**
 * Whether the live volume is unchanged since `snapshot` was created from it. True is certain, but
 * false is not: a read may change an access time, another snapshot may advance the generation, and
 * a restored volume is always treated as changed. Errors: `not-found`.
 */
export const isVolumeUnchangedSince = (
  store: ComparedStore,
  volume: string,
  snapshot: string,
  options: ComparisonOptions = {},
): Promise<boolean> => areVolumesUnchangedSince(store, { [volume]: snapshot }, options);

/**
 * Like `isVolumeUnchangedSince`, for several volumes. They share one commit, which a change that is
 * already visible in any of them makes unnecessary.
 * @param snapshots the snapshot of each volume
 */
export async function areVolumesUnchangedSince(
  store: ComparedStore,
  snapshots: Readonly<Record<string, string>>,
  options: ComparisonOptions = {},
): Promise<boolean> {
  const pairs: { path: string; snapshotInfo: Subvolume }[] = [];
  const matches = (snapshotInfo: Subvolume, live: Subvolume) =>
    isStateOf(snapshotInfo, live) && hasStateOf(snapshotInfo, live);
  for (const [volume, snapshot] of Object.entries(snapshots)) {
    const live = await showSubvolume(store.volumePath(volume), options);
    const snapshotInfo = await showIfExists(store.snapshotPath(snapshot), options);
    if (snapshotInfo === null || !matches(snapshotInfo, live)) return false;
    // This spares a busy volume the flush.
    if (await hasChangesAfter(live.path, snapshotInfo.createdAtGeneration, options)) return false;
    pairs.push({ path: live.path, snapshotInfo });
  }
  for (const { path, snapshotInfo } of pairs) {
    await flushSubvolume(store.root, path, options);
    if (await hasChangesAfter(path, snapshotInfo.createdAtGeneration, options)) return false;
  }
  // A changed mode or time reaches the volume's tree only with a commit.
  if (pairs.length > 0) await (options.commit?.() ?? commitTransaction(store.root, options));
  for (const { path, snapshotInfo } of pairs)
    if (!matches(snapshotInfo, await showSubvolume(path, options))) return false;
  return true;
}

/**
 * Creates a scheduled snapshot, or returns null if the newest snapshot has the volume's state.
 * Errors: `not-found`.
 */
export async function snapshotIfChanged(
  store: ComparedStore & Pick<VolumeStore, 'newest' | 'snapshot'>,
  volume: string,
  options: BtrfsOptions = {},
): Promise<string | null> {
  const newest = await store.newest(volume);
  if (newest !== null && (await isVolumeUnchangedSince(store, volume, newest.name, options))) return null;
  return store.snapshot(volume, { ...options, isPeriodic: true });
}

/** The volumes that covey is removing after it has saved their data. */
const savedVolumes = new Set<string>();

/**
 * Runs `remove`, which makes Docker remove a volume whose state is already saved, and keeps the
 * driver from saving it again. The driver cannot detect this if the volume has nested subvolumes.
 */
export async function removeSavedVolume(volume: string, remove: () => Promise<void>): Promise<void> {
  savedVolumes.add(volume);
  try {
    await remove();
  } finally {
    savedVolumes.delete(volume);
  }
}

export async function isVolumeEmpty(
  store: Pick<VolumeStore, 'volumePath'>,
  volume: string,
): Promise<boolean> {
  // On BTRFS, an empty directory has size 0. Listing the directory would change its access time.
  return (await stat(store.volumePath(volume))).size === 0;
}

/** Whether a volume is unchanged since it was created, cloned or restored. True is certain. */
export async function isVolumeAsCreated(
  store: Pick<VolumeStore, 'root' | 'volumePath'>,
  volume: string,
  options: BtrfsOptions = {},
): Promise<boolean> {
  await syncFilesystem(store.root, options);
  const live = await showSubvolume(store.volumePath(volume), options);
  // A write can share its transaction with the creation of an empty volume, but not with a snapshot.
  return live.parentUuid !== null && live.generation === live.createdAtGeneration && !live.hasNested;
}

/**
 * Saves a volume as a safety snapshot before it is removed. Returns null if nothing would be lost:
 * a snapshot has its state, or the volume is empty, provisional or missing.
 */
export async function snapshotIfOnlyCopy(
  store: Pick<VolumeStore, 'root' | 'exists' | 'provisional' | 'volumePath' | 'snapshots' | 'snapshot'>,
  volume: string,
  label: string,
  options: BtrfsOptions = {},
): Promise<string | null> {
  if (savedVolumes.has(volume)) return null;
  if (!(await store.exists(volume)) || (await store.provisional()).includes(volume)) return null;
  if (await isVolumeEmpty(store, volume)) return null;
  await syncFilesystem(store.root, options);
  const live = await showSubvolume(store.volumePath(volume), options);
  const own = (await store.snapshots(volume)).filter(({ subvolume }) => subvolume.readonly);
  const last = label === REMOVED_LABEL ? lastVolumeStateOf(own) : null;
  // For a removed volume, only the last snapshot qualifies: a restore uses it, and older ones may
  // be purged.
  for (const { subvolume } of last ? [last] : await store.snapshots())
    if (await hasStateOfListed(subvolume, live, options)) return null;
  return store.snapshot(volume, { ...options, label });
}

/**
 * Whether a volume still has the state of a snapshot that was created from it, or from which it was
 * restored. True is certain.
 */
export async function isVolumeAtSnapshot(
  store: Pick<VolumeStore, 'root' | 'exists' | 'volumePath' | 'snapshotPath'>,
  volume: string,
  snapshot: string,
  options: BtrfsOptions = {},
): Promise<boolean> {
  if (!(await store.exists(volume))) return false;
  const snapshotInfo = await showIfExists(store.snapshotPath(snapshot), options);
  if (snapshotInfo === null) return false;
  await syncFilesystem(store.root, options);
  return hasStateOf(snapshotInfo, await showSubvolume(store.volumePath(volume), options));
}

/**
 * Returns the name of the newest snapshot of each volume that certainly still has that state. All
 * volumes share one sync.
 */
export async function findUnchangedVolumes(
  store: Pick<VolumeStore, 'root' | 'volumePath' | 'snapshots'>,
  volumes: readonly string[],
  options: BtrfsOptions = {},
): Promise<Map<string, string>> {
  const unchanged = new Map<string, string>();
  const [first] = volumes;
  if (first === undefined) return unchanged;
  const complete = (await store.snapshots()).filter(({ subvolume }) => subvolume.readonly);
  const byVolume = Map.groupBy(complete, ({ volume }) => volume);
  const newest = volumes.flatMap((volume) => newestSnapshotOf(byVolume.get(volume) ?? []) ?? []);
  const findMatching = async () => {
    const listed = await subvolumesIn(dirname(store.volumePath(first)), options);
    const byPath = new Map(listed.map((each) => [each.path, each]));
    return newest.flatMap((snapshot) => {
      const live = byPath.get(store.volumePath(snapshot.volume));
      return live && hasStateOf(snapshot.subvolume, live) ? { ...snapshot, live } : [];
    });
  };
  if ((await findMatching()).length === 0) return unchanged;
  // A write that is only in the page cache has not advanced the generation yet.
  await syncFilesystem(store.root, options);
  for (const { volume, name, subvolume, live } of await findMatching())
    if (await hasStateOfListed(subvolume, live, options)) unchanged.set(volume, name);
  return unchanged;
}

/**
 * Returns the UUIDs of the snapshots that the volumes were restored from. Skips missing volumes.
 */
export async function readVolumeOrigins(
  store: Pick<VolumeStore, 'volumePath'>,
  volumes: readonly string[],
): Promise<Set<string>> {
  const found = await Promise.all(volumes.map((volume) => showIfExists(store.volumePath(volume), {})));
  return new Set(found.flatMap((live) => live?.parentUuid ?? []));
}

/**
 * Whether `snapshot` was created from the current subvolume, and not from one that a restore has
 * since replaced. Errors: `not-found` if the volume does not exist.
 */
export async function isSnapshotOfCurrentVolume(
  store: Pick<VolumeStore, 'volumePath' | 'snapshotPath'>,
  volume: string,
  snapshot: string,
  options: BtrfsOptions = {},
): Promise<boolean> {
  const live = await showSubvolume(store.volumePath(volume), options);
  const snapshotInfo = await showIfExists(store.snapshotPath(snapshot), options);
  // The parent UUID may be that of a copy (see copy.ts), so this compares generations. Each
  // snapshot commits a transaction, so earlier snapshots have lower numbers. An empty volume may
  // have the same number as its first snapshot.
  return snapshotInfo !== null && snapshotInfo.createdAtGeneration >= live.createdAtGeneration;
}

/**
 * BTRFS commits a transaction with each snapshot, and its number is the snapshot's "gen at
 * creation" (test/integration/volumes/unchanged.test.ts). The next change that reaches the disk
 * raises the volume's generation above that number. Some kernels count a snapshot as a change of
 * its source. Others, such as 7.3, leave the source at the generation of its last write.
 */
function isStateOf(snapshotInfo: Subvolume, live: Subvolume): boolean {
  return (
    snapshotInfo.readonly &&
    snapshotInfo.parentUuid === live.uuid &&
    snapshotInfo.createdAtGeneration >= live.generation
  );
}

/** Like `isStateOf`, but also true for an unchanged volume that was restored from the snapshot. */
function isStateOrOriginOf(snapshotInfo: Subvolume, live: Subvolume): boolean {
  const isOrigin = snapshotInfo.readonly && snapshotInfo.uuid === live.parentUuid;
  return isStateOf(snapshotInfo, live) || (isOrigin && live.generation === live.createdAtGeneration);
}

/**
 * Like `isStateOrOriginOf`, but also checks that the snapshot was not made writable and modified,
 * and that the volume has no nested subvolumes, whose changes do not advance its generation.
 */
function hasStateOf(snapshotInfo: Subvolume, live: Subvolume): boolean {
  return isStateOrOriginOf(snapshotInfo, live) && isSnapshotUnmodified(snapshotInfo) && !live.hasNested;
}

/** Like `hasStateOf`, for metadata that may come from a cache. A match is read again. */
async function hasStateOfListed(listed: Subvolume, live: Subvolume, options: BtrfsOptions): Promise<boolean> {
  const current = hasStateOf(listed, live) ? await showIfExists(listed.path, options) : null;
  return current !== null && hasStateOf(current, live);
}

async function showIfExists(target: string, options: BtrfsOptions): Promise<Subvolume | null> {
  return (await showSubvolume(target, options).catch(ignoreCode('not-found'))) ?? null;
}

/**
 * Whether a read-only snapshot was never made writable and modified. A modification does not change
 * its UUID, but removes its received UUID, so a snapshot that has one is unmodified.
 */
export function isSnapshotUnmodified({
  receivedUuid,
  generation,
  createdAtGeneration,
  changedAtGeneration,
}: Subvolume): boolean {
  // The generation can also advance when a snapshot is created from this one, as in a restore.
  return (
    receivedUuid !== null || generation === createdAtGeneration || changedAtGeneration <= createdAtGeneration
  );
}
