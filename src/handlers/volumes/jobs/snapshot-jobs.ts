import { snapshotIntervalMs, volumesWrittenOn } from '../../../app/definition/schedules.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { Logger } from '../../../lib/logger.ts';
import { newestSnapshotOf } from '../../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { JobKind } from '../../job.ts';

/** A volume that this node snapshots periodically. */
interface VolumeToSnapshot {
  app: string;
  index: number;
  volume: string;
  /** The interval, in milliseconds. */
  every: number;
}

export interface SnapshotJobDeps {
  node: string;
  store: Pick<VolumeStore, 'snapshots'>;
  /** Returns the new snapshot's name, or null if the volume is unchanged since the newest one. */
  snapshot: (volume: string, signal: AbortSignal) => Promise<string | null>;
  logger: Logger;
}

const MAX_RETRY_MS = 60_000;

/** Volumes without a snapshot start at random times within this period. */
const FIRST_RUN_SPREAD_MS = 10_000;

/**
 * Snapshots the volumes that apps write to on this node, each at its own interval and only if it
 * has changed.
 */
export function snapshotJobs({ node, store, snapshot, logger }: SnapshotJobDeps): JobKind {
  /** For each job's key, the start of the current interval. */
  let intervalStarts = new Map<string, number>();

  /**
   * The interval continues from the newest snapshot, so a restart of the peer does not affect it.
   */
  function firstIntervalStart(
    { volume, every }: VolumeToSnapshot,
    all: Awaited<ReturnType<VolumeStore['snapshots']>>,
  ): number {
    const complete = all.filter((each) => each.volume === volume && each.subvolume.readonly);
    const at = newestSnapshotOf(complete)?.at;
    return at == null
      ? Date.now() - every + Math.random() * Math.min(FIRST_RUN_SPREAD_MS, every / 10)
      : at / 1000;
  }

  return {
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
      return jobs.map(({ key, job: { app, index, volume, every } }) => ({
        key,
        subject: { app, volume },
        version: index,
        due: (intervalStarts.get(key) ?? 0) + every,
        retry: { first: Math.min(every, MAX_RETRY_MS), longest: Math.min(every, MAX_RETRY_MS) },
        run: async (signal) => {
          const startedAt = Date.now();
          const created = await snapshot(volume, signal);
          intervalStarts.set(key, startedAt);
          if (created !== null)
            logger.info({ app, volume, snapshot: created }, 'Created a scheduled snapshot');
          return 'done';
        },
      }));
    },
  };
}

export function volumesToSnapshot(node: string, view: ClusterView): VolumeToSnapshot[] {
  return recordedAppsIn(view).flatMap(({ name, index, record }) =>
    volumesWrittenOn(node, record)
      .map((volume) => ({ app: name, index, volume, every: snapshotIntervalMs(record, volume) }))
      .filter(({ every }) => every > 0),
  );
}
