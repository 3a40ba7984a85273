import { z } from 'zod';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import type { Store } from '../../volumes/store.ts';
import { isMadeOf, isStillAt } from '../../volumes/unchanged.ts';
import { snapshotResult } from '../results.ts';
import { stopContainers } from './containers.ts';
import { putBack, type VolumeDeps } from './given-up.ts';
import { onNode } from './kind.ts';

/**
 * Keeps a snapshot of each volume that is there, put aside where there is a label. Nothing writes
 * to them meanwhile: the app is stopped. Undo: puts them back to it, those put aside only where
 * another one has taken the volume's place, and keeps what they have got since. The containers of
 * the project are stopped before, as a peer that came back may have started them; for others that
 * write it waits. Result: `snapshotResult`.
 */
export const snapshot = onNode({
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
    // Without a result the snapshots were not all made, so nothing after them has begun.
    if (result === undefined) return [];
    const { snapshots } = snapshotResult.parse(result);
    // What has a volume mounted would go on writing to the one that is replaced.
    if (project) await stopContainers(engine, project, { signal, report });
    const changed: [string, string][] = [];
    for (const [volume, name] of Object.entries(snapshots)) {
      // What was put aside and not replaced is still there, and what it holds is the newest.
      if (label && (await store.exists(volume)) && (await isMadeOf(store, volume, name, { signal })))
        continue;
      if (!(await isStillAt(store, volume, name, { signal }))) changed.push([volume, name]);
    }
    return putBack(deps, changed, { signal, app: mandate.app });
  },
});

/** Keeps a snapshot of each volume, for people. Result: `snapshotResult`. */
export const keep = onNode({
  schema: z.object({ kind: z.literal('keep'), volumes: z.array(z.string()) }),
  names: () => true,
  run: async ({ store }: { store: Store }, { volumes }, { signal, report }) => {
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
 * Gives restored snapshots the newest names of their volumes: what is sent, and taken over from, is
 * the newest by name. Result: `snapshotResult`.
 */
export const promote = onNode({
  schema: z.object({ kind: z.literal('promote'), snapshots: z.array(z.string()) }),
  run: async ({ store }: { store: Store }, action, { signal, report }) => {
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
