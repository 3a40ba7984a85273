import { z } from 'zod';
import { readJson } from '../lib/json.ts';

const cronRunSchema = z.looseObject({
  /** The schedule at the time of the run. A new schedule applies from its deploy on. */
  schedule: z.string(),
  /** Start of the run, in unix milliseconds. */
  at: z.number(),
  /** Why the run failed. */
  error: z.string().optional(),
  /** Updates only: the newer images that have failed and are not deployed again. */
  tried: z.string().optional(),
  /** Updates only: why the images in `tried` failed, and whether that was in their rehearsal. */
  triedError: z.string().optional(),
  triedInRehearsal: z.boolean().optional(),
  /** Updates only: start of the first of the consecutive failed runs, in unix milliseconds. */
  failingSince: z.number().optional(),
  /** Updates only: when the failed run is retried, in unix milliseconds. */
  retryAt: z.number().optional(),
});

export type CronRun = z.output<typeof cronRunSchema>;

/** The newer images that a scheduled update has given up on. */
export type FailedImages = Pick<CronRun, 'tried' | 'triedError' | 'triedInRehearsal'>;

/** The value of `covey/cron/APP`: the last run of each cron job, by name. */
export const cronRunsSchema = z.record(z.string(), cronRunSchema);

/** The name under which the scheduled update is stored. It is not a valid name for a cron job. */
export const UPDATE_JOB = ':update';

/**
 * Returns the failure of the last scheduled update, given the value of `covey/cron/APP`. Returns
 * undefined if the update succeeded or never ran. Times are unix milliseconds.
 */
export function failedUpdateIn(
  value: string,
): { error: string; since: number; retryAt: number | undefined } | undefined {
  const run = readJson(value, cronRunsSchema)?.[UPDATE_JOB];
  if (run?.error === undefined) return undefined;
  return { error: run.error, since: run.failingSince ?? run.at, retryAt: run.retryAt };
}
