import { snapshotIntervalMs, volumesWrittenOn } from '../../../app/definition/schedules.ts';
import { createNodeQuery } from '../../../cluster/app-queries.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { isReplicationSnapshot } from '../../../volumes/sets.ts';
import { newestSnapshotOf } from '../../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { JobKind } from '../../job.ts';
import { periodicSetVolumesOf } from '../sets/members.ts';
import type { SnapshotSets } from '../sets/snapshot-sets.ts';

/** A volume that this node snapshots periodically. */
interface VolumeToSnapshot {
  app: string;
  index: number;
  volume: string;
  /** The interval, in milliseconds. */
  every: number;
  /** The volumes that are snapshotted together with this one, including itself. */
  set?: readonly string[];
}

export interface SnapshotJobDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  store: Pick<VolumeStore, 'snapshots'>;
  /** Returns the new snapshot's name, or null if the volume is unchanged since the newest one. */
  snapshot: (volume: string, signal: AbortSignal) => Promise<string | null>;
  /** If absent, each volume is snapshotted alone. */
  sets?: Pick<SnapshotSets, 'create' | 'createdVolumes' | 'findCurrent'>;
}

const MAX_RETRY_MS = 60_000;

/** Volumes without a snapshot start at random times within this period. */
const FIRST_RUN_SPREAD_MS = 10_000;

/**
 * Snapshots the volumes that apps write to on this node, each at its own interval and only if it
 * has changed.
 */
export function snapshotJobs({ node, store, snapshot, sets, logger }: SnapshotJobDeps): JobKind {
  /** For each job's key, the start of the current interval. */
  let intervalStarts = new Map<string, number>();

  /**
   * The interval continues from the newest snapshot, so a restart of the peer does not affect it.
   */
  function firstIntervalStart(
    { volume, every, set }: VolumeToSnapshot,
    all: Awaited<ReturnType<VolumeStore['snapshots']>>,
  ): number {
    const complete = all.filter((each) => each.volume === volume && each.subvolume.readonly);
    const at = newestSnapshotOf(complete.filter((each) => !set || !isReplicationSnapshot(each)))?.at;
    return at == null
      ? Date.now() - every + Math.random() * Math.min(FIRST_RUN_SPREAD_MS, every / 10)
      : at / 1000;
  }

  /** Returns the names of the new snapshots, or null if nothing has changed. */
  async function snapshotIfDue(
    { app, volume, set }: VolumeToSnapshot,
    signal: AbortSignal,
  ): Promise<string | null> {
    if (!set || !sets) return snapshot(volume, signal);
    const volumes = await sets.createdVolumes(set);
    // A set that replication created does not replace a scheduled one, because it is thinned out.
    const current = await sets.findCurrent(app, volumes, {
      signal,
      accepts: (each) => !isReplicationSnapshot(each),
    });
    return current ? null : Object.values(await sets.create(app, volumes, { signal })).join(', ');
  }

  return {
    name: 'scheduled snapshot',
    failure: 'Cannot create a scheduled snapshot',
    // Each snapshot starts with a disk sync, so more of them would only wait for each other.
    concurrency: 2,
    jobs: async (view) => {
      const keyOf = ({ app, volume }: VolumeToSnapshot) => JSON.stringify([app, volume]);
      const jobs = volumesToSnapshot(node, view).map((job) => ({ job, key: keyOf(job) }));
      const all = jobs.some(({ key }) => !intervalStarts.has(key)) ? await store.snapshots() : [];
      // A clock that was set back must not postpone the snapshot. The capped time is stored,
      // because a time that is recomputed from now would never be reached.
      const from = (key: string, job: VolumeToSnapshot) =>
        Math.min(intervalStarts.get(key) ?? firstIntervalStart(job, all), Date.now());
      intervalStarts = new Map(jobs.map(({ key, job }) => [key, from(key, job)]));
      return jobs.map(({ key, job, job: { app, index, volume, every } }) => ({
        key,
        subject: { app, volume },
        version: index,
        due: (intervalStarts.get(key) ?? 0) + every,
        retry: { first: Math.min(every, MAX_RETRY_MS), longest: Math.min(every, MAX_RETRY_MS) },
        run: async (signal) => {
          const startedAt = Date.now();
          const created = await snapshotIfDue(job, signal);
          intervalStarts.set(key, startedAt);
          if (created !== null)
            logger.info({ app, volume, snapshot: created }, 'Created a scheduled snapshot');
          return 'done';
        },
      }));
    },
  };
}

export const volumesToSnapshot = createNodeQuery(({ name, index, record }, node): VolumeToSnapshot[] => {
  if (record.importing) return [];
  const scheduled = volumesWrittenOn(node, record)
    .map((volume) => ({ app: name, index, volume, every: snapshotIntervalMs(record, volume) }))
    .filter(({ every }) => every > 0);
  const set = periodicSetVolumesOf(record);
  const inSet = scheduled.filter(({ volume }) => set.includes(volume));
  const [mostFrequent] = inSet.toSorted((a, b) => a.every - b.every);
  if (mostFrequent === undefined) return scheduled;
  return [{ ...mostFrequent, set }, ...scheduled.filter((each) => !inSet.includes(each))];
});
