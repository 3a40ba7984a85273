import { type FSWatcher, watch } from 'node:fs';
import { mkdir, readdir } from 'node:fs/promises';
import path from 'node:path';
import { CoveyError } from '../lib/errors.ts';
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
  subvolumesIn,
} from './btrfs.ts';
import { keyedLock } from './keyed-lock.ts';
import {
  dropStaleMarks,
  isProvisional,
  markProvisional,
  openPlaces,
  present,
  provisionalIn,
  stagingOf,
  unmark,
} from './places.ts';
import {
  assertLabel,
  assertSnapshotName,
  assertVolumeName,
  BEFORE_RESTORE,
  bySnapshotDate,
  formatSnapshotName,
  newestOf,
  parseSnapshotName,
  precedingOf,
  type SnapshotName,
} from './snapshot-name.ts';
import type { Trouble } from './tell.ts';
import { endCopyOnWrite } from './transfer/copy-on-write.ts';
import { copyFolder, copyWhole, innerSubvolumes, keepWhole } from './whole.ts';

/**
 * The volumes and snapshots of a node, in Buttervolume's layout. Calls on one volume run in turn.
 * Errors: `invalid` for a volume's name, `conflict` for a plain folder in its place, which stays.
 */
export interface Store {
  readonly root: string;
  volumePath(volume: string): string;
  /** Where the snapshot lies or would lie. Errors: `invalid`. */
  snapshotPath(snapshot: string): string;
  /** Makes an empty volume; one that is there stays as it is. True if it was made. */
  create(volume: string, options?: BtrfsOptions & { copyOnWrite?: boolean }): Promise<boolean>;
  /** Deletes the live volume, if there is one; its snapshots stay. True if it was there. */
  remove(volume: string, options?: BtrfsOptions): Promise<boolean>;
  exists(volume: string): Promise<boolean>;
  /** The names of all live volumes, sorted; those that are provisional too. */
  list(): Promise<string[]>;
  /** Sorted names of the live volumes that are nobody's data: another one will replace them. */
  provisional(): Promise<string[]>;
  /** What could not be removed from beside a volume, which nothing can replace until then. */
  troubles(): Promise<Trouble[]>;
  /** The live volumes with subvolumes inside of them, and the paths of these in the volume. */
  subvolumes(): Promise<Map<string, string[]>>;
  /**
   * Keeps the present state, read-only, and gives its name; inner subvolumes become folders. A
   * plain snapshot is the newest by name too; one with a label is put aside. Errors: `not-found`.
   */
  snapshot(volume: string, options?: BtrfsOptions & { label?: string }): Promise<string>;
  /**
   * Puts a copy of a folder from elsewhere aside, as a snapshot of that volume, and gives its name;
   * null where it is empty. Errors: `refused` where it would take more than half of the room.
   */
  keepFolder(
    volume: string,
    folder: string,
    options: BtrfsOptions & { label: string; copyOnWrite?: boolean },
  ): Promise<string | null>;
  /** Has the kernel write out what it holds of all volumes: the next snapshot waits less. */
  flush(options?: BtrfsOptions): Promise<void>;
  /** The snapshots of one volume or all, oldest first. Only senders ask for `parts`. */
  snapshots(volume?: string, options?: { parts: boolean }): Promise<Snapshot[]>;
  /** The latest plain snapshot that is whole and has a readable date. */
  newest(volume: string): Promise<Snapshot | null>;
  /** Deletes one snapshot, if it is there. True if it was. */
  removeSnapshot(snapshot: string, options?: BtrfsOptions): Promise<boolean>;
  /**
   * Puts `snapshot` (null: the newest) in the place of the volume, or of the volume `to`, which
   * nothing may have mounted. First it puts the old state aside, as `kept`, unless it is
   * provisional or `keep` is false. `provisional`: the new one is nobody's data. Errors:
   * `not-found` without such a snapshot.
   */
  restore(
    volume: string,
    snapshot: string | null,
    options?: BtrfsOptions & { to?: string; keep?: boolean; provisional?: boolean },
  ): Promise<{ from: string; kept: string | null }>;
  /** Makes a state the newest by a copy, unless it is. Gives that name. Errors: `not-found`. */
  promote(snapshot: string, options?: BtrfsOptions): Promise<string>;
  /** A writable copy of a live volume. Errors: `not-found`, `conflict` if `to` is there. */
  clone(volume: string, to: string, options?: BtrfsOptions): Promise<void>;
}

export type Snapshot = SnapshotName & { subvolume: Subvolume };

/** Opens the store for one process, and mends what a crash left. Errors: `refused` off BTRFS. */
export async function openStore(root: string): Promise<Store> {
  await assertBtrfs(root);
  const volumesDir = path.join(root, 'volumes');
  const snapshotsDir = path.join(root, 'snapshots');
  for (const folder of [volumesDir, snapshotsDir]) await mkdir(folder, { recursive: true });
  const places = await openPlaces(volumesDir, (volume, left) => keepAs(volume, left, BEFORE_RESTORE));
  await dropStaleMarks(volumesDir);
  const locked = keyedLock();

  const volumePath = (volume: string) => {
    assertVolumeName(volume);
    return path.join(volumesDir, volume);
  };
  const snapshotPath = (snapshot: string) => path.join(snapshotsDir, assertSnapshotName(snapshot).name);

  async function keep(volume: string, label: string | undefined, signal?: AbortSignal): Promise<string> {
    const source = volumePath(volume);
    if (!(await present(source)))
      throw new CoveyError('not-found', `Volume ${volume} is missing from the volume store of this node.`, {
        hint: 'Run `covey status` to find the cause. If the volume previously used the local driver, deploy the app again to copy its data to BTRFS. If it was deleted, restore it with `covey restore`.',
      });
    return keepAs(volume, source, label, signal);
  }

  async function keepAs(volume: string, source: string, label: string | undefined, signal?: AbortSignal) {
    const before = precedingOf(await snapshots(volume), label);
    const name = formatSnapshotName(volume, nextStamp(before), label);
    await keepWhole(source, path.join(snapshotsDir, name), stagingOf(volumesDir, volume), { signal });
    return name;
  }

  async function snapshots(volume?: string, { parts } = { parts: false }): Promise<Snapshot[]> {
    if (volume !== undefined) assertVolumeName(volume);
    const found: Snapshot[] = [];
    for (const subvolume of await subvolumesIn(snapshotsDir)) {
      const name = parseSnapshotName(path.basename(subvolume.path));
      if (!name || (name.kind === 'part' && !parts)) continue;
      if (volume === undefined || name.volume === volume) found.push({ ...name, subvolume });
    }
    return found.sort(bySnapshotDate);
  }

  // Buttervolume received straight into this folder: a writable one was cut off half-way.
  const newest = async (volume: string) =>
    newestOf((await snapshots(volume)).filter(({ subvolume }) => subvolume.readonly));

  async function pick(volume: string, snapshot: string | null): Promise<string> {
    const name = snapshot ?? (await newest(volume))?.name;
    if (name === undefined) throw new CoveyError('not-found', `Volume ${volume} has no snapshot to restore.`);
    const source = snapshotPath(name);
    if (assertSnapshotName(name).kind === 'part' || !(await isSubvolume(source)))
      throw new CoveyError('not-found', `Snapshot ${name} does not exist in ${snapshotsDir}.`, {
        hint: 'Run `covey snapshots APP` to list the snapshots on each node.',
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
    troubles: places.troubles,
    subvolumes: () => innerSubvolumes(volumesDir),

    async create(volume, { copyOnWrite = true, signal } = {}) {
      const target = volumePath(volume);
      // Docker asks at each start of an app, and does not wait for a long snapshot.
      if (await present(target)) return false;
      return locked(volume, async () => {
        if (await present(target)) return false;
        await places.appear(volume, async (staging) => {
          if (await present(target))
            throw new CoveyError(
              'conflict',
              `Cannot create volume ${volume}: it was just recovered from an interrupted operation.`,
              { hint: 'Try again to use the recovered volume.' },
            );
          await createSubvolume(staging, { signal });
          if (!copyOnWrite) await endCopyOnWrite(staging, signal);
        });
        return true;
      });
    },

    async remove(volume, { signal } = {}) {
      const target = volumePath(volume);
      return locked(volume, async () => {
        if (!(await present(target))) return false;
        await deleteSubvolume(target, { signal });
        await unmark(volumesDir, volume);
        return true;
      });
    },

    provisional: () => provisionalIn(volumesDir),

    // By the file system alone: the node's loop asks at each change of a record.
    async list() {
      const names = (await readdir(volumesDir)).filter((name) => !/^\.|@/.test(name)).sort();
      const areVolumes = await Promise.all(names.map((name) => isSubvolume(path.join(volumesDir, name))));
      return names.filter((_, index) => areVolumes[index]);
    },

    async snapshot(volume, { label, signal } = {}) {
      assertVolumeName(volume);
      if (label !== undefined) assertLabel(label);
      return locked(volume, () => keep(volume, label, signal));
    },

    async keepFolder(volume, folder, { label, copyOnWrite, signal }) {
      assertVolumeName(volume);
      if ((await readdir(folder)).length === 0) return null;
      const staging = stagingOf(volumesDir, volume);
      return locked(volume, async () => {
        try {
          await copyFolder(folder, staging, { signal, copyOnWrite });
          return await keepAs(volume, staging, label, signal);
        } finally {
          // Not under the caller's signal: an abort is just when it has to go.
          if (await isSubvolume(staging)) await deleteSubvolume(staging);
        }
      });
    },

    flush: (options) => flushFilesystem(volumesDir, options),

    async removeSnapshot(snapshot, { signal } = {}) {
      const target = snapshotPath(snapshot);
      return locked(assertSnapshotName(snapshot).volume, async () => {
        if (!(await present(target))) return false;
        await deleteSubvolume(target, { signal });
        return true;
      });
    },

    async restore(volume, snapshot, { to = volume, keep: keeps = true, provisional = false, signal } = {}) {
      assertVolumeName(volume);
      const target = volumePath(to);
      return locked(to, async () => {
        const from = await pick(volume, snapshot);
        const isData = keeps && (await present(target)) && !(await isProvisional(volumesDir, to));
        const kept = isData ? await keep(to, BEFORE_RESTORE, signal) : null;
        await places.appear(to, async (staging) => {
          await snapshotSubvolume(snapshotPath(from), staging, { readonly: false, signal });
          if (provisional) await markProvisional(volumesDir, to, staging);
        });
        if (!provisional) await unmark(volumesDir, to);
        return { from, kept };
      });
    },

    async promote(snapshot, { signal } = {}) {
      const { volume } = assertSnapshotName(snapshot);
      return locked(volume, async () => {
        const source = snapshotPath(await pick(volume, snapshot));
        const { uuid } = await showSubvolume(source, { signal });
        const latest = await newest(volume);
        if (latest && [latest.subvolume.uuid, latest.subvolume.parentUuid].includes(uuid)) return latest.name;
        return keepAs(volume, source, undefined, signal);
      });
    },

    async clone(volume, to, { signal } = {}) {
      const source = volumePath(volume);
      const target = volumePath(to);
      await locked(to, async () => {
        if (await present(target)) throw new CoveyError('conflict', `Volume ${to} already exists.`);
        await places.appear(to, (staging) => copyWhole(source, staging, { signal }));
      });
    },
  };
}

/**
 * Microseconds for a snapshot's name, later than all of `others`, so that the newest by name is the
 * newest. Old names are in local time, and clocks get set back.
 */
export function nextStamp(others: Pick<SnapshotName, 'at'>[]): number {
  // The fraction keeps a name from coming back that was deleted here but not on a replica.
  const fraction = Number((process.hrtime.bigint() / 1000n) % 1000n);
  const latest = others.reduce((max, { at }) => Math.max(max, at ?? 0), 0);
  return Math.max(Date.now() * 1000, latest + 1) + fraction;
}

/** Tells when a volume or snapshot comes or goes. Errors: `onError`, which ends it. */
export function watchStore(
  root: string,
  { onChange, onError }: { onChange: () => void; onError: (error: Error) => void },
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
    for (const folder of ['volumes', 'snapshots'])
      watchers.push(watch(path.join(root, folder), onChange).on('error', fail));
  } catch (thrown) {
    fail(thrown as Error);
  }
  return { close };
}
