import { snapshotEvery, writtenOn } from '../../app/definition/schedules.ts';
import { recordedIn, type View } from '../../cluster/view.ts';
import type { Logger } from '../../lib/logger.ts';
import { newestOf } from '../../volumes/snapshot-name.ts';
import type { Store } from '../../volumes/store.ts';
import type { Kind } from './schedule.ts';

/** A volume of which this node keeps snapshots, again and again. */
interface SnapshotJob {
  app: string;
  index: number;
  volume: string;
  /** In milliseconds. */
  every: number;
}

export interface SnapshotDeps {
  node: string;
  store: Pick<Store, 'snapshots'>;
  /** Its name; null where the newest one is the volume's state already. */
  snapshot: (volume: string, signal: AbortSignal) => Promise<string | null>;
  logger: Logger;
}

/** The longest time until a failed one is tried again, in milliseconds. */
const RETRY = 60_000;

/** Volumes without a snapshot begin within this time, not all at the same moment. */
const SPREAD = 10_000;

/** Keeps snapshots of the volumes that apps write to here, each in its interval, if changed. */
export function snapshots({ node, store, snapshot, logger }: SnapshotDeps): Kind {
  /** By its key, from when a volume's interval counts. */
  let since = new Map<string, number>();

  /** The interval goes on from the newest snapshot, so a restart of the peer changes nothing. */
  function firstFrom({ volume, every }: SnapshotJob, all: Awaited<ReturnType<Store['snapshots']>>): number {
    const whole = all.filter((each) => each.volume === volume && each.subvolume.readonly);
    const at = newestOf(whole)?.at;
    return at == null ? Date.now() - every + Math.random() * Math.min(SPREAD, every / 10) : at / 1000;
  }

  return {
    failure: 'Cannot create a scheduled snapshot',
    // Each begins with a sync of the disk; more of them would only wait for each other.
    atOnce: 2,
    jobs: async (view) => {
      const keyOf = ({ app, volume }: SnapshotJob) => JSON.stringify([app, volume]);
      const jobs = snapshotJobs(node, view).map((job) => ({ job, key: keyOf(job) }));
      const all = jobs.some(({ key }) => !since.has(key)) ? await store.snapshots() : [];
      // A clock that was set back must not put it off; what counts from now is never due.
      const from = (key: string, job: SnapshotJob) =>
        Math.min(since.get(key) ?? firstFrom(job, all), Date.now());
      since = new Map(jobs.map(({ key, job }) => [key, from(key, job)]));
      return jobs.map(({ key, job: { app, index, volume, every } }) => ({
        key,
        about: { app, volume },
        version: index,
        due: (since.get(key) ?? 0) + every,
        retry: { first: Math.min(every, RETRY), longest: Math.min(every, RETRY) },
        run: async (signal) => {
          const begun = Date.now();
          const made = await snapshot(volume, signal);
          since.set(key, begun);
          if (made !== null) logger.info({ app, volume, snapshot: made }, 'Created a scheduled snapshot');
          return 'done';
        },
      }));
    },
  };
}

export function snapshotJobs(node: string, view: View): SnapshotJob[] {
  return recordedIn(view).flatMap(({ name, index, record }) =>
    writtenOn(node, record)
      .map((volume) => ({ app: name, index, volume, every: snapshotEvery(record, volume) }))
      .filter(({ every }) => every > 0),
  );
}
