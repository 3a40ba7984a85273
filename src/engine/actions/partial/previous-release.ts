// The `stop` step of a deploy of an app with settings. Its undo starts the previous release. If the undo
// of the snapshot has left the data as it is, that release gets the snapshot only if it does not work on
// the current data.

import { z } from 'zod';
import { CLUSTER_NETWORK } from '../../../access/people.ts';
import { restoreCommandOf } from '../../../app/suggested-commands.ts';
import { readPinnedModel } from '../../../docker/compose/release-files.ts';
import { startConditionsOf } from '../../../docker/compose/start-conditions.ts';
import type { Container } from '../../../docker/engine.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { BEFORE_DEPLOY_LABEL, DISCARDED_LABEL } from '../../../volumes/snapshot-name.ts';
import { isSnapshotOfCurrentVolume } from '../../../volumes/unchanged.ts';
import { type StepResults, snapshotResult } from '../../results.ts';
import type { ActionOptions } from '../action.ts';
import { isCurrentDataKept } from '../current-data.ts';
import { type HealthDeps, siteUpstreamsSchema, waitUntilUp } from '../health.ts';
import { copyToSafetySnapshot } from '../last-state.ts';
import { returnedMarkerOf } from '../moved-writes.ts';
import {
  baselineFieldOf,
  baselineSchema,
  measureBaseline,
  sitesOf,
  sitesThatListened,
} from '../readiness/baseline.ts';
import { type EarlierFaults, faultsFieldOf } from '../readiness/earlier-faults.ts';
import { serviceContainers } from '../service-containers.ts';
import { stopInDependencyOrder } from '../stop-containers.ts';
import { findSkippedTasks, skippedTaskRemarks } from '../undo-tasks.ts';
import { findVolumeWriters, type VolumeDeps } from '../volume-undo.ts';
import {
  crashRecoveryRemarks,
  keptDataSchema,
  servicesOf,
  sparedRemarks,
  writableVolumesOf,
} from './kept-data.ts';
import { partialStopSchema, stopReplaced } from './replacement.ts';
import { buffersInMemory, isStore, readTransactionCounters } from './stores.ts';

const names = z.array(z.string());

/** `keptData` is absent if the deploy holds no requests. */
const snapshotsSchema = snapshotResult.extend({ keptData: keptDataSchema.optional() });

export const previousReleaseSchema = partialStopSchema.extend({
  /** The stopped services that had finished. If set, the undo runs no one-shot task. */
  tasks: names.optional(),
  /** The kept services whose volumes an undo restores, and no other service mounts. */
  stores: names.optional(),
  sites: siteUpstreamsSchema.optional(),
  /** No `hold` step measures the baseline. */
  measures: z.boolean().optional(),
  /** The ID of the step that takes the snapshots. */
  snapshotStep: z.string().optional(),
  /** The coordinator fills in these two for the undo. */
  data: snapshotsSchema.optional(),
  baseline: baselineSchema.optional(),
});
type PreviousRelease = z.output<typeof previousReleaseSchema> & { folder: string; project: string };

export type ReplacedServices = Pick<PreviousRelease, 'services' | 'restarts'>;

interface UndoneRelease extends PreviousRelease {
  faults: EarlierFaults;
  /** Brings back the containers of `services`, and starts those of `restarts`. */
  start(selected: ReplacedServices): Promise<void>;
  /** No service has kept running. */
  isWholeApp?: boolean;
}

type UndoDeps = VolumeDeps & HealthDeps;

/** Stops the replaced services, and records what the undo has to know about the previous release. */
export async function stopPreviousRelease(
  { engine }: VolumeDeps,
  release: PreviousRelease,
  options: ActionOptions,
): Promise<object> {
  const { project, stores = [], sites = [], measures } = release;
  const { signal } = options;
  const containers = await serviceContainers(engine, { project }, signal);
  const target = { sites, network: CLUSTER_NETWORK };
  const baseline = measures ? await measureBaseline(containers, target, signal) : undefined;
  const kept = containers.filter(({ service }) => stores.includes(service));
  const [counters, result] = await Promise.all([
    readTransactionCounters(engine, kept, signal),
    stopReplaced(engine, project, release, options),
  ]);
  return { ...result, ...faultsFieldOf(containers), counters, baseline };
}

/** Adds the results of the other steps that the undo needs. */
export function withUndoInput<T extends z.output<typeof previousReleaseSchema>>(
  release: T,
  results: StepResults,
): T {
  const { data } = snapshotsSchema.safeParse(results.get(release.snapshotStep ?? ''));
  return { ...release, data, ...baselineFieldOf(results) };
}

/** Starts the previous release again. Returns remarks that say what has happened to the data. */
export async function restorePreviousRelease(
  deps: UndoDeps,
  release: UndoneRelease,
  options: ActionOptions,
): Promise<string[]> {
  const tasks = await findSkippedTasks(release.folder, release.tasks);
  const isNeeded = (service: string) => !tasks.includes(service);
  const withoutTasks = {
    ...release,
    services: release.services.filter(isNeeded),
    restarts: release.restarts.filter(isNeeded),
  };
  const starter = createStarter(deps, withoutTasks, options);
  const remarks = await startOnSuitableData(deps, release, starter, options);
  const skipped = tasks.filter((task) => release.restarts.includes(task));
  return [...remarks, ...skippedTaskRemarks(options.mandate.app, skipped)];
}

async function startOnSuitableData(
  deps: UndoDeps,
  release: UndoneRelease,
  starter: Starter,
  options: ActionOptions,
): Promise<string[]> {
  const { snapshots = {}, keptData } = release.data ?? {};
  const hasKeptWriters = !release.isWholeApp && keptData?.reachable.length !== 0;
  const isRestored = !hasKeptWriters && !(await isCurrentDataKept(deps.store, snapshots));
  if (isRestored || Object.keys(snapshots).length === 0) {
    await starter.start();
    return [];
  }
  const earlier = new Map<string, string>();
  for (const [volume, name] of Object.entries(snapshots)) {
    const copy = await copyToSafetySnapshot(deps.store, name, BEFORE_DEPLOY_LABEL, options.signal);
    if (copy !== undefined) earlier.set(volume, copy);
  }
  const writers = keptData ? keptData.reachable.join(', ') : 'the services that kept running';
  const cause = hasKeptWriters
    ? `${writers} may have written to it`
    : 'a service had started, and may have confirmed writes to other systems';
  const kept = `did not restore the data, because ${cause}. It still has any changes of the failed release`;
  // A purge may have removed a snapshot if the undo was delayed.
  if (earlier.size < Object.keys(snapshots).length) {
    await starter.start();
    return [kept];
  }
  const command = restoreCommandOf(options.mandate.app, [...earlier.values()]);
  const keptRemark = `${kept}. To get the data from before the deploy, run \`${command}\` soon, because those snapshots expire within two weeks`;
  const undo = { ...options, release, starter, earlier, keptRemark };
  // An interrupted attempt may have restored only some of the volumes.
  const pending = await findUnrestored(deps, snapshots, options.signal);
  if (pending.length === earlier.size && (await starter.works())) return [keptRemark];
  return fallBackToSnapshots(deps, undo, pending);
}

async function findUnrestored(
  { store }: VolumeDeps,
  snapshots: Record<string, string>,
  signal: AbortSignal,
): Promise<string[]> {
  const volumes: string[] = [];
  for (const [volume, name] of Object.entries(snapshots)) {
    const isCurrent = (snapshot: string) => isSnapshotOfCurrentVolume(store, volume, snapshot, { signal });
    if ((await isCurrent(name)) || (await isCurrent(returnedMarkerOf(name)))) volumes.push(volume);
  }
  return volumes;
}

interface Starter {
  start(): Promise<void>;
  /** Only reports a failure, because a retried undo would block the deploy that repairs the app. */
  tryStart(): Promise<boolean>;
  /** Starts the release, or only some services, and returns whether they work as well as before the deploy. */
  works(only?: readonly string[]): Promise<boolean>;
  /** Returns the same for the services that the deploy has not stopped, and starts nothing. */
  keptServicesWork(): Promise<boolean>;
}

function createStarter(deps: UndoDeps, release: UndoneRelease, options: ActionOptions): Starter {
  const { project, services, restarts, sites = [], baseline, faults } = release;
  const start = (selected = restarts) => release.start({ services, restarts: selected });
  const kept = restarts.filter((service) => !services.includes(service));
  const target = { project, sites: sitesThatListened(sites, baseline), baseline, faults, kept };
  const waitFor = (only: string[]) => waitUntilUp(deps, { ...target, only, managesTraffic: true }, options);
  async function succeeds(attempt: Promise<unknown>): Promise<boolean> {
    try {
      await attempt;
      return true;
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      // Other errors say nothing about the data, and the undo is retried.
      if (code !== 'failed' || options.signal.aborted) throw thrown;
      options.report(message);
      return false;
    }
  }
  return {
    start,
    tryStart: () => succeeds(start()),
    works(only = restarts) {
      const selected = restarts.filter((service) => only.includes(service));
      return succeeds(start(selected).then(() => waitFor(selected)));
    },
    keptServicesWork: () => succeeds(waitFor(kept)),
  };
}

interface Fallback extends ActionOptions {
  release: PreviousRelease;
  starter: Starter;
  /** Volume -> its snapshot from before the deploy. */
  earlier: ReadonlyMap<string, string>;
  keptRemark: string;
}

/**
 * Stops the app, saves its data and restores the snapshots. If that does not help, the data was not the
 * cause, and the app gets it back.
 * @param pending the volumes that no earlier attempt has restored
 */
async function fallBackToSnapshots(deps: UndoDeps, undo: Fallback, pending: string[]): Promise<string[]> {
  const { engine, store } = deps;
  const { release, starter, earlier, keptRemark, signal, report, mandate } = undo;
  const { project } = release;
  const { untouched, buffering, kept } = await chooseUntouched(deps, undo);
  const spared = writableVolumesOf(untouched);
  const volumes = pending.filter((volume) => !spared.includes(volume));
  const writers = [...(await findVolumeWriters(deps, volumes, signal)).values()].flat();
  const isResumed = pending.length < earlier.size;
  const broken = `could not make the previous release work. Run \`covey logs ${mandate.app}\` to find the cause`;
  if (volumes.length === 0 || writers.some((each) => each.project !== project)) {
    await starter.tryStart();
    return isResumed ? [RESUMED_REMARK] : [keptRemark, broken];
  }
  async function replaceData(snapshots: ReadonlyMap<string, string>): Promise<Map<string, string>> {
    const all = await engine.containers({ project, signal });
    // A reader would keep the replaced data mounted.
    const stops = ({ id, mounts }: Container) =>
      !untouched.some((each) => each.id === id) || mounts.some(({ name = '' }) => volumes.includes(name));
    await stopInDependencyOrder(engine, all.filter(stops), { signal });
    const saved = new Map<string, string>();
    for (const volume of volumes)
      saved.set(volume, await store.snapshot(volume, { label: DISCARDED_LABEL, signal }));
    for (const [volume, name] of snapshots)
      if (volumes.includes(volume)) await store.restore(volume, name, { keep: false, signal });
    return saved;
  }
  report('the previous release does not work on the current data: restoring the snapshots');
  const saved = await replaceData(earlier);
  // The writes of this attempt are discarded if it fails, so workers start only once the rest works.
  const works = (await starter.works(await findServicesToTry(release, kept))) && (await starter.works());
  if (isResumed) return works ? [RESUMED_REMARK] : [RESUMED_REMARK, broken];
  if (!works) {
    const attempt = [...(await replaceData(saved)).values()].join(', ');
    await starter.tryStart();
    return [
      keptRemark,
      `tried those snapshots too, and saved any writes of that attempt as ${attempt}`,
      broken,
    ];
  }
  const command = restoreCommandOf(mandate.app, [...saved.values()]);
  return [
    `restored ${volumes.join(', ')} from before the deploy, because the previous release did not work on the newer data. The app lacks all writes since then. To get them back, run \`${command}\``,
    ...crashRecoveryRemarks(kept, volumes),
    ...sparedRemarks(
      writableVolumesOf(buffering).filter((volume) => earlier.has(volume)),
      servicesOf(buffering),
    ),
  ];
}

/** Returns the replaced services, those with sites, the stores, and the dependencies of all these. */
async function findServicesToTry(
  { folder, services, sites = [] }: PreviousRelease,
  kept: readonly Container[],
): Promise<string[]> {
  const conditions = startConditionsOf(await readPinnedModel(folder));
  const servers = kept.filter((each) => isStore(each) || sitesOf(each, sites).length > 0);
  const needed = new Set([...services, ...servicesOf(servers)]);
  // The loop also visits the entries that it adds.
  for (const name of needed) for (const { service } of conditions.get(name) ?? []) needed.add(service);
  return [...needed];
}

const RESUMED_REMARK = `replaced the data in an undo that was interrupted. The snapshots with the label \`+${BEFORE_DEPLOY_LABEL}\` have the data from before the deploy, and those with \`+${DISCARDED_LABEL}\` the later writes`;

/** Returns the containers that the fallback leaves running on their current data. */
async function chooseUntouched(
  { engine }: VolumeDeps,
  { release, starter, signal }: Fallback,
): Promise<Record<'kept' | 'buffering' | 'untouched', Container[]>> {
  const { project, services, restarts, data } = release;
  const only = restarts.filter((service) => !services.includes(service));
  if (only.length === 0) return { kept: [], buffering: [], untouched: [] };
  const kept = await serviceContainers(engine, { project, only }, signal);
  // No requests are held, so a broken worker must cost the clients neither requests nor writes.
  const isRunning = kept.every(({ state }) => state === 'running');
  if (!data?.keptData && isRunning && (await starter.keptServicesWork()))
    return { kept, buffering: [], untouched: kept };
  const buffering = kept.filter(
    (each) => data?.keptData?.buffering.includes(each.service) ?? buffersInMemory(each),
  );
  return { kept, buffering, untouched: buffering };
}
