// The decision of an undo to leave the data as it is. The volume store records it, so a retry finds it too.

import { subvolumeExists } from '../../volumes/replace.ts';
import { BEFORE_DEPLOY_LABEL } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { copyToSafetySnapshot } from './last-state.ts';

/** Decides that the undo does not restore the snapshots. Their `+before-deploy` copies record the decision. */
export async function keepCurrentData(
  store: VolumeStore,
  snapshots: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<void> {
  for (const name of Object.values(snapshots))
    await copyToSafetySnapshot(store, name, BEFORE_DEPLOY_LABEL, signal);
}

/** Whether `keepCurrentData` was called with these snapshots. */
export async function isCurrentDataKept(
  store: VolumeStore,
  snapshots: Readonly<Record<string, string>>,
): Promise<boolean> {
  const copies = Object.values(snapshots).map((name) =>
    store.snapshotPath(`${name}@+${BEFORE_DEPLOY_LABEL}`),
  );
  return (await Promise.all(copies.map((path) => subvolumeExists(path)))).includes(true);
}
