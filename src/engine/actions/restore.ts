import { z } from 'zod';
import { newestCompleteSet } from '../../volumes/sets.ts';
import { snapshotsOfVolumes } from '../../volumes/snapshot-list.ts';
import { assertSnapshotName, REMOVED_LABEL } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { isVolumeUnchangedSince } from '../../volumes/unchanged.ts';
import type { MountGuard } from '../guards/mounts.ts';
import { snapshotsFromStep } from '../results.ts';
import { removeContainers } from './containers.ts';
import { mergeVolume, snapshotMergeSchema } from './data-parts.ts';
import { defineNodeStep, fillSnapshots } from './kind.ts';
import type { SnapshotSetDeps } from './snapshots.ts';
import { stopContainers } from './stop-containers.ts';
import { assertVolumesUnused, removeAddedVolumes, revertVolumes, type VolumeDeps } from './volume-undo.ts';

export interface IncomingVolumeDeps extends VolumeDeps, SnapshotSetDeps {
  /** Allows mounting volumes here before the record names this node as their master. */
  mounts: Pick<MountGuard, 'allow' | 'revoke'>;
}

/** Volume -> snapshot. */
const snapshots = z.record(z.string(), z.string());

/**
 * Replaces unmounted volumes with snapshots. The undo of the step `from` restores the state that it
 * saved. Any other state is saved in a safety snapshot before it is replaced.
 *
 * Undo: stops the project and removes the volumes that did not exist before.
 */
export const restoreStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('restore'),
    /** Empty if the volumes belong to no app. */
    project: z.string(),
    /** Volume -> snapshot, which may belong to another volume. */
    snapshots,
    /** Volume -> the snapshot of its current state. Filled in from the step `from`, if set. */
    kept: snapshots,
    from: z.string(),
    /** The volumes that already exist on the node. */
    present: z.array(z.string()),
    /**
     * To restore another app's data: volume -> that app's volume, which the step `from` snapshots.
     */
    of: z.object({ from: z.string(), volumes: z.record(z.string(), z.string()) }).optional(),
    /** Snapshots that replace only a part of a volume, after the others. */
    merges: z.array(snapshotMergeSchema).optional(),
  }),
  fill: (action, { results }) => {
    const { from, of } = action;
    const filled = from ? { ...action, kept: snapshotsFromStep(results, from) } : action;
    if (of === undefined) return filled;
    const sourceSnapshots = snapshotsFromStep(results, of.from);
    // An empty name is rejected when the step runs.
    const pairs = Object.entries(of.volumes).map(([volume, other]) => [volume, sourceSnapshots[other] ?? '']);
    return { ...filled, snapshots: Object.fromEntries(pairs) };
  },
  run: async (deps: VolumeDeps, { snapshots, kept, merges = [] }, { signal, report }) => {
    const { store } = deps;
    await assertVolumesUnused(
      deps,
      [...Object.keys(snapshots), ...merges.map(({ to }) => to.volume)],
      signal,
    );
    for (const [volume, snapshot] of Object.entries(snapshots)) {
      const before = kept[volume];
      const isSaved =
        before !== undefined &&
        (await store.exists(volume)) &&
        (await isVolumeUnchangedSince(store, volume, before, { signal }));
      const sourceVolume = assertSnapshotName(snapshot).volume;
      const restored = await store.restore(sourceVolume, snapshot, { to: volume, keep: !isSaved, signal });
      const saved = restored.kept ? `; the previous data is in safety snapshot ${restored.kept}` : '';
      report(`restored volume ${volume} from ${snapshot}${saved}`);
    }
    for (const merge of merges) {
      const { snapshot, to } = merge;
      await mergeVolume(
        merge,
        { from: store.snapshotPath(snapshot), to: store.volumePath(to.volume) },
        signal,
      );
      report(`restored ${to.part} in volume ${to.volume} from ${snapshot}`);
    }
  },
  undo: async (deps, { project, snapshots, present, of }, _result, { signal, report }) => {
    // The previous step reverts the other volumes. These came from snapshots, which still exist.
    const targets = Object.keys({ ...snapshots, ...of?.volumes });
    const added = targets.filter((volume) => !present.includes(volume));
    if (added.length > 0 && project) await stopContainers(deps.engine, project, { signal, report });
    // The containers stay, and Docker cannot remove a volume that they reference.
    return removeAddedVolumes(deps, added, [], signal);
  },
});

/** The result of an `adopt` step. */
const adoptResult = z.object({
  /** Volume -> the snapshot of the data that was replaced. */
  kept: snapshots,
});

/**
 * Makes received snapshots the live volumes of this node. Undo: removes the containers of
 * `project`, then removes the volumes, or restores their previous data (`present`).
 */
export const adoptStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('adopt'),
    volumes: z.array(z.string()),
    /** Volume -> snapshot. Filled in from the step `from`, if that is set. */
    snapshots,
    from: z.string(),
    /** The volumes that already exist on the node. */
    present: z.array(z.string()),
    /** The snapshots are replicas, so a set that has arrived since the plan was made replaces them. */
    areReplicas: z.boolean().optional(),
    /** Set if the project's containers are created beforehand, and so reference the volumes. */
    project: z.string().optional(),
  }),
  fill: fillSnapshots,
  run: async (deps: IncomingVolumeDeps, action, { signal, report, mandate }) => {
    const { store, mounts, sets } = deps;
    const { volumes, areReplicas } = action;
    const snapshots =
      areReplicas && sets?.isUsedBy(mandate.app)
        ? await withNewestSet(store, action.snapshots)
        : action.snapshots;
    await assertVolumesUnused(deps, Object.keys(snapshots), signal);
    const kept: Record<string, string> = {};
    const provisional = await store.provisional();
    for (const [volume, snapshot] of Object.entries(snapshots)) {
      report(volume);
      // This data is unexpected, so save it in a safety snapshot, where the user will notice it.
      if ((await store.exists(volume)) && !provisional.includes(volume))
        kept[volume] = await store.snapshot(volume, { label: REMOVED_LABEL, signal });
      await store.restore(volume, snapshot, { keep: false, signal });
      // A failover leaves out the members of a set that has arrived only in part.
      const unused = sets?.isUsedBy(mandate.app) ? await store.markLaterAsDiverged(snapshot) : [];
      for (const name of unused) report(`newer data of volume ${volume} is in safety snapshot ${name}`);
    }
    mounts.allow(volumes);
    return { kept };
  },
  undo: async (deps, { volumes, present, project }, result, { signal }) => {
    deps.mounts.revoke(volumes);
    if (project !== undefined) await removeContainers(deps.engine, project, signal);
    const kept = adoptResult.safeParse(result).data?.kept ?? {};
    const remarks = await revertVolumes(deps, Object.entries(kept), { signal });
    const added = volumes.filter((volume) => !present.includes(volume) && !(volume in kept));
    const dockerVolumes = await deps.engine.volumes({ signal });
    return [...remarks, ...(await removeAddedVolumes(deps, added, dockerVolumes, signal))];
  },
});

/** Replaces the members of the planned set by those of a later one, if that is complete. */
async function withNewestSet(
  store: VolumeStore,
  planned: Record<string, string>,
): Promise<Record<string, string>> {
  const names = Object.values(planned).map(assertSnapshotName);
  const plannedAt = Math.max(...names.map(({ at }) => at ?? 0));
  const volumes = names.filter(({ at }) => at === plannedAt).map(({ volume }) => volume);
  const complete = (await snapshotsOfVolumes(store, volumes)).filter(({ subvolume }) => subvolume.readonly);
  const later = newestCompleteSet(complete, volumes).filter(({ at }) => (at ?? 0) > plannedAt);
  if (later.length < volumes.length) return planned;
  return { ...planned, ...Object.fromEntries(later.map(({ volume, name }) => [volume, name])) };
}

/** Creates a writable copy of a volume. */
export const cloneStep = defineNodeStep({
  schema: z.object({ kind: z.literal('clone'), volume: z.string(), to: z.string() }),
  run: async ({ store }: { store: VolumeStore }, { volume, to }, { signal }) =>
    store.clone(volume, to, { signal }),
  undo: null, // The copy is atomic, and an existing volume may belong to someone else.
});
