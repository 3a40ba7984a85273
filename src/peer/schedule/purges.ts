import { retentionOn, snapshotted } from '../../app/definition/schedules.ts';
import { APP_PREFIX, JOURNAL_PREFIX } from '../../app/keys.ts';
import { parseRecord } from '../../app/record.ts';
import { namedByReleases } from '../../cluster/releases.ts';
import { recordedIn, type View, volumesIn } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { parseRetention } from '../../lib/durations.ts';
import type { Logger } from '../../lib/logger.ts';
import { written } from '../../lib/state-file.ts';
import type { Purger, PurgeTimes } from '../../volumes/purge.ts';
import type { Job, Kind } from './schedule.ts';

export interface PurgeDeps {
  node: string;
  times: PurgeTimes;
  kv: Pick<Kv, 'get'>;
  purger: Pick<Purger, 'purge' | 'sweepParts'>;
  logger: Logger;
  /** Milliseconds from one purge of a volume to the next; changed by tests. */
  every?: number;
}

const EVERY = 1_440 * 60_000;

/** The first purge of a volume that is new here, spread so that not all come at once. */
const FIRST = { after: 10 * 60_000, spread: 50 * 60_000 };

/**
 * To the next try after a failure, and where the clock is in doubt; the first also where an
 * operation or a transfer works on the volume.
 */
const RETRY = { first: 60_000, longest: 60 * 60_000 };

type PurgeJob = { app: string; index: number; volume: string };

/**
 * Purges the snapshots of volumes that are written to on this node or replicated to it, and what is
 * left of first copies, whose ever it is.
 */
export function purges({ node, times, kv, purger, logger, every = EVERY }: PurgeDeps): Kind {
  let retained: View | undefined;
  let sweepAt = Date.now() + Math.min(FIRST.after, every);

  async function dueAt(volume: string): Promise<number> {
    const now = Date.now();
    const known = times.of(volume);
    if (known !== undefined && known <= now + every) return known;
    // A clock that was set back must not put it off. Kept, since what counts from now is never due.
    const next =
      known === undefined ? now + Math.min(FIRST.after + Math.random() * FIRST.spread, every) : now + every;
    await written(logger, times.set(volume, next));
    return next;
  }

  async function once({ app, volume }: PurgeJob, signal: AbortSignal): ReturnType<Job['run']> {
    const snapshots: string[] = [];
    try {
      const order = await orderOf(app, volume, signal);
      const purged =
        order && (await purger.purge(order, { signal, removed: (name) => snapshots.push(name) }));
      if (purged?.held) logger.info({ app, volume }, `Skipped purging snapshots: ${purged.held}`);
      // One that is sent all the time is purged in between, a part each time.
      if (!purged?.done) return purged?.held ? 'later' : 'soon';
      const next = purged.held === null ? every : Math.min(every, RETRY.longest);
      await written(logger, times.set(volume, Date.now() + next));
      return 'done';
    } finally {
      if (snapshots.length > 0)
        logger.info({ app, volume, count: snapshots.length, snapshots }, 'Purged snapshots');
    }
  }

  async function sweep(signal: AbortSignal): Promise<'done'> {
    const snapshots: string[] = [];
    try {
      await purger.sweepParts({ signal, removed: (name) => snapshots.push(name) });
      sweepAt = Date.now() + every;
      return 'done';
    } finally {
      if (snapshots.length > 0)
        logger.info({ snapshots }, 'Removed leftover parts of initial volume transfers');
    }
  }

  /**
   * What the record says now, by Consul's leader. Null where an operation has left something:
   * undoing or finishing it goes by names of snapshots.
   */
  async function orderOf(app: string, volume: string, signal: AbortSignal) {
    const read = (key: string) => kv.get(key, { consistent: true, signal });
    if ((await read(`${JOURNAL_PREFIX}${app}`)) !== undefined) return null;
    const entry = await read(`${APP_PREFIX}${app}`);
    const retention = entry && retentionOn(node, parseRecord(app, entry.value), volume);
    if (!retention) return null;
    const { pattern, partner } = retention;
    const releases = await namedByReleases(kv, app, signal);
    return { volume, ages: parseRetention(pattern), partner, releases };
  }

  const parts = (): Job => {
    sweepAt = Math.min(sweepAt, Date.now() + every);
    return { key: 'parts', about: {}, due: sweepAt, retry: RETRY, run: sweep };
  };

  return {
    failure: 'Cannot purge snapshots',
    atOnce: 1,
    jobs: async (view) => {
      const named = view === retained ? undefined : volumesIn(view);
      if (named) await written(logger, times.retain(named));
      retained = view;
      const volumes = purgeJobs(node, view).map(async (job): Promise<Job> => {
        const { app, index, volume } = job;
        const about = { app, volume };
        const run = (signal: AbortSignal) => once(job, signal);
        const due = await dueAt(volume);
        return { key: JSON.stringify([app, volume]), about, version: index, due, retry: RETRY, run };
      });
      return [...(await Promise.all(volumes)), parts()];
    },
  };
}

export function purgeJobs(node: string, view: View): PurgeJob[] {
  return recordedIn(view).flatMap(({ name, index, record }) =>
    snapshotted(record)
      .filter((volume) => retentionOn(node, record, volume) !== null)
      .map((volume) => ({ app: name, index, volume })),
  );
}
