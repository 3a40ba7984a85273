import { type FSWatcher, watch } from 'node:fs';
import { mkdir, readdir, rename } from 'node:fs/promises';
import path from 'node:path';
import { CoveyError } from '../lib/errors.ts';
import { syncPath } from '../lib/files.ts';
import {
  assertBtrfs,
  type BtrfsOptions,
  createSubvolume,
  deleteSubvolume,
  flushFilesystem,
  isSubvolume,
  type Subvolume,
  showSubvolume,
  snapshotSubvolume,
} from './btrfs.ts';
import {
  copyDirectoryToSubvolume,
  copyWithNested,
  listNestedSubvolumes,
  snapshotWithNested,
} from './copy.ts';
import { createKeyedLock } from './keyed-lock.ts';
import type { VolumeLeftover } from './leftover.ts';
import {
  isProvisional,
  listProvisionalVolumes,
  markProvisional,
  openVolumeReplacer,
  removeStaleProvisionalMarkers,
  subvolumeExists,
  unmarkProvisional,
  volumeStagingPath,
} from './replace.ts';
import { setStampFrom, singleStampFrom } from './sets.ts';
import { createSnapshotList } from './snapshot-list.ts';
import {
  assertSnapshotLabel,
  assertSnapshotName,
  assertVolumeName,
  BEFORE_RESTORE_LABEL,
  bySnapshotDate,
  DIVERGED_LABEL,
  formatSnapshotName,
  precedingSnapshotsOf,
  type SnapshotName,
} from './snapshot-name.ts';
import { disableCopyOnWrite } from './transfer/copy-on-write.ts';

/**
 * The volumes and snapshots of a node, in Buttervolume's layout. Calls for the same volume run one
 * at a time. Every change except the removal of a snapshot survives a power cut once its call has
 * returned. Errors: `invalid` for a bad volume name, `conflict` if a plain directory has the
 * volume's path. That directory is left unchanged.
 */
export interface VolumeStore {
  readonly root: string;
  volumePath(volume: string): string;
  /** Returns the path of a snapshot, whether or not it exists. Errors: `invalid`. */
  snapshotPath(snapshot: string): string;
  /** Creates an empty volume, unless the volume exists. Returns whether it was created. */
  create(volume: string, options?: BtrfsOptions & { copyOnWrite?: boolean }): Promise<boolean>;
  /** Deletes the live volume, but not its snapshots. Returns whether the volume existed. */
  remove(volume: string, options?: BtrfsOptions): Promise<boolean>;
  exists(volume: string): Promise<boolean>;
  /** Returns the sorted names of all live volumes, including provisional ones. */
  list(): Promise<string[]>;
  /** Returns the sorted names of the live volumes that are placeholders and will be replaced. */
  provisional(): Promise<string[]>;
  /** Returns the leftovers that could not be deleted. Each blocks the replacement of its volume. */
  blockingLeftovers(): Promise<VolumeLeftover[]>;
  /** Maps each live volume that has nested subvolumes to their paths in the volume. */
  subvolumes(): Promise<Map<string, string[]>>;
  /**
   * Creates a read-only snapshot and returns its name. Nested subvolumes become directories. A
   * plain snapshot gets a name that sorts last. With `label`, it is a safety snapshot.
   * `isPeriodic` is for replication and schedules (see sets.ts). Errors: `not-found`.
   */
  snapshot(
    volume: string,
    options?: BtrfsOptions & { label?: string; isPeriodic?: boolean },
  ): Promise<string>;
  /**
   * Creates a snapshot set (see sets.ts), and returns its members by volume. After an error, none of
   * them exists. Errors: `not-found`.
   */
  snapshotSet(volumes: readonly string[], options?: SnapshotSetOptions): Promise<Record<string, string>>;
  /**
   * Like `snapshotSet`, from other subvolumes than the live ones.
   * @param sources the path of the subvolume for each volume
   */
  snapshotSetFrom(
    sources: ReadonlyMap<string, string>,
    options?: SnapshotSetOptions,
  ): Promise<Record<string, string>>;
  /** Copies snapshots of different volumes into a new set. Otherwise the same as `snapshotSet`. */
  promoteSet(snapshots: readonly string[], options?: BtrfsOptions): Promise<Record<string, string>>;
  /**
   * Turns the plain snapshots of a volume that are later than `snapshot` into safety snapshots, so
   * that it is the newest. Returns their new names.
   */
  markLaterAsDiverged(snapshot: string): Promise<string[]>;
  /**
   * Saves a copy of a directory outside the store as a safety snapshot of `volume`. Returns its
   * name, or null if the directory is empty. Errors: `refused` if the copy would use more than half
   * of the free space.
   */
  snapshotDirectory(
    volume: string,
    directory: string,
    options: BtrfsOptions & { label: string; copyOnWrite?: boolean },
  ): Promise<string | null>;
  /** Makes the kernel write out the cached data of all volumes. */
  flush(options?: BtrfsOptions): Promise<void>;
  /**
   * Returns the snapshots of one or all volumes, oldest first. `parts` is meant for transfers. The
   * list of all volumes has current names but cached metadata, so do not delete data based on it.
   */
  snapshots(volume?: string, options?: { parts: boolean }): Promise<VolumeSnapshot[]>;
  /** Returns the latest plain snapshot that is complete and has a valid date. */
  newest(volume: string): Promise<VolumeSnapshot | null>;
  /**
   * Gives all snapshots of a volume the name of another volume. They keep their BTRFS identities, so
   * they remain the parents of incremental transfers. Errors: `conflict` if a new name is taken.
   */
  renameSnapshots(volume: string, to: string): Promise<void>;
  /** Deletes a snapshot. Returns whether it existed. */
  removeSnapshot(snapshot: string, options?: BtrfsOptions): Promise<boolean>;
  /**
   * Replaces the volume, or the volume `to`, with `snapshot`, or with the newest snapshot if that
   * is null. The target must not be mounted. Its old state is first saved as the safety snapshot
   * `kept`, unless it is provisional or `keep` is false. `provisional` marks the new volume as a
   * placeholder. Errors: `not-found` if the snapshot does not exist.
   */
  restore(
    volume: string,
    snapshot: string | null,
    options?: BtrfsOptions & { to?: string; keep?: boolean; provisional?: boolean },
  ): Promise<{ from: string; kept: string | null }>;
  /**
   * Copies a snapshot so that its state is the newest, unless it already is. Returns the name of
   * the newest snapshot. Errors: `not-found`.
   */
  promote(snapshot: string, options?: BtrfsOptions): Promise<string>;
  /** Creates a writable copy of a live volume. Errors: `not-found`, `conflict` if `to` exists. */
  clone(volume: string, to: string, options?: BtrfsOptions): Promise<void>;
}

interface SnapshotSetOptions extends BtrfsOptions {
  isForReplication?: boolean | undefined;
  /** A user has requested the set. */
  isManual?: boolean | undefined;
  /** The set gets a later date than this, in microseconds. */
  after?: number | undefined;
  /** Runs the creation of the snapshots, for example while the volumes' writers are frozen. */
  around?: ((snapshot: () => Promise<void>) => Promise<void>) | undefined;
}

export type VolumeSnapshot = SnapshotName & { subvolume: Subvolume };

/**
 * Opens the store, which only one process may use, and repairs what a crash left behind. Errors:
 * `refused` if `root` is not on BTRFS.
 */
export async function openVolumeStore(root: string): Promise<VolumeStore> {
  await assertBtrfs(root);
  const volumesDir = path.join(root, 'volumes');
  const snapshotsDir = path.join(root, 'snapshots');
  for (const directory of [volumesDir, snapshotsDir]) await mkdir(directory, { recursive: true });
  const snapshotList = createSnapshotList(snapshotsDir);
  const replacer = await openVolumeReplacer(volumesDir, (volume, leftover) =>
    snapshotPathAs(volume, leftover, BEFORE_RESTORE_LABEL),
  );
  await removeStaleProvisionalMarkers(volumesDir);
  const locked = createKeyedLock();

  const volumePath = (volume: string) => {
    assertVolumeName(volume);
    return path.join(volumesDir, volume);
  };
  const snapshotPath = (snapshot: string) => path.join(snapshotsDir, assertSnapshotName(snapshot).name);

  /** Acquires the locks in a fixed order, so that two callers cannot wait for each other. */
  function allLocked<T>(
    volumes: readonly string[],
    work: () => Promise<T>,
    signal?: AbortSignal,
  ): Promise<T> {
    const [first, ...others] = [...new Set(volumes)].sort();
    return first === undefined ? work() : locked(first, () => allLocked(others, work, signal), signal);
  }

  async function existingVolumePath(volume: string): Promise<string> {
    const source = volumePath(volume);
    if (!(await subvolumeExists(source)))
      throw new CoveyError('not-found', `Volume ${volume} is missing from the volume store of this node.`, {
        hint: 'Run `covey status` to find the cause. If the volume previously used the local driver, deploy the app again to copy its data to BTRFS. If it was deleted, restore it with `covey snapshot restore APP`.',
      });
    return source;
  }

  /** @param sources the path to snapshot for each volume */
  async function snapshotPathsAsSet(
    sources: ReadonlyMap<string, string>,
    {
      signal,
      isForReplication = false,
      isManual,
      after = 0,
      around = (snapshot) => snapshot(),
    }: SnapshotSetOptions,
  ): Promise<Record<string, string>> {
    const own = (await Promise.all([...sources.keys()].map(snapshotList.namesOf))).flat();
    // The old master may still have a diverged snapshot as a plain one.
    const preceding = [undefined, DIVERGED_LABEL].flatMap((label) => precedingSnapshotsOf(own, label));
    const members: Record<string, string> = {};
    await around(async () => {
      const stamp = setStampFrom(
        nextSnapshotStamp([...preceding, { at: after }]),
        isForReplication,
        isManual,
      );
      // Concurrent snapshots share a transaction, which is faster than one for each.
      const outcomes = await Promise.allSettled(
        [...sources].map(([volume, source]) => {
          const name = formatSnapshotName(volume, stamp);
          members[volume] = name;
          return snapshotWithNested(source, snapshotPath(name), volumeStagingPath(volumesDir, volume), {
            signal,
          });
        }),
      );
      const failure = outcomes.find((outcome) => outcome.status === 'rejected');
      if (failure) throw failure.reason;
    }).catch(async (thrown: unknown) => {
      for (const target of Object.values(members).map(snapshotPath))
        if (await isSubvolume(target)) await deleteSubvolume(target);
      throw thrown;
    });
    return members;
  }

  async function snapshotPathAs(
    volume: string,
    source: string,
    label: string | undefined,
    signal?: AbortSignal,
    isPeriodic = false,
  ) {
    const preceding = precedingSnapshotsOf(await snapshotList.namesOf(volume), label);
    const stamp = singleStampFrom(nextSnapshotStamp(preceding), preceding, isPeriodic);
    const name = formatSnapshotName(volume, stamp, label);
    await snapshotWithNested(source, path.join(snapshotsDir, name), volumeStagingPath(volumesDir, volume), {
      signal,
    });
    return name;
  }

  async function snapshots(volume?: string, { parts } = { parts: false }): Promise<VolumeSnapshot[]> {
    if (volume !== undefined) assertVolumeName(volume);
    const found = await (volume === undefined ? snapshotList.all() : snapshotList.of(volume));
    return parts ? found : found.filter(({ kind }) => kind !== 'part');
  }

  async function newest(volume: string): Promise<VolumeSnapshot | null> {
    assertVolumeName(volume);
    return snapshotList.newestOf(volume);
  }

  async function resolveSnapshot(volume: string, snapshot: string | null): Promise<string> {
    const name = snapshot ?? (await newest(volume))?.name;
    if (name === undefined) throw new CoveyError('not-found', `Volume ${volume} has no snapshot to restore.`);
    const source = snapshotPath(name);
    if (assertSnapshotName(name).kind === 'part' || !(await isSubvolume(source)))
      throw new CoveyError('not-found', `Snapshot ${name} does not exist in ${snapshotsDir}.`, {
        hint: 'Run `covey snapshot list APP` to list the snapshots on each node.',
      });
    return name;
  }

  return {
    root,
    volumePath,
    snapshotPath,
    snapshots,
    exists: async (volume) => isSubvolume(volumePath(volume)),
    newest,
    blockingLeftovers: replacer.blockingLeftovers,
    subvolumes: () => listNestedSubvolumes(volumesDir),

    async create(volume, { copyOnWrite = true, signal } = {}) {
      const target = volumePath(volume);
      // Docker calls this whenever an app starts, and must not wait for the lock during a long
      // snapshot.
      if (await subvolumeExists(target)) return false;
      return locked(volume, async () => {
        if (await subvolumeExists(target)) return false;
        await replacer.replace(volume, async (staging) => {
          if (await subvolumeExists(target))
            throw new CoveyError(
              'conflict',
              `Cannot create volume ${volume}: it was just recovered from an interrupted operation.`,
              { hint: 'Try again to use the recovered volume.' },
            );
          await createSubvolume(staging, { signal });
          if (!copyOnWrite) await disableCopyOnWrite(staging, signal);
        });
        return true;
      });
    },

    async remove(volume, { signal } = {}) {
      const target = volumePath(volume);
      return locked(volume, async () => {
        if (!(await subvolumeExists(target))) return false;
        await deleteSubvolume(target, { signal });
        await unmarkProvisional(volumesDir, volume);
        await syncPath(volumesDir);
        return true;
      });
    },

    provisional: () => listProvisionalVolumes(volumesDir),

    async list() {
      const names = (await readdir(volumesDir)).filter((name) => !/^\.|@/.test(name)).sort();
      const areVolumes = await Promise.all(names.map((name) => isSubvolume(path.join(volumesDir, name))));
      return names.filter((_, index) => areVolumes[index]);
    },

    async snapshot(volume, { label, signal, isPeriodic } = {}) {
      assertVolumeName(volume);
      if (label !== undefined) assertSnapshotLabel(label);
      return locked(volume, async () =>
        snapshotPathAs(volume, await existingVolumePath(volume), label, signal, isPeriodic),
      );
    },

    snapshotSet: (volumes, options = {}) =>
      allLocked(
        volumes,
        async () => {
          const sources = new Map<string, string>();
          for (const volume of volumes) sources.set(volume, await existingVolumePath(volume));
          return snapshotPathsAsSet(sources, options);
        },
        options.signal,
      ),

    snapshotSetFrom: (sources, options = {}) =>
      allLocked([...sources.keys()], () => snapshotPathsAsSet(sources, options), options.signal),

    async promoteSet(names, options = {}) {
      const parsed = names.map(assertSnapshotName);
      const volumes = parsed.map(({ volume }) => volume);
      return allLocked(volumes, async () => {
        const sources = new Map<string, string>();
        for (const { volume, name } of parsed)
          sources.set(volume, snapshotPath(await resolveSnapshot(volume, name)));
        return snapshotPathsAsSet(sources, options);
      });
    },

    async markLaterAsDiverged(snapshot) {
      const chosen = assertSnapshotName(snapshot);
      return locked(chosen.volume, async () => {
        const later = (await snapshots(chosen.volume)).filter(
          (each) => each.kind === 'plain' && each.subvolume.readonly && bySnapshotDate(each, chosen) > 0,
        );
        const divergedName = (name: string) => `${name}@+${DIVERGED_LABEL}`;
        for (const { name } of later) await rename(snapshotPath(name), snapshotPath(divergedName(name)));
        if (later.length > 0) await syncPath(snapshotsDir);
        return later.map(({ name }) => divergedName(name));
      });
    },

    async snapshotDirectory(volume, directory, { label, copyOnWrite, signal }) {
      assertVolumeName(volume);
      if ((await readdir(directory)).length === 0) return null;
      const staging = volumeStagingPath(volumesDir, volume);
      return locked(volume, async () => {
        try {
          await copyDirectoryToSubvolume(directory, staging, { signal, copyOnWrite });
          return await snapshotPathAs(volume, staging, label, signal);
        } finally {
          // This ignores the caller's signal, because the copy must also be removed after an abort.
          if (await isSubvolume(staging)) await deleteSubvolume(staging);
        }
      });
    },

    flush: (options) => flushFilesystem(volumesDir, options),

    renameSnapshots: (volume, to) =>
      allLocked([volume, to], async () => {
        for (const { name } of await snapshots(volume, { parts: true })) {
          const renamed = `${to}${name.slice(volume.length)}`;
          if (await subvolumeExists(snapshotPath(renamed)))
            throw new CoveyError('conflict', `Cannot rename snapshot ${name}: ${renamed} already exists.`, {
              hint: 'Delete one of the two with `covey snapshot remove`.',
            });
          await rename(snapshotPath(name), snapshotPath(renamed));
        }
        await syncPath(snapshotsDir);
      }),

    async removeSnapshot(snapshot, { signal } = {}) {
      const target = snapshotPath(snapshot);
      return locked(assertSnapshotName(snapshot).volume, async () => {
        if (!(await subvolumeExists(target))) return false;
        await deleteSubvolume(target, { signal });
        return true;
      });
    },

    async restore(
      volume,
      snapshot,
      { to = volume, keep: savesOldState = true, provisional = false, signal } = {},
    ) {
      assertVolumeName(volume);
      const target = volumePath(to);
      return locked(to, async () => {
        const from = await resolveSnapshot(volume, snapshot);
        const needsSafetySnapshot =
          savesOldState && (await subvolumeExists(target)) && !(await isProvisional(volumesDir, to));
        const safetySnapshot = needsSafetySnapshot
          ? await snapshotPathAs(to, target, BEFORE_RESTORE_LABEL, signal)
          : null;
        await replacer.replace(to, async (staging) => {
          await snapshotSubvolume(snapshotPath(from), staging, { readonly: false, signal });
          if (provisional) await markProvisional(volumesDir, to, staging);
        });
        if (!provisional) await unmarkProvisional(volumesDir, to);
        return { from, kept: safetySnapshot };
      });
    },

    async promote(snapshot, { signal } = {}) {
      const { volume } = assertSnapshotName(snapshot);
      return locked(volume, async () => {
        const source = snapshotPath(await resolveSnapshot(volume, snapshot));
        const { uuid } = await showSubvolume(source, { signal });
        const latest = await newest(volume);
        if (latest && [latest.subvolume.uuid, latest.subvolume.parentUuid].includes(uuid)) return latest.name;
        return snapshotPathAs(volume, source, undefined, signal);
      });
    },

    async clone(volume, to, { signal } = {}) {
      const source = volumePath(volume);
      const target = volumePath(to);
      await locked(to, async () => {
        if (await subvolumeExists(target)) throw new CoveyError('conflict', `Volume ${to} already exists.`);
        await replacer.replace(to, (staging) => copyWithNested(source, staging, { signal }));
      });
    },
  };
}

/**
 * Returns the timestamp for a new snapshot's name, in microseconds. It is later than all of
 * `others`, so that the newest snapshot sorts last although old names use local time and clocks can
 * be set back.
 */
export function nextSnapshotStamp(others: Pick<SnapshotName, 'at'>[]): number {
  // The fraction avoids reusing a name that was deleted on this node but not on the replica.
  const fraction = Number((process.hrtime.bigint() / 1000n) % 1000n);
  const latest = others.reduce((max, { at }) => Math.max(max, at ?? 0), 0);
  return Math.max(Date.now() * 1000, latest + 1) + fraction;
}

/**
 * Calls `onChange` with the name of each entry that is created or removed in the directories of volumes
 * and snapshots. An error stops the watch and is passed to `onError`.
 */
export function watchVolumeStore(
  root: string,
  { onChange, onError }: { onChange: (name: string) => void; onError: (error: Error) => void },
): { close(): void } {
  const watchers: FSWatcher[] = [];
  const close = () => {
    for (const watcher of watchers) watcher.close();
  };
  const fail = (error: Error) => {
    close();
    onError(error);
  };
  try {
    for (const directory of ['volumes', 'snapshots'])
      watchers.push(watch(path.join(root, directory), (_, name) => onChange(name ?? '')).on('error', fail));
  } catch (thrown) {
    fail(thrown as Error);
  }
  return { close };
}
