import { z } from 'zod';
import { assertSnapshotName, REMOVED } from '../../volumes/snapshot-name.ts';
import type { Store } from '../../volumes/store.ts';
import { isUnchangedSince } from '../../volumes/unchanged.ts';
import type { MountGuard } from '../guards/mounts.ts';
import { snapshotsOf } from '../results.ts';
import { removeContainers, stopContainers } from './containers.ts';
import { assertUnused, putBack, removeAdded, type VolumeDeps } from './given-up.ts';
import { onNode, withSnapshots } from './kind.ts';

export interface IncomingVolumeDeps extends VolumeDeps {
  /** Allows mounting volumes here before the record names this node as their master. */
  mounts: Pick<MountGuard, 'allow' | 'revoke'>;
}

/** Volume -> snapshot. */
const snapshots = z.record(z.string(), z.string());

/**
 * Puts snapshots in the place of volumes that nothing has mounted. The undo of the step `from` puts
 * back what that has kept; another state is put aside before it goes. Undo: removes those that were
 * not there, the project being stopped.
 */
export const restore = onNode({
  schema: z.object({
    kind: z.literal('restore'),
    /** Empty: the volumes are no app's. */
    project: z.string(),
    /** Volume -> snapshot, which may be one of another volume. */
    snapshots,
    /** Volume -> what keeps its present state; filled in from the step `from`, if any. */
    kept: snapshots,
    from: z.string(),
    /** Those of the volumes that are on the node already. */
    present: z.array(z.string()),
    /** For another app's data: volume -> that app's volume, whose snapshot `from` gives. */
    of: z.object({ from: z.string(), volumes: z.record(z.string(), z.string()) }).optional(),
  }),
  fill: (action, { results }) => {
    const { from, of } = action;
    const filled = from ? { ...action, kept: snapshotsOf(results, from) } : action;
    if (of === undefined) return filled;
    const taken = snapshotsOf(results, of.from);
    // An empty name is refused where it is put in place.
    const pairs = Object.entries(of.volumes).map(([volume, other]) => [volume, taken[other] ?? '']);
    return { ...filled, snapshots: Object.fromEntries(pairs) };
  },
  run: async (deps: VolumeDeps, { snapshots, kept }, { signal, report }) => {
    const { store } = deps;
    await assertUnused(deps, Object.keys(snapshots), signal);
    for (const [volume, snapshot] of Object.entries(snapshots)) {
      const before = kept[volume];
      const isKept =
        before !== undefined &&
        (await store.exists(volume)) &&
        (await isUnchangedSince(store, volume, before, { signal }));
      const of = assertSnapshotName(snapshot).volume;
      const done = await store.restore(of, snapshot, { to: volume, keep: !isKept, signal });
      const saved = done.kept ? `; the previous data is in safety snapshot ${done.kept}` : '';
      report(-1, `restored volume ${volume} from ${snapshot}${saved}`);
    }
  },
  undo: async (deps, { project, snapshots, present, of }, _result, { signal, report }) => {
    // Only those that the step before has not kept; they came from a snapshot, which stays.
    const meant = Object.keys({ ...snapshots, ...of?.volumes });
    const added = meant.filter((volume) => !present.includes(volume));
    if (added.length > 0 && project) await stopContainers(deps.engine, project, { signal, report });
    // The containers stay, and Docker forgets no volume of theirs.
    return removeAdded(deps, added, [], signal);
  },
});

/** What an `adopt` resolves with. */
const adopted = z.object({
  /** Volume -> snapshot of what was replaced. */
  kept: snapshots,
});

/**
 * Makes sent snapshots the live volumes of this node. Undo: removes the containers of `project`,
 * then the volumes, or puts back what was there (`present`).
 */
export const adopt = onNode({
  schema: z.object({
    kind: z.literal('adopt'),
    volumes: z.array(z.string()),
    /** Volume -> snapshot; filled in from the step `from`, if one is named. */
    snapshots,
    from: z.string(),
    /** Those of the volumes that are on the node already. */
    present: z.array(z.string()),
    /** Where its containers are created before, and hold on to the volumes. */
    project: z.string().optional(),
  }),
  fill: withSnapshots,
  run: async (deps: IncomingVolumeDeps, { volumes, snapshots }, { signal, report }) => {
    const { store, mounts } = deps;
    await assertUnused(deps, Object.keys(snapshots), signal);
    const kept: Record<string, string> = {};
    const provisional = await store.provisional();
    for (const [volume, snapshot] of Object.entries(snapshots)) {
      report(-1, volume);
      // Nobody expects data under this name here, so nobody would look for it either.
      if ((await store.exists(volume)) && !provisional.includes(volume))
        kept[volume] = await store.snapshot(volume, { label: REMOVED, signal });
      await store.restore(volume, snapshot, { keep: false, signal });
    }
    mounts.allow(volumes);
    return { kept };
  },
  undo: async (deps, { volumes, present, project }, result, { signal }) => {
    deps.mounts.revoke(volumes);
    if (project !== undefined) await removeContainers(deps.engine, project, signal);
    const kept = adopted.safeParse(result).data?.kept ?? {};
    const remarks = await putBack(deps, Object.entries(kept), { signal });
    const added = volumes.filter((volume) => !present.includes(volume) && !(volume in kept));
    const known = await deps.engine.volumes({ signal });
    return [...remarks, ...(await removeAdded(deps, added, known, signal))];
  },
});

/** A writable copy of a volume. */
export const clone = onNode({
  schema: z.object({ kind: z.literal('clone'), volume: z.string(), to: z.string() }),
  run: async ({ store }: { store: Store }, { volume, to }, { signal }) => store.clone(volume, to, { signal }),
  undo: null, // it is made whole or not at all, and what is there may be somebody else's
});
