import { z } from 'zod';
import { snapshotSubvolume } from '../../volumes/btrfs.ts';
import { subvolumeExists } from '../../volumes/replace.ts';
import { FROM_BACKUP_LABEL, REMOVED_LABEL, type SnapshotName } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { defineNodeStep } from './kind.ts';

/**
 * Copies a plain snapshot to a safety snapshot with the same date, which no retention pattern
 * removes. The plain one stays, because a restore selects plain snapshots by their time.
 * Returns the name of the copy, or undefined if the snapshot does not exist.
 */
export async function copyToSafetySnapshot(
  store: Pick<VolumeStore, 'snapshotPath'>,
  snapshot: string,
  label: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  const name = `${snapshot}@+${label}`;
  const [source, target] = [store.snapshotPath(snapshot), store.snapshotPath(name)];
  if (await subvolumeExists(target)) return name;
  if (!(await subvolumeExists(source))) return undefined;
  await snapshotSubvolume(source, target, { readonly: true, signal });
  return name;
}

/** Saves a plain snapshot as the last state of a removed volume. */
export async function saveLastState(
  store: Pick<VolumeStore, 'snapshotPath'>,
  snapshot: string,
  signal: AbortSignal,
): Promise<void> {
  await copyToSafetySnapshot(store, snapshot, REMOVED_LABEL, signal);
}

/** Saves the last snapshots of earlier volumes whose names the app now uses. */
export const saveLastStateStep = defineNodeStep({
  schema: z.object({ kind: z.literal('save-last-state'), snapshots: z.array(z.string()) }),
  skipsUndo: true,
  run: async ({ store }: { store: VolumeStore }, { snapshots }, { signal }) => {
    for (const snapshot of snapshots) await saveLastState(store, snapshot, signal);
  },
  undo: null, // The step runs after the commit.
});

interface DestroyedPreview {
  project: string;
  volumes: readonly string[];
  /** Volumes that other apps use. */
  retained: readonly string[];
  /** When the preview was created, in Unix milliseconds, or 0 if that is unknown. */
  since: number;
}

/** Deletes a preview's snapshots. The safety snapshots of an earlier app with its name stay. */
export async function discardPreviewSnapshots(
  store: Pick<VolumeStore, 'snapshots' | 'removeSnapshot'>,
  { project, volumes, retained, since }: DestroyedPreview,
  signal: AbortSignal,
): Promise<void> {
  const isOfPreview = ({ volume, kind, mark, at }: SnapshotName) => {
    const isSinceCreation = (at ?? 0) >= since * 1000;
    // An earlier release of the preview may have had other volumes.
    if (!volumes.includes(volume)) return since > 0 && isSinceCreation && volume.startsWith(`${project}_`);
    // Copied data keeps the date of its snapshot or backup.
    return isSinceCreation || kind !== 'aside' || mark === FROM_BACKUP_LABEL;
  };
  for (const snapshot of await store.snapshots(undefined, { parts: true }))
    if (isOfPreview(snapshot) && !retained.includes(snapshot.volume))
      await store.removeSnapshot(snapshot.name, { signal });
}
