// A service of a failed release may have confirmed writes to another system, even while requests were held:
// a worker stores a message and deletes it at its source. The undo of the `start` step finds out whether one
// has run, and records that in the volume store before it removes the containers.

import { z } from 'zod';
import { readPinnedModel } from '../../docker/compose/release-files.ts';
import { taskServicesOf } from '../../docker/compose/start-conditions.ts';
import type { Container } from '../../docker/engine.ts';
import { DISCARDED_LABEL } from '../../volumes/snapshot-name.ts';
import { isVolumeAsCreated, snapshotIfOnlyCopy } from '../../volumes/unchanged.ts';
import { type StepResults, snapshotResult } from '../results.ts';
import { keepCurrentData } from './current-data.ts';
import { saveMovedWrites } from './moved-writes.ts';
import { servicesOf } from './partial/kept-data.ts';
import { isConfinedToApp, isStore } from './partial/stores.ts';
import { UNDO_GRACE_SECONDS } from './stop-containers.ts';
import type { VolumeDeps } from './volume-undo.ts';

export const confirmedWritesSchema = z.object({
  /** The services that clients or other apps can reach directly. */
  published: z.array(z.string()),
  /** The volumes that the undo reverts or removes in any case. */
  discarded: z.array(z.string()),
  /** The step whose snapshots the undo restores only if nothing can have been confirmed. */
  snapshotStep: z.string().optional(),
  /** `snapshotStep` has sent the snapshots from the old master of a move. See moved-writes.ts. */
  isMove: z.boolean().optional(),
  /** The result of `snapshotStep`. The coordinator fills this in for the undo. */
  snapshots: z.record(z.string(), z.string()).optional(),
});
export type ConfirmedWrites = z.output<typeof confirmedWritesSchema>;

export const withSnapshotsOfStep = (writes: ConfirmedWrites, results: StepResults): ConfirmedWrites => ({
  ...writes,
  ...snapshotResult.safeParse(results.get(writes.snapshotStep ?? '')).data,
});

/** Keeps the rest of an undo from discarding confirmed writes unnoticed. Returns remarks for the user. */
export async function protectConfirmedWrites(
  { engine, store }: VolumeDeps,
  release: ConfirmedWrites & { folder: string; project: string },
  signal: AbortSignal,
): Promise<string[]> {
  const { folder, project, discarded, isMove, snapshots = {} } = release;
  const all = await engine.containers({ project, signal });
  const started = all.filter(
    ({ workingDir, state, oneOff }) => workingDir === folder && !oneOff && state !== 'created',
  );
  const writers = await findConfirmingServices(started, release);
  if (writers.length === 0) return [];
  if (!isMove) await keepCurrentData(store, snapshots, signal);
  const options = { graceSeconds: UNDO_GRACE_SECONDS, signal };
  await Promise.all(started.map(({ id }) => engine.stopContainer(id, options)));
  if (isMove) await saveMovedWrites(store, snapshots, signal);
  const saved: string[] = [];
  for (const volume of discarded) {
    if (!(await store.exists(volume)) || (await isVolumeAsCreated(store, volume, { signal }))) continue;
    const name = await snapshotIfOnlyCopy(store, volume, DISCARDED_LABEL, { signal });
    if (name !== null) saved.push(name);
  }
  if (saved.length === 0) return [];
  return [
    `had started ${writers.join(', ')}, and saved the data as ${saved.join(', ')}. The app lacks these writes. See docs/guides/recover-files.md`,
  ];
}

/** Returns the services among `started`, except the awaited tasks and the private databases and caches. */
async function findConfirmingServices(
  started: readonly Container[],
  { folder, published }: { folder: string; published: readonly string[] },
): Promise<string[]> {
  const model = await readPinnedModel(folder);
  const tasks = taskServicesOf(model);
  const isPrivateStore = (container: Container) =>
    model !== undefined &&
    isStore(container) &&
    !published.includes(container.service) &&
    isConfinedToApp({ model, dir: folder }, container.service);
  return servicesOf(started.filter((each) => !tasks.includes(each.service) && !isPrivateStore(each)));
}
