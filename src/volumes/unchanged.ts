import { stat } from 'node:fs/promises';
import { CoveyError } from '../lib/errors.ts';
import {
  type BtrfsOptions,
  holdsSubvolumes,
  type Subvolume,
  showSubvolume,
  syncFilesystem,
} from './btrfs.ts';
import { lastOf, REMOVED } from './snapshot-name.ts';
import type { Store } from './store.ts';
import { startSend } from './transfer/child.ts';
import { readChangedAt, unknownHead } from './transfer/stream-head.ts';

/**
 * Whether the live volume is as it was when `snapshot` was made of it. "Yes" is certain. "No" is
 * not: reading may change a time of access, another snapshot may move the generation, and of a
 * restored volume nothing is known. Errors: `not-found`.
 */
export async function isUnchangedSince(
  store: Pick<Store, 'root' | 'volumePath' | 'snapshotPath'>,
  volume: string,
  snapshot: string,
  options: BtrfsOptions = {},
): Promise<boolean> {
  const live = () => showSubvolume(store.volumePath(volume), options);
  const before = await live();
  const kept = await showIfThere(store.snapshotPath(snapshot), options);
  if (kept === null || !isStateOf(kept, before) || !(await isUntouched(kept, options))) return false;
  // What is in the page cache only has no generation yet.
  await syncFilesystem(store.root, options);
  if (!isStateOf(kept, await live())) return false;
  // They have generations of their own.
  return !(await holdsSubvolumes(store.volumePath(volume), options));
}

/** Snapshots a volume, or gives null if its newest snapshot has that state. Errors: `not-found`. */
export async function snapshotIfChanged(
  store: Parameters<typeof isUnchangedSince>[0] & Pick<Store, 'newest' | 'snapshot'>,
  volume: string,
  options: BtrfsOptions = {},
): Promise<string | null> {
  const newest = await store.newest(volume);
  if (newest !== null && (await isUnchangedSince(store, volume, newest.name, options))) return null;
  return store.snapshot(volume, options);
}

/** Volumes that covey removes, having kept what they hold. */
const leaving = new Set<string>();

/**
 * Has Docker remove a volume whose state is kept, so that the driver does not keep it again. It
 * can't tell that itself where there are inner subvolumes.
 */
export async function removeKept(volume: string, remove: () => Promise<void>): Promise<void> {
  leaving.add(volume);
  try {
    await remove();
  } finally {
    leaving.delete(volume);
  }
}

/**
 * Puts the state of a volume aside, under the label, before it goes. Null: nothing is lost, since a
 * snapshot has it, or it is empty, provisional or not there.
 */
export async function keepOnlyCopy(
  store: Pick<Store, 'root' | 'exists' | 'provisional' | 'volumePath' | 'snapshots' | 'snapshot'>,
  volume: string,
  label: string,
  options: BtrfsOptions = {},
): Promise<string | null> {
  if (leaving.has(volume)) return null;
  if (!(await store.exists(volume)) || (await store.provisional()).includes(volume)) return null;
  // The names in a folder make its size on BTRFS. Reading them would change the volume.
  if ((await stat(store.volumePath(volume))).size === 0) return null;
  await syncFilesystem(store.root, options);
  const live = await showSubvolume(store.volumePath(volume), options);
  const all = (await store.snapshots()).filter(({ subvolume }) => subvolume.readonly);
  const last = label === REMOVED ? lastOf(all.filter((one) => one.volume === volume)) : null;
  // Whoever wants it back gets what it held last, and an older snapshot may be purged.
  for (const { subvolume } of last ? [last] : all)
    if (await hasStateOf(subvolume, live, options)) return null;
  return store.snapshot(volume, { ...options, label });
}

/** Whether a volume still has a snapshot's state, which one has of the other. "Yes" is certain. */
export async function isStillAt(
  store: Pick<Store, 'root' | 'exists' | 'volumePath' | 'snapshotPath'>,
  volume: string,
  snapshot: string,
  options: BtrfsOptions = {},
): Promise<boolean> {
  if (!(await store.exists(volume))) return false;
  const kept = await showIfThere(store.snapshotPath(snapshot), options);
  if (kept === null) return false;
  await syncFilesystem(store.root, options);
  return hasStateOf(kept, await showSubvolume(store.volumePath(volume), options), options);
}

/** Ids of the snapshots that live volumes were restored from. Removed volumes are skipped. */
export async function originsOf(
  store: Pick<Store, 'volumePath'>,
  volumes: readonly string[],
): Promise<Set<string>> {
  const found = await Promise.all(volumes.map((volume) => showIfThere(store.volumePath(volume), {})));
  return new Set(found.flatMap((live) => live?.parentUuid ?? []));
}

/**
 * Whether `snapshot` was made of the volume as it lies there now, and not before a restore, which
 * gave up that state. Errors: `not-found` if there is no such volume.
 */
export async function isMadeOf(
  store: Pick<Store, 'volumePath' | 'snapshotPath'>,
  volume: string,
  snapshot: string,
  options: BtrfsOptions = {},
): Promise<boolean> {
  const live = await showSubvolume(store.volumePath(volume), options);
  const kept = await showIfThere(store.snapshotPath(snapshot), options);
  // The parent's UUID may be a copy's (see whole.ts). But each snapshot ends a transaction, so
  // earlier ones have lower numbers; an empty volume may share that of its first snapshot.
  return kept !== null && kept.createdAtGeneration >= live.createdAtGeneration;
}

/**
 * BTRFS commits a transaction with each snapshot, whose "gen at creation" is its number
 * (test/integration/volumes/unchanged.test.ts). The next change that reaches the disk makes the
 * volume's generation higher than that. Some kernels count a snapshot as a change of what it is
 * made of; others, such as 7.3, leave that at the generation of its last write.
 */
function isStateOf(kept: Subvolume, live: Subvolume): boolean {
  return kept.readonly && kept.parentUuid === live.uuid && kept.createdAtGeneration >= live.generation;
}

/**
 * Also of a volume restored from the snapshot. Checks apart that nobody thawed and changed the
 * snapshot, and that the volume has no inner subvolumes, which older versions did not copy.
 */
async function hasStateOf(kept: Subvolume, live: Subvolume, options: BtrfsOptions): Promise<boolean> {
  const isOrigin = kept.readonly && kept.uuid === live.parentUuid;
  const isAlike = isStateOf(kept, live) || (isOrigin && live.generation === live.createdAtGeneration);
  return isAlike && (await isUntouched(kept, options)) && !(await holdsSubvolumes(live.path, options));
}

async function showIfThere(target: string, options: BtrfsOptions): Promise<Subvolume | null> {
  try {
    return await showSubvolume(target, options);
  } catch (thrown) {
    if (thrown instanceof CoveyError && thrown.code === 'not-found') return null;
    throw thrown;
  }
}

/**
 * Whether a read-only snapshot was never thawed and changed, which does not change its UUID. It
 * does remove the received UUID, so that proves it. Errors: those of `btrfs send`.
 */
export async function isUntouched(snapshot: Subvolume, { signal }: BtrfsOptions = {}): Promise<boolean> {
  const { uuid, receivedUuid, generation, createdAtGeneration, path } = snapshot;
  // The generation may also move when a snapshot is made of it, as a restore does.
  if (receivedUuid !== null || generation === createdAtGeneration) return true;
  const key = `${uuid} ${generation}`;
  const isSo = known.get(key) ?? (await changedAt(path, signal)) <= createdAtGeneration;
  known.set(key, isSo);
  return isSo;
}

/** By UUID and generation: what is true of these stays true. */
const known = new Map<string, boolean>();

/** The transaction that last changed a snapshot, which only the head of a stream tells. */
async function changedAt(snapshot: string, signal: AbortSignal | undefined): Promise<number> {
  const stop = new AbortController();
  const child = startSend(snapshot, null, 1, AbortSignal.any([stop.signal, ...(signal ? [signal] : [])]));
  try {
    let head = Buffer.alloc(0);
    for await (const chunk of child.stream) {
      head = Buffer.concat([head, chunk as Buffer]);
      const found = readChangedAt(head);
      if (found !== undefined) return found;
    }
    await child.done;
    throw unknownHead();
  } finally {
    stop.abort();
    await child.done.catch(() => undefined); // thrown above, or it only says that it was stopped
  }
}
