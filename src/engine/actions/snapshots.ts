import { z } from 'zod';
import type { Container } from '../../docker/engine.ts';
import { CoveyError } from '../../lib/errors.ts';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { isSnapshotOfCurrentVolume, isVolumeAtSnapshot } from '../../volumes/unchanged.ts';
import { snapshotResult } from '../results.ts';
import type { ReportStepProgress } from './action.ts';
import { isCurrentDataKept, keepCurrentData } from './current-data.ts';
import { defineNodeStep } from './kind.ts';
import { copyToSafetySnapshot } from './last-state.ts';
import {
  countersField,
  keptDataSchema,
  keptServicesSchema,
  prepareKeptData,
  revertAroundKeptStores,
} from './partial/kept-data.ts';
import { stopContainers } from './stop-containers.ts';
import { revertVolumes, type VolumeDeps } from './volume-undo.ts';

/** Snapshots all volumes of an app at the same instant. See volumes/sets.ts. */
export interface SnapshotSetSteps {
  /** Returns whether the app's volumes are snapshotted as sets, according to its record. */
  isUsedBy(app: string): boolean;
  /**
   * Creates a set and returns its members by volume. If the containers that write to the volumes
   * cannot be frozen, it creates the set anyway and reports why. Errors: `not-found`.
   */
  create(
    app: string,
    volumes: readonly string[],
    options: {
      signal: AbortSignal;
      report?: ReportStepProgress;
      isForReplication?: boolean;
      isManual?: boolean | undefined;
    },
  ): Promise<Record<string, string>>;
}

export interface SnapshotSetDeps {
  /** If absent, no app uses sets. */
  sets?: SnapshotSetSteps;
}

/**
 * Takes a snapshot of each existing volume, or a safety snapshot if `label` is set. The app is
 * stopped except for the `kept` services, which are frozen for that instant. Result: `snapshotResult`.
 *
 * Undo: reverts the volumes to the snapshots, after saving the data written since. With `label`, it
 * reverts only volumes that have been replaced. It first stops the project's containers, because a
 * restarted peer may have started them, and waits for any other containers that write. With
 * `keepsConfirmedWrites`, it reverts nothing if a service has run since. See confirmed-writes.ts.
 */
export const snapshotStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('snapshot'),
    volumes: z.array(z.string()),
    label: z.string().optional(),
    project: z.string().optional(),
    kept: keptServicesSchema.optional(),
    /** The plan has a `hold` step, which does nothing if the proxies are failing. */
    needsHold: z.boolean().optional(),
    keepsConfirmedWrites: z.boolean().optional(),
  }),
  names: ({ label }) => Boolean(label),
  fill: (action, { heldFor }) =>
    action.kept && action.needsHold && heldFor === undefined
      ? { ...action, kept: { ...action.kept, isHeld: false } }
      : action,
  fillUndo: (action, results) => {
    const counters = [...results.values()]
      .map((each) => countersField.safeParse(each).data?.counters)
      .find(Boolean);
    return action.kept ? { ...action, kept: { ...action.kept, counters } } : action;
  },
  run: async (
    deps: VolumeDeps & SnapshotSetDeps,
    { volumes, label, project = '', kept },
    { signal, report, mandate },
  ) => {
    const { store, sets } = deps;
    const limits = kept && { keptData: await prepareKeptData(deps.engine, { project, ...kept }, signal) };
    if (!label && sets?.isUsedBy(mandate.app)) {
      const live = await store.list();
      const existing = volumes.filter((volume) => live.includes(volume));
      return { snapshots: await sets.create(mandate.app, existing, { signal, report }), ...limits };
    }
    const snapshots: Record<string, string> = {};
    for (const volume of volumes) {
      if (!(await store.exists(volume))) continue;
      report(volume);
      snapshots[volume] = await store.snapshot(volume, { signal, ...(label ? { label } : {}) });
    }
    return { snapshots, ...limits };
  },
  undo: async (deps, { project, label, kept, keepsConfirmedWrites }, result, options) => {
    const { engine, store } = deps;
    const { signal, report, mandate } = options;
    // If there is no result, the step did not finish, so no later step has started.
    if (result === undefined) return [];
    const { snapshots } = snapshotResult.parse(result);
    if (project && keepsConfirmedWrites) {
      const containers = await engine.containers({ project, signal });
      const isRestarted = ({ service, state }: Container) =>
        ['running', 'paused', 'restarting'].includes(state) && !kept?.services.includes(service);
      if (containers.some(isRestarted)) await keepCurrentData(store, snapshots, signal);
      if (await isCurrentDataKept(store, snapshots)) return [];
    }
    if (project && kept) {
      const { keptData } = z.object({ keptData: keptDataSchema }).parse(result);
      if (keptData.reachable.length > 0) return [];
      return revertAroundKeptStores(deps, { project, snapshots, ...kept, ...keptData }, options);
    }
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
  schema: z.object({
    kind: z.literal('keep'),
    volumes: z.array(z.string()),
    skipsMissing: z.boolean().optional(),
    /** A set is then retained until a user deletes it. */
    isManual: z.boolean().optional(),
    /** The result has copies with this label. The snapshots themselves expire as usual. */
    label: z.string().optional(),
  }),
  names: () => true,
  run: async (
    { store, sets }: { store: VolumeStore } & SnapshotSetDeps,
    action,
    { signal, report, mandate },
  ) => {
    const live = action.skipsMissing ? await store.list() : action.volumes;
    const volumes = action.volumes.filter((volume) => live.includes(volume));
    const snapshots: Record<string, string> = {};
    if (sets?.isUsedBy(mandate.app))
      Object.assign(
        snapshots,
        await sets.create(mandate.app, volumes, { signal, report, isManual: action.isManual }),
      );
    else for (const volume of volumes) snapshots[volume] = await store.snapshot(volume, { signal });
    return reportSet(
      action.label ? await labeledCopiesOf(store, snapshots, action.label, signal) : snapshots,
      report,
    );
  },
  undo: null,
});

/** Copies all snapshots or none, because a restore by their name would otherwise replace only some volumes. */
async function labeledCopiesOf(
  store: VolumeStore,
  snapshots: Readonly<Record<string, string>>,
  label: string,
  signal: AbortSignal,
): Promise<Record<string, string>> {
  const copies: Record<string, string> = {};
  try {
    for (const [volume, name] of Object.entries(snapshots)) {
      const copy = await copyToSafetySnapshot(store, name, label, signal);
      if (copy === undefined)
        throw new CoveyError('not-found', `Snapshot ${name} was deleted before it got its name.`);
      copies[volume] = copy;
    }
    return copies;
  } catch (thrown) {
    for (const copy of Object.values(copies)) await store.removeSnapshot(copy);
    throw thrown;
  }
}

/**
 * Makes restored snapshots the newest of their volumes by name, because replication and failover
 * use the snapshot with the newest name. Result: `snapshotResult`.
 */
export const promoteStep = defineNodeStep({
  schema: z.object({ kind: z.literal('promote'), snapshots: z.array(z.string()) }),
  run: async (
    { store, sets }: { store: VolumeStore } & SnapshotSetDeps,
    action,
    { signal, report, mandate },
  ) => {
    if (sets?.isUsedBy(mandate.app))
      return reportSet(await store.promoteSet(action.snapshots, { signal }), report);
    const snapshots: Record<string, string> = {};
    for (const snapshot of action.snapshots) {
      const name = await store.promote(snapshot, { signal });
      report(name);
      snapshots[assertSnapshotName(snapshot).volume] = name;
    }
    return { snapshots };
  },
  undo: null,
});

function reportSet(snapshots: Record<string, string>, report: ReportStepProgress) {
  for (const name of Object.values(snapshots)) report(name);
  return { snapshots };
}
