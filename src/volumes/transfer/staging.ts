import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rmdir, stat } from 'node:fs/promises';
import path from 'node:path';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { deleteSubvolume, showSubvolume, snapshotSubvolume } from '../btrfs.ts';
import type { VolumeStore } from '../store.ts';

type StagingStore = Pick<VolumeStore, 'root' | 'snapshotPath'>;

/**
 * A hidden directory that receives one snapshot, so that an incomplete snapshot is never visible.
 * Disposing it removes the directory and its content, and logs a failure.
 */
export interface SnapshotStaging extends AsyncDisposable {
  directory: string;
  /**
   * Publishes the received data as the snapshot `name`, atomically and durably. Errors: `failed` if
   * its content does not have `identity`, `conflict` if the name exists.
   */
  publish(name: string, identity: string): Promise<void>;
}

/** The leading dot excludes the directory from every list of snapshots. */
const PREFIX = '.incoming-';

export const isStagingName = (name: string): boolean => name.startsWith(PREFIX);

export async function openSnapshotStaging(
  store: StagingStore,
  log: { warn(fields: object, message: string): void },
): Promise<SnapshotStaging> {
  const directory = path.join(store.root, 'snapshots', `${PREFIX}${randomUUID()}`);
  await mkdir(directory);
  return {
    directory,
    async publish(name, identity) {
      const entries = await readdir(directory);
      const [entry] = entries;
      if (entry === undefined || entries.length > 1) {
        throw new CoveyError(
          'failed',
          `The stream for snapshot ${name} contained ${entries.length} snapshots instead of one.`,
        );
      }
      const received = path.join(directory, entry);
      const { readonly, receivedUuid } = await showSubvolume(received);
      if (!readonly || receivedUuid !== identity) {
        throw new CoveyError(
          'failed',
          `The data received for snapshot ${name} ${receivedUuid === null ? 'is incomplete' : `has the UUID ${receivedUuid}`}, but the sender announced the UUID ${identity}.`,
        );
      }
      // A read-only subvolume cannot be moved to another directory, but a snapshot of it retains
      // the received UUID. Creating the snapshot also writes all data to disk, which a rename would
      // not.
      await snapshotSubvolume(received, store.snapshotPath(name), { readonly: true });
    },
    [Symbol.asyncDispose]: () =>
      discard(directory).catch((thrown: unknown) =>
        log.warn(
          { leftover: directory, err: asCoveyError(thrown) },
          'Cannot remove the staging directory of a transfer; the next start of the peer will retry',
        ),
      ),
  };
}

/**
 * Removes the staging directories that a crash left behind. No transfer may be running. Returns
 * their paths, each with an error if it could not be removed.
 */
export async function sweepSnapshotStaging(
  store: StagingStore,
): Promise<{ leftover: string; error?: CoveyError }[]> {
  const swept: Awaited<ReturnType<typeof sweepSnapshotStaging>> = [];
  for (const leftover of await listStagingDirectories(store)) {
    try {
      await discard(leftover);
      swept.push({ leftover });
    } catch (thrown) {
      swept.push({ leftover, error: asCoveyError(thrown) });
    }
  }
  return swept;
}

/** Returns the paths of all staging directories: those of running transfers, and leftovers. */
export async function listStagingDirectories(store: Pick<StagingStore, 'root'>): Promise<string[]> {
  const snapshots = path.join(store.root, 'snapshots');
  const names = (await readdir(snapshots)).filter(isStagingName);
  return names.map((name) => path.join(snapshots, name));
}

/**
 * Whether `btrfs receive` can find parent snapshots in the store. It resolves their file system
 * paths from the root of the mount, so that must be the root of a subvolume. A bind mount of a
 * plain directory is not.
 */
export async function canReceiveIncrements(store: Pick<StagingStore, 'root'>): Promise<boolean> {
  let mount = '';
  for (const line of (await readFile('/proc/self/mountinfo', 'utf8')).split('\n')) {
    const point = line
      .split(' ')[4]
      ?.replace(/\\([0-7]{3})/g, (_, octal: string) => String.fromCharCode(Number.parseInt(octal, 8)));
    if (point === undefined || point.length < mount.length) continue;
    if (store.root === point || store.root.startsWith(point === '/' ? '/' : `${point}/`)) mount = point;
  }
  // The inode number of the root of every subvolume.
  return (await stat(mount)).ino === 256;
}

async function discard(directory: string): Promise<void> {
  for (const entry of await readdir(directory)) await deleteSubvolume(path.join(directory, entry));
  await rmdir(directory);
}
