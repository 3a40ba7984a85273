// The undo of a move. If a service has run on the new master, the old master gets that data before the app
// starts there again. Each copy has the name of the last snapshot that the move has sent, with a label.

import { z } from 'zod';
import { snapshotSubvolume } from '../../volumes/btrfs.ts';
import { subvolumeExists } from '../../volumes/replace.ts';
import { assertSnapshotName, DISCARDED_LABEL, RETURNED_LABEL } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { isVolumeAsCreated, isVolumeUnchangedSince } from '../../volumes/unchanged.ts';
import { keepCurrentData } from './current-data.ts';
import { defineNodeStep, releaseLocationFields } from './kind.ts';
import { updateStoredCode } from './release-files.ts';
import { findVolumeWriters, type VolumeDeps } from './volume-undo.ts';

/** Volume -> the last snapshot that the move has sent. */
type SentSnapshots = Readonly<Record<string, string>>;

/** Returns volume -> the copy of the new master's data. Status reports each copy for as long as it exists. */
export const movedWritesOf = (sent: SentSnapshots): Record<string, string> =>
  Object.fromEntries(Object.entries(sent).map(([volume, name]) => [volume, `${name}@+${DISCARDED_LABEL}`]));

/** Returns the name of the snapshot which records that the old master's volume has got that copy. */
export const returnedMarkerOf = (sent: string): string => `${sent}@+${RETURNED_LABEL}`;

const hasSnapshot = (store: VolumeStore, name: string) => subvolumeExists(store.snapshotPath(name));

/** Runs on the new master, once its containers have stopped. Saves all volumes if any of them has changed. */
export async function saveMovedWrites(store: VolumeStore, sent: SentSnapshots, signal: AbortSignal) {
  const unchanged: boolean[] = [];
  for (const volume of Object.keys(sent)) unchanged.push(await isVolumeAsCreated(store, volume, { signal }));
  if (!unchanged.includes(false)) return;
  for (const [volume, name] of Object.entries(movedWritesOf(sent))) {
    // `store.snapshot` includes nested subvolumes, but chooses its own date. The copy has the expected name.
    const current = await store.snapshot(volume, { label: DISCARDED_LABEL, signal });
    await store.removeSnapshot(name, { signal });
    await snapshotSubvolume(store.snapshotPath(current), store.snapshotPath(name), {
      readonly: true,
      signal,
    });
    await store.removeSnapshot(current, { signal });
  }
}

export const takeBackResult = z.object({ isTakenBack: z.boolean() });

/**
 * Runs on the old master, and replaces its volumes with the copies that have arrived, if all have. The
 * coordinator runs it as a part of an undo, so no plan has it. Result: `takeBackResult`.
 */
export const takeBackStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('take-back'),
    ...releaseLocationFields,
    sent: z.record(z.string(), z.string()),
  }),
  run: async (deps: VolumeDeps, { folder, project, sent }, { signal, report }) => {
    const { store } = deps;
    const copies = movedWritesOf(sent);
    const pending: { volume: string; last: string; copy: string }[] = [];
    for (const [volume, last] of Object.entries(sent))
      if (!(await hasSnapshot(store, returnedMarkerOf(last))))
        pending.push({ volume, last, copy: copies[volume] ?? '' });
    const arrived = await Promise.all(pending.map(({ copy }) => hasSnapshot(store, copy)));
    const isResumed = pending.length < Object.keys(sent).length;
    const isTakenBack =
      isResumed || (!arrived.includes(false) && !(await mayHaveNewerWrites(deps, { project, sent }, signal)));
    if (isTakenBack) {
      await keepCurrentData(store, sent, signal);
      for (const { volume, last, copy } of pending) {
        report(`restoring volume ${volume} from ${copy}`);
        const keep = !(await isVolumeUnchangedSince(store, volume, last, { signal }));
        await store.restore(volume, copy, { keep, signal });
        const marker = store.snapshotPath(returnedMarkerOf(last));
        await snapshotSubvolume(store.volumePath(volume), marker, { readonly: true, signal });
      }
      // The new master has put the files of the failed release into the volumes with code.
      for (const { message } of await updateStoredCode(store, folder, { signal })) report(message);
    }
    // The new master has the copies too.
    for (const copy of Object.values(copies)) await store.removeSnapshot(copy, { signal });
    return { isTakenBack };
  },
  undo: null,
});

/** Whether an earlier attempt of the undo has started the app here, or another container writes to its data. */
async function mayHaveNewerWrites(
  deps: VolumeDeps,
  { project, sent }: { project: string; sent: SentSnapshots },
  signal: AbortSignal,
): Promise<boolean> {
  const sentAtMs = Math.min(...Object.values(sent).map((name) => assertSnapshotName(name).at ?? 0)) / 1_000;
  const containers = await deps.engine.containers({ project, signal });
  if (containers.some(({ startedAt }) => startedAt.getTime() > sentAtMs)) return true;
  const writers = await findVolumeWriters(deps, Object.keys(sent), signal);
  return writers.values().some((each) => each.length > 0);
}
