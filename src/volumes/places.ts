import { readdir, rename, rm } from 'node:fs/promises';
import path from 'node:path';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { readIfThere, writeIfChanged } from '../lib/files.ts';
import { singleLine } from '../lib/output-block.ts';
import { assertSubvolume, deleteSubvolume, holdsSubvolumes, lstatOrNull, showSubvolume } from './btrfs.ts';
import { HOW_TO_MEND, type Trouble } from './tell.ts';

/** Hidden names beside volumes: half-made, or on its way out; the volume's name follows. */
const HALF_MADE = '.new@';
const REPLACED = '.old@';

/** How volumes come into their folder. Not for two calls on one volume at a time. */
export interface Places {
  /**
   * Replaces a volume by what `make` makes, by a rename: it is seen whole or not at all. Leftovers
   * are deleted; one that can't be is a trouble, and no error.
   */
  appear(volume: string, make: (staging: string) => Promise<void>): Promise<void>;
  /** Those that are still there. */
  troubles(): Promise<Trouble[]>;
}

/** Where something of the volume may lie for a time: after a crash it is deleted. */
export const stagingOf = (volumesDir: string, volume: string) =>
  path.join(volumesDir, `${HALF_MADE}${volume}`);

/** Ends what a crash left half done. @param keep keeps the state of a volume at `leftover` */
export async function openPlaces(
  volumesDir: string,
  keep: (volume: string, leftover: string) => Promise<unknown>,
): Promise<Places> {
  const failed = new Map<string, Trouble>();
  const target = (volume: string) => path.join(volumesDir, volume);
  const staging = (volume: string) => stagingOf(volumesDir, volume);
  const replaced = (volume: string) => path.join(volumesDir, `${REPLACED}${volume}`);

  /** Brings back what was not replaced in the end, and removes the half-made volume. */
  async function recover(volume: string, isKept = false): Promise<void> {
    await tryTo(volume, replaced(volume), async () => {
      if (!(await present(replaced(volume)))) return;
      if (!(await present(target(volume)))) return rename(replaced(volume), target(volume));
      // Snapshots have its state, but not its inner subvolumes where an older version replaced it.
      if (!isKept && (await holdsSubvolumes(replaced(volume)))) await keep(volume, replaced(volume));
      await deleteSubvolume(replaced(volume));
    });
    await tryTo(volume, staging(volume), async () => {
      if (await present(staging(volume))) await deleteSubvolume(staging(volume));
    });
  }

  async function tryTo(volume: string, leftover: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
      failed.delete(leftover);
    } catch (thrown) {
      failed.set(leftover, { volume, path: leftover, error: singleLine(asCoveyError(thrown).message) });
    }
  }

  for (const name of await readdir(volumesDir)) {
    const prefix = [HALF_MADE, REPLACED].find((one) => name.startsWith(one));
    if (prefix !== undefined) await recover(name.slice(prefix.length));
  }

  return {
    async appear(volume, make) {
      await recover(volume);
      for (const leftover of [replaced(volume), staging(volume)]) {
        const trouble = failed.get(leftover);
        if (trouble) {
          throw new CoveyError(
            'conflict',
            `${leftover} is in the way of volume ${volume}: ${trouble.error}`,
            {
              hint: HOW_TO_MEND,
            },
          );
        }
      }
      try {
        await make(staging(volume));
        if (await present(target(volume))) await rename(target(volume), replaced(volume));
        await rename(staging(volume), target(volume));
      } finally {
        // Not under the caller's signal: an abort is just when the leftovers have to go.
        await recover(volume, true);
      }
    },

    async troubles() {
      const found: Trouble[] = [];
      for (const trouble of failed.values()) if (await lstatOrNull(trouble.path)) found.push(trouble);
      return found;
    },
  };
}

/** Whether a subvolume is there. Errors: `conflict` if something else is. */
export async function present(target: string): Promise<boolean> {
  try {
    await assertSubvolume(target);
    return true;
  } catch (error) {
    if (error instanceof CoveyError && error.code === 'not-found') return false;
    throw error;
  }
}

/**
 * A provisional volume is nobody's data: another one will take its place. A hidden file beside it
 * names its subvolume's id, so a mark that a crash left means nothing for its successor.
 */
const MARK = '.provisional@';

const markOf = (volumesDir: string, volume: string) => path.join(volumesDir, `${MARK}${volume}`);

/** Marks what lies at `subvolume`, and is about to become the volume. */
export async function markProvisional(volumesDir: string, volume: string, subvolume: string): Promise<void> {
  const { uuid } = await showSubvolume(subvolume);
  await writeIfChanged(markOf(volumesDir, volume), uuid, { sync: true });
}

export async function provisionalIn(volumesDir: string): Promise<string[]> {
  const names = await marked(volumesDir);
  const found = await Promise.all(names.map((volume) => isProvisional(volumesDir, volume)));
  return names.filter((_, index) => found[index]).sort();
}

/** Takes away the marks that a crash has left of what is no longer there. */
export async function dropStaleMarks(volumesDir: string): Promise<void> {
  const valid = await provisionalIn(volumesDir);
  for (const volume of await marked(volumesDir))
    if (!valid.includes(volume)) await unmark(volumesDir, volume);
}

const marked = async (volumesDir: string) =>
  (await readdir(volumesDir)).filter((name) => name.startsWith(MARK)).map((name) => name.slice(MARK.length));

export async function isProvisional(volumesDir: string, volume: string): Promise<boolean> {
  const mark = await readIfThere(markOf(volumesDir, volume));
  if (mark === undefined) return false;
  try {
    return (await showSubvolume(path.join(volumesDir, volume))).uuid === mark;
  } catch (thrown) {
    // It is gone, or just being replaced.
    if (thrown instanceof CoveyError && ['not-found', 'conflict'].includes(thrown.code)) return false;
    throw thrown;
  }
}

export async function unmark(volumesDir: string, volume: string): Promise<void> {
  await rm(markOf(volumesDir, volume), { force: true });
}
