import { replicationIntervalMs, snapshotIntervalMs } from '../../../app/definition/schedules.ts';
import type { AppRecord } from '../../../app/record.ts';
import { type ClusterView, recordOf } from '../../../cluster/view.ts';
import { HOUR_MS, MINUTE_MS } from '../../../lib/durations.ts';
import type { PurgeRequest, Purger } from '../../../volumes/purge.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import { setVolumesOf } from '../sets/members.ts';
import { type PurgeJobDeps, purgeAndLog, readPurgeRequest, volumesToPurge } from './purge-jobs.ts';

/** A volume is purged after this many of its intervals, but at most once a minute. */
const INTERVALS_PER_PURGE = 5;

const LONGEST_SET_PURGE_INTERVAL_MS = 5 * MINUTE_MS;

/** `first` does not divide the usual intervals, so that a retry does not meet the next transfer. */
const RETRY_MS = { first: 1_700, longest: 5 * MINUTE_MS };

interface InterimPurge extends Readonly<ReturnType<typeof volumesToPurge>[number]> {
  every: number;
  /** Survives changes of the records. `request` is from the last purge, at the record's `index`. */
  progress: { due: number; last?: { index: number; request: PurgeRequest } };
}

/**
 * Purges the volumes with frequent snapshots between their daily purges. Unless a volume is in sets,
 * only its periodic snapshots are deleted. The schedule is not stored, and Consul is read only if a
 * snapshot has expired or the record has changed.
 */
export function interimPurgeJobs(
  deps: Pick<PurgeJobDeps, 'node' | 'kv' | 'logger'> & { purger: Pick<Purger, 'purge' | 'hasExpired'> },
): JobKind {
  let purges = new Map<string, InterimPurge>();
  let listedFor: ClusterView | undefined;

  function listPurges(view: ClusterView): typeof purges {
    const listed: typeof purges = new Map();
    for (const each of volumesToPurge(deps.node, view)) {
      const record = recordOf(view, each.app);
      const every = record && purgeIntervalMs(record, each.volume);
      if (every === undefined) continue;
      const key = JSON.stringify([each.app, each.volume]);
      const progress = purges.get(key)?.progress ?? { due: Date.now() + (every * (1 + Math.random())) / 2 };
      listed.set(key, { ...each, every, progress });
    }
    return listed;
  }

  async function run(
    { app, index, volume, every, progress }: InterimPurge,
    signal: AbortSignal,
  ): ReturnType<ScheduledJob['run']> {
    const hasWork =
      progress.last?.index === index ? await deps.purger.hasExpired(progress.last.request) : true;
    if (hasWork === null) return 'soon';
    if (hasWork) {
      const current = await readPurgeRequest(deps, app, volume, signal);
      if (current === null) return 'later';
      const request = { ...current, isOnlyPeriodic: current.sets === undefined };
      if (request.releases !== null) progress.last = { index, request };
      const { done, held } = await purgeAndLog(deps, app, request, signal);
      if (!done) return held ? 'later' : 'soon';
    }
    progress.due = Date.now() + every;
    return 'done';
  }

  return {
    name: 'interim purge',
    failure: 'Cannot purge snapshots between the daily purges',
    concurrency: 1,
    jobs: (view) => {
      if (view !== listedFor) purges = listPurges(view);
      listedFor = view;
      return [...purges].map(([key, purge]) => {
        const { app, index, volume, every, progress } = purge;
        // A clock that was set back must not postpone the purge.
        progress.due = Math.min(progress.due, Date.now() + every);
        return {
          key,
          subject: { app, volume },
          version: index,
          due: progress.due,
          retry: RETRY_MS,
          run: (signal) => run(purge, signal),
        };
      });
    },
  };
}

/** Returns undefined if the daily purge is enough. */
function purgeIntervalMs(record: AppRecord, volume: string): number | undefined {
  const isInSets = setVolumesOf(record).includes(volume);
  const shortest = Math.min(
    ...(isInSets ? record.volumes : [volume])
      .flatMap((each) => [replicationIntervalMs(record, each), snapshotIntervalMs(record, each)])
      .filter((interval) => interval > 0),
  );
  const every = Math.max(MINUTE_MS, INTERVALS_PER_PURGE * shortest);
  if (isInSets) return Math.min(every, LONGEST_SET_PURGE_INTERVAL_MS);
  return shortest < HOUR_MS ? Math.min(every, HOUR_MS) : undefined;
}
