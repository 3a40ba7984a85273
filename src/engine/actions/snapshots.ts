import { z } from 'zod';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { isSnapshotOfCurrentVolume, isVolumeAtSnapshot } from '../../volumes/unchanged.ts';
import { snapshotResult } from '../results.ts';
import { stopContainers } from './containers.ts';
import { defineNodeStep } from './kind.ts';
import { revertVolumes, type VolumeDeps } from './volume-undo.ts';

/**
 * Takes a snapshot of each existing volume, or a safety snapshot if `label` is set. The app is
 * stopped, so nothing writes to the volumes meanwhile. Result: `snapshotResult`.
 *
 * Undo: reverts the volumes to the snapshots, after saving the data written since. With `label`, it
 * reverts only volumes that have been replaced. It first stops the project's containers, because a
 * restarted peer may have started them, and waits for any other containers that write.
 */
export const snapshotStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('snapshot'),
    volumes: z.array(z.string()),
    label: z.string().optional(),
    project: z.string().optional(),
  }),
  names: ({ label }) => Boolean(label),
  run: async ({ store }: VolumeDeps, { volumes, label }, { signal, report }) => {
    const snapshots: Record<string, string> = {};
    for (const volume of volumes) {
      if (!(await store.exists(volume))) continue;
      report(-1, volume);
      snapshots[volume] = await store.snapshot(volume, { signal, ...(label ? { label } : {}) });
    }
    return { snapshots };
  },
  undo: async (deps, { project, label }, result, { signal, report, mandate }) => {
    const { engine, store } = deps;
    // If there is no result, the step did not finish, so no later step has started.
    if (result === undefined) return [];
    const { snapshots } = snapshotResult.parse(result);
    // A container that has a volume mounted would keep writing to the replaced data.
    if (project) await stopContainers(engine, project, { signal, report });
    const changed: [string, string][] = [];
    for (const [volume, name] of Object.entries(snapshots)) {
      // A volume with a safety snapshot that was not replaced still has the newest data.
      if (
        label &&
        (await store.exists(volume)) &&
        (await isSnapshotOfCurrentVolume(store, volume, name, { signal }))
      )
        continue;
      if (!(await isVolumeAtSnapshot(store, volume, name, { signal }))) changed.push([volume, name]);
    }
    return revertVolumes(deps, changed, { signal, app: mandate.app });
  },
});

/** Takes a snapshot of each volume at a user's request. Result: `snapshotResult`. */
export const keepStep = defineNodeStep({
  schema: z.object({ kind: z.literal('keep'), volumes: z.array(z.string()) }),
  names: () => true,
  run: async ({ store }: { store: VolumeStore }, { volumes }, { signal, report }) => {
    const snapshots: Record<string, string> = {};
    for (const volume of volumes) {
      const name = await store.snapshot(volume, { signal });
      report(-1, name);
      snapshots[volume] = name;
    }
    return { snapshots };
  },
  undo: null,
});

/**
 * Makes restored snapshots the newest of their volumes by name, because replication and failover
 * use the snapshot with the newest name. Result: `snapshotResult`.
 */
export const promoteStep = defineNodeStep({
  schema: z.object({ kind: z.literal('promote'), snapshots: z.array(z.string()) }),
  run: async ({ store }: { store: VolumeStore }, action, { signal, report }) => {
    const snapshots: Record<string, string> = {};
    for (const snapshot of action.snapshots) {
      const name = await store.promote(snapshot, { signal });
      report(-1, name);
      snapshots[assertSnapshotName(snapshot).volume] = name;
    }
    return { snapshots };
  },
  undo: null,
});
