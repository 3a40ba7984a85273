import { retentionOn, snapshottedVolumes } from '../../../app/definition/schedules.ts';
import { APP_PREFIX, JOURNAL_PREFIX } from '../../../app/keys.ts';
import { parseRecord } from '../../../app/record.ts';
import { createNodeQuery } from '../../../cluster/app-queries.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { loadRollbackSnapshots } from '../../../cluster/releases.ts';
import { type ClusterView, replicatedVolumesIn } from '../../../cluster/view.ts';
import type { Kv } from '../../../consul/kv.ts';
import { parseRetention } from '../../../lib/durations.ts';
import type { Logger } from '../../../lib/logger.ts';
import { logFailedWrite } from '../../../lib/state-file.ts';
import type { PurgeRequest, Purger, PurgeTimes } from '../../../volumes/purge.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import { setRetentionOn } from '../sets/members.ts';

export interface PurgeJobDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  times: PurgeTimes;
  kv: Pick<Kv, 'get'>;
  purger: Pick<Purger, 'purge' | 'sweep'>;
  /** The interval between two purges of a volume, in milliseconds. Tests override it. */
  every?: number;
}

const PURGE_INTERVAL_MS = 1_440 * 60_000;

/** The delay before a new volume's first purge. It is randomized so that purges do not coincide. */
const FIRST_PURGE_DELAY_MS = { after: 10 * 60_000, spread: 50 * 60_000 };

/**
 * The retry delays after a failure or while the clock is suspect. `first` also applies while an
 * operation or a transfer uses the volume, so it is not a multiple of the usual intervals.
 */
const RETRY_MS = { first: 61_300, longest: 60 * 60_000 };

type VolumeToPurge = { app: string; index: number; volume: string };

/**
 * Purges the snapshots of the volumes that are written on this node or replicated to it. Also
 * removes the leftover parts of initial transfers, for any volume.
 */
export function purgeJobs({
  node,
  times,
  kv,
  purger,
  logger,
  every = PURGE_INTERVAL_MS,
}: PurgeJobDeps): JobKind {
  let retainedFor: ClusterView | undefined;
  let sweepAt = Date.now() + Math.min(FIRST_PURGE_DELAY_MS.after, every);

  async function dueAt(volume: string): Promise<number> {
    const now = Date.now();
    const storedAt = times.of(volume);
    if (storedAt !== undefined && storedAt <= now + every) return storedAt;
    // A clock that was set back must not postpone the purge. The new time is stored, because a time
    // that is recomputed from now would never be reached.
    const next =
      storedAt === undefined
        ? now + Math.min(FIRST_PURGE_DELAY_MS.after + Math.random() * FIRST_PURGE_DELAY_MS.spread, every)
        : now + every;
    await logFailedWrite(logger, times.set(volume, next));
    return next;
  }

  async function purgeVolume(
    { app, volume }: VolumeToPurge,
    signal: AbortSignal,
  ): ReturnType<ScheduledJob['run']> {
    const request = await readPurgeRequest({ node, kv }, app, volume, signal);
    const purged = request && (await purgeAndLog({ purger, logger }, app, request, signal));
    // A volume that is replicated constantly is purged between transfers, a part at a time.
    if (!purged?.done) return purged?.held ? 'later' : 'soon';
    const next = purged.held === null ? every : Math.min(every, RETRY_MS.longest);
    await logFailedWrite(logger, times.set(volume, Date.now() + next));
    return 'done';
  }

  async function sweep(signal: AbortSignal): Promise<'done'> {
    const snapshots: string[] = [];
    try {
      await purger.sweep({ signal, removed: (name) => snapshots.push(name) });
      sweepAt = Date.now() + every;
      return 'done';
    } finally {
      if (snapshots.length > 0)
        logger.info({ snapshots }, 'Removed expired transfer parts and safety snapshots');
    }
  }

  const sweepJob = (): ScheduledJob => {
    sweepAt = Math.min(sweepAt, Date.now() + every);
    return { key: 'parts', subject: {}, due: sweepAt, retry: RETRY_MS, run: sweep };
  };

  return {
    name: 'snapshot purge',
    failure: 'Cannot purge snapshots',
    concurrency: 1,
    jobs: async (view) => {
      const recordedVolumes = view === retainedFor ? undefined : replicatedVolumesIn(view);
      if (recordedVolumes) await logFailedWrite(logger, times.retain(recordedVolumes));
      retainedFor = view;
      const volumes = volumesToPurge(node, view).map(async (job): Promise<ScheduledJob> => {
        const { app, index, volume } = job;
        const subject = { app, volume };
        const run = (signal: AbortSignal) => purgeVolume(job, signal);
        const due = await dueAt(volume);
        return {
          key: JSON.stringify([app, volume]),
          subject,
          version: index,
          due,
          retry: RETRY_MS,
          run,
        };
      });
      return [...(await Promise.all(volumes)), sweepJob()];
    },
  };
}

export const volumesToPurge = createNodeQuery(({ name, index, record }, node): VolumeToPurge[] =>
  snapshottedVolumes(record)
    .filter((volume) => retentionOn(node, record, volume) !== null)
    .map((volume) => ({ app: name, index, volume })),
);

/**
 * Returns the purge request according to the leader's current record. Returns null if the app has a
 * journal, because undoing or finishing that operation refers to snapshots by name. Also returns
 * null if the record no longer gives this node a retention for the volume.
 */
export async function readPurgeRequest(
  { node, kv }: Pick<PurgeJobDeps, 'node' | 'kv'>,
  app: string,
  volume: string,
  signal: AbortSignal,
): Promise<PurgeRequest | null> {
  const read = (key: string) => kv.get(key, { consistent: true, signal });
  if ((await read(`${JOURNAL_PREFIX}${app}`)) !== undefined) return null;
  const entry = await read(`${APP_PREFIX}${app}`);
  const record = entry && parseRecord(app, entry.value);
  const retention = record && retentionOn(node, record, volume);
  if (!retention) return null;
  const { pattern, partner } = retention;
  const releases = await loadRollbackSnapshots(kv, app, signal);
  return {
    volume,
    ages: parseRetention(pattern),
    partner,
    releases,
    ...setRetentionOn(node, record, volume),
  };
}

/** Runs a purge, and logs the deleted snapshots even if it fails. */
export async function purgeAndLog(
  { purger, logger }: { purger: Pick<Purger, 'purge'>; logger: Logger },
  app: string,
  request: PurgeRequest,
  signal: AbortSignal,
): ReturnType<Purger['purge']> {
  const { volume } = request;
  const snapshots: string[] = [];
  try {
    const purged = await purger.purge(request, { signal, removed: (name) => snapshots.push(name) });
    if (purged.held) logger.info({ app, volume }, `Skipped purging snapshots: ${purged.held}`);
    return purged;
  } finally {
    if (snapshots.length > 0)
      logger.info({ app, volume, count: snapshots.length, snapshots }, 'Purged snapshots');
  }
}
