import { asCoveyError } from '../../../lib/errors.ts';
import type { BackoffRange } from '../../../lib/retry.ts';
import type { ScheduledJob } from '../../job.ts';

interface CopySchedule {
  run(app: string, signal: AbortSignal): Promise<unknown>;
  retry: BackoffRange;
  /** A failed run is repeated after this time, unless the interval is shorter. */
  delayAfterFailureMs: number;
  /** If true, a run that throws is retried within `retry` until its failure has been recorded. */
  retriesErrors: boolean;
}

/** The interval in milliseconds, and the last recorded run. `lastAt` is 0 if there is none. */
interface CopyTimes {
  every: number;
  lastAt: number;
  hasFailed: boolean;
}

/** Returns a function that describes the job for an app's next scheduled copy. */
export function createCopyScheduler(
  schedule: CopySchedule,
): (app: string, key: string, times: CopyTimes) => ScheduledJob {
  const { retry, delayAfterFailureMs, retriesErrors } = schedule;
  /** When the runs that were started here finished. This bridges the delay until Consul reports them. */
  const finishedAt = new Map<string, number>();

  async function run(app: string, key: string, signal: AbortSignal): Promise<'done' | 'soon'> {
    try {
      await schedule.run(app, signal);
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'locked') return 'soon';
      if (!retriesErrors) finishedAt.set(key, Date.now());
      throw thrown;
    }
    finishedAt.set(key, Date.now());
    return 'done';
  }

  return (app, key, { every, lastAt, hasFailed }) => {
    const at = Math.max(lastAt, finishedAt.get(key) ?? 0);
    const wait = hasFailed ? Math.min(every, delayAfterFailureMs) : every;
    // A clock that was set back must not postpone the run.
    const due = at === 0 ? 0 : Math.min(at, Date.now()) + wait;
    return { key, subject: { app }, due, retry, run: (signal) => run(app, key, signal) };
  };
}
