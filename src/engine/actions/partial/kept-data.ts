// The `snapshot` step of a partial deploy. Its undo restores the data only if nothing but the failed
// release could have written it. Otherwise previous-release.ts decides.

import { z } from 'zod';
import type { Container, Engine } from '../../../docker/engine.ts';
import { isVolumeAtSnapshot } from '../../../volumes/unchanged.ts';
import type { ActionOptions } from '../action.ts';
import { stopInDependencyOrder } from '../stop-containers.ts';
import { revertVolumes, type VolumeDeps } from '../volume-undo.ts';
import { buffersInMemory, isStore, persistConfirmedWrites, readTransactionCounters } from './stores.ts';

const names = z.array(z.string());

/** The result of `readTransactionCounters`, which the `stop` step passes to the undo of the snapshot. */
export const countersField = z.object({ counters: z.record(z.string(), z.string()).optional() });

export const keptServicesSchema = countersField.extend({
  /** The services that run during a snapshot. */
  services: names,
  /** The proxies pass no new request to the app. */
  isHeld: z.boolean(),
  /** The services and containers that the plan names as possible writers. */
  direct: names.optional(),
});
type KeptServices = z.output<typeof keptServicesSchema> & { project: string };

export const keptDataSchema = z.object({
  /** The services whose data in memory the snapshots lack. An undo does not stop them. */
  buffering: names,
  /** The volumes of those services. An undo does not restore them. */
  spared: names,
  /** The services and containers that may write for others than the new release. */
  reachable: names,
});
export type KeptData = z.output<typeof keptDataSchema>;

export const servicesOf = (containers: readonly Container[]): string[] => [
  ...new Set(containers.map(({ service }) => service)),
];

export function writableVolumesOf(containers: readonly Container[]): string[] {
  const mounts = containers.flatMap((container) => container.mounts);
  return [...new Set(mounts.flatMap(({ name, writable }) => (writable && name) || []))];
}

/** Prepares the kept services for a snapshot, and returns the limits of its undo. */
export async function prepareKeptData(
  engine: Engine,
  { project, isHeld, direct = [] }: KeptServices,
  signal: AbortSignal,
): Promise<KeptData> {
  const all = await engine.containers({ project, signal });
  const active = all.filter(({ state }) => ['running', 'paused', 'restarting'].includes(state));
  const writers = active
    .filter((each) => !isHeld || each.oneOff || !isStore(each))
    .map(({ oneOff, name, service }) => (oneOff ? name : service));
  const buffering: Container[] = [];
  for (const container of active)
    if (!(await persistConfirmedWrites(engine, container, signal))) buffering.push(container);
  return {
    buffering: servicesOf(buffering),
    spared: writableVolumesOf(buffering),
    reachable: [...new Set([...direct, ...writers])],
  };
}

/** Reverts the volumes that have changed, and stops the kept stores that use them. Returns remarks. */
export async function revertAroundKeptStores(
  deps: VolumeDeps,
  undo: KeptServices & KeptData & { snapshots: Record<string, string> },
  { signal, mandate }: ActionOptions,
): Promise<string[]> {
  const { engine, store } = deps;
  const { project, services, snapshots, counters = {}, spared } = undo;
  const containers = await engine.containers({ project, signal });
  const kept = containers.filter(({ service, oneOff }) => services.includes(service) && !oneOff);
  // A restarted peer may have started the replaced services.
  const others = containers.filter((each) => !kept.includes(each));
  await stopInDependencyOrder(engine, others, { signal });
  const current = await readTransactionCounters(engine, kept, signal);
  const unwritten = kept.filter(({ id }) => id in counters && counters[id] === current[id]);
  // The log or a tablespace may be in a further volume, which must not be restored alone.
  const unchanged = writableVolumesOf(unwritten);
  const findChanged = async () => {
    const changed: [string, string][] = [];
    for (const [volume, name] of Object.entries(snapshots))
      if (!unchanged.includes(volume) && !(await isVolumeAtSnapshot(store, volume, name, { signal })))
        changed.push([volume, name]);
    return changed;
  };
  const changed = (await findChanged()).map(([volume]) => volume);
  const restored = changed.filter((volume) => !spared.includes(volume));
  const left = changed.filter((volume) => spared.includes(volume));
  // A store that has saved its memory for the snapshot may have newer writes there.
  const isAffected = (container: Container) =>
    container.mounts.some(({ name = '' }) => restored.includes(name)) ||
    (restored.length > 0 && buffersInMemory(container) && !undo.buffering.includes(container.service));
  const stopped = kept.filter(isAffected);
  await stopInDependencyOrder(engine, stopped, { signal });
  const running = writableVolumesOf(kept.filter((each) => !stopped.includes(each)));
  // A store may have written to further volumes while it stopped.
  const reverts = (await findChanged()).filter(([volume]) => ![...spared, ...running].includes(volume));
  if (reverts.length + left.length === 0) return ['found no change of the data in the volumes'];
  const reverted = reverts.map(([volume]) => volume);
  return [
    ...(await revertVolumes(deps, reverts, { signal, app: mandate.app })),
    ...crashRecoveryRemarks(stopped, reverted),
    ...sparedRemarks(left, undo.buffering),
  ];
}

/** Names the databases among the kept containers whose volumes are restored. */
export function crashRecoveryRemarks(kept: readonly Container[], restored: readonly string[]): string[] {
  const databases = servicesOf(kept.filter(({ databaseVolume = '' }) => restored.includes(databaseVolume)));
  if (databases.length === 0) return [];
  return [
    `restarted ${databases.join(', ')} from a snapshot of the running database. As after a power cut, its UNLOGGED or MEMORY tables are empty`,
  ];
}

export function sparedRemarks(volumes: readonly string[], buffering: readonly string[]): string[] {
  if (volumes.length === 0) return [];
  return [
    `did not restore ${volumes.join(', ')}, because the snapshot lacks the data that ${buffering.join(', ')} had in memory`,
  ];
}
