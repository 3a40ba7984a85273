import { readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { readIfExists, syncPath, writeIfChanged } from '../lib/files.ts';
import { singleLine } from '../lib/output-block.ts';
import {
  assertSubvolume,
  deleteSubvolume,
  exchangeSubvolumes,
  hasNestedSubvolumes,
  lstatOrNull,
  showSubvolume,
} from './btrfs.ts';
import { REMOVE_LEFTOVER_HINT, type VolumeLeftover } from './leftover.ts';

/**
 * The prefixes of the hidden names of a volume that is being created, and of one being replaced.
 */
const STAGING_PREFIX = '.new@';
const REPLACED_PREFIX = '.old@';

/** Creates and replaces volumes in their directory. Calls for the same volume must not overlap. */
export interface VolumeReplacer {
  /**
   * Creates or replaces a volume with the subvolume that `make` creates. The subvolume is renamed
   * into place, so a partial volume is never visible, and the rename is flushed to disk. Leftovers
   * are deleted. If that fails, the call still succeeds and `blockingLeftovers` reports them.
   */
  replace(volume: string, make: (staging: string) => Promise<void>): Promise<void>;
  /** Returns the leftovers that could not be deleted and still exist. */
  blockingLeftovers(): Promise<VolumeLeftover[]>;
}

/** Returns the path for a temporary subvolume of the volume. It is deleted after a crash. */
export const volumeStagingPath = (volumesDir: string, volume: string) =>
  path.join(volumesDir, `${STAGING_PREFIX}${volume}`);

/**
 * Finishes or reverts the replacements that a crash interrupted.
 * @param saveLeftover saves the state of a volume that is at the path `leftover` as a snapshot
 */
export async function openVolumeReplacer(
  volumesDir: string,
  saveLeftover: (volume: string, leftover: string) => Promise<unknown>,
): Promise<VolumeReplacer> {
  const failed = new Map<string, VolumeLeftover>();
  const target = (volume: string) => path.join(volumesDir, volume);
  const staging = (volume: string) => volumeStagingPath(volumesDir, volume);
  const replaced = (volume: string) => path.join(volumesDir, `${REPLACED_PREFIX}${volume}`);

  /**
   * Deletes the old and the staged volume. Versions up to 0.4.0 moved the old volume away first, so
   * it is moved back if nothing replaced it.
   */
  async function recover(volume: string, isSaved = false): Promise<void> {
    await tryCleanup(volume, replaced(volume), async () => {
      if (!(await subvolumeExists(replaced(volume)))) return;
      if (!(await subvolumeExists(target(volume)))) return rename(replaced(volume), target(volume));
      // A snapshot has its state, but without the nested subvolumes if an older version replaced
      // it.
      if (!isSaved && (await hasNestedSubvolumes(replaced(volume))))
        await saveLeftover(volume, replaced(volume));
      await deleteSubvolume(replaced(volume));
    });
    await tryCleanup(volume, staging(volume), async () => {
      if (await subvolumeExists(staging(volume))) await deleteSubvolume(staging(volume));
    });
  }

  /**
   * The path of an existing volume must not be missing even for a moment. Docker would report "no
   * such volume" and forget its labels, or create a plain directory there for a bind mount.
   */
  async function moveIntoPlace(volume: string): Promise<void> {
    if (!(await subvolumeExists(target(volume)))) return rename(staging(volume), target(volume));
    // Snapshots need the staging path, so the old volume must not block it if its deletion fails.
    await rename(staging(volume), replaced(volume));
    await exchangeSubvolumes(replaced(volume), target(volume));
  }

  async function tryCleanup(volume: string, leftover: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
      failed.delete(leftover);
    } catch (thrown) {
      failed.set(leftover, { volume, path: leftover, error: singleLine(asCoveyError(thrown).message) });
    }
  }

  for (const name of await readdir(volumesDir)) {
    const prefix = [STAGING_PREFIX, REPLACED_PREFIX].find((one) => name.startsWith(one));
    if (prefix !== undefined) await recover(name.slice(prefix.length));
  }

  return {
    async replace(volume, make) {
      await recover(volume);
      for (const leftover of [replaced(volume), staging(volume)]) {
        const blocker = failed.get(leftover);
        if (blocker) {
          throw new CoveyError(
            'conflict',
            `${leftover} is in the way of volume ${volume}: ${blocker.error}`,
            {
              hint: REMOVE_LEFTOVER_HINT,
            },
          );
        }
      }
      try {
        await make(staging(volume));
        await moveIntoPlace(volume);
        await syncPath(volumesDir);
      } finally {
        // This ignores the caller's signal, because the leftovers must also be removed after an
        // abort.
        await recover(volume, true);
      }
    },

    async blockingLeftovers() {
      const found: VolumeLeftover[] = [];
      for (const blocker of failed.values()) if (await lstatOrNull(blocker.path)) found.push(blocker);
      return found;
    },
  };
}

/** Whether a subvolume exists at `target`. Errors: `conflict` if something else exists there. */
export async function subvolumeExists(target: string): Promise<boolean> {
  try {
    await assertSubvolume(target);
    return true;
  } catch (error) {
    if (error instanceof CoveyError && error.code === 'not-found') return false;
    throw error;
  }
}

/**
 * The prefix of the marker file of a provisional volume, which has no data worth saving and will be
 * replaced. The marker contains the subvolume's UUID, so a marker left by a crash does not apply to
 * the volume's successor.
 */
const MARKER_PREFIX = '.provisional@';

const markerPath = (volumesDir: string, volume: string) => path.join(volumesDir, `${MARKER_PREFIX}${volume}`);

/** Marks the subvolume at the path `subvolume`, which is about to become the volume. */
export async function markProvisional(volumesDir: string, volume: string, subvolume: string): Promise<void> {
  const { uuid } = await showSubvolume(subvolume);
  await writeIfChanged(markerPath(volumesDir, volume), uuid, { sync: true });
}

export async function listProvisionalVolumes(volumesDir: string): Promise<string[]> {
  const names = await listMarked(volumesDir);
  const found = await Promise.all(names.map((volume) => isProvisional(volumesDir, volume)));
  return names.filter((_, index) => found[index]).sort();
}

/** Removes the markers that a crash left for subvolumes that no longer exist. */
export async function removeStaleProvisionalMarkers(volumesDir: string): Promise<void> {
  const valid = await listProvisionalVolumes(volumesDir);
  for (const volume of await listMarked(volumesDir))
    if (!valid.includes(volume)) await unmarkProvisional(volumesDir, volume);
}

const listMarked = async (volumesDir: string) =>
  (await readdir(volumesDir))
    .filter((name) => name.startsWith(MARKER_PREFIX))
    .map((name) => name.slice(MARKER_PREFIX.length));

export async function isProvisional(volumesDir: string, volume: string): Promise<boolean> {
  const mark = await readIfExists(markerPath(volumesDir, volume));
  if (mark === undefined) return false;
  try {
    return (await showSubvolume(path.join(volumesDir, volume))).uuid === mark;
  } catch (thrown) {
    // The volume was removed, or is being replaced right now.
    if (thrown instanceof CoveyError && ['not-found', 'conflict'].includes(thrown.code)) return false;
    throw thrown;
  }
}

export async function unmarkProvisional(volumesDir: string, volume: string): Promise<void> {
  await rm(markerPath(volumesDir, volume), { force: true });
}
