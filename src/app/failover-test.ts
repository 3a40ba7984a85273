import { z } from 'zod';
import { MINUTE_MS, parseInterval } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';
import type { AppRecord } from './record.ts';

/** The fields of `covey/failover-tests/APP` that its schedule concerns. Times are Unix milliseconds. */
export const failoverTestSchedule = z.looseObject({
  /** The `created_at` of the app. A destroy by an older peer leaves the key behind. */
  created_at: z.number().nullish(),
  /** The interval of scheduled tests in milliseconds, and when it was set. */
  schedule: z.looseObject({ every: z.number().positive(), since: z.number() }).optional(),
  last: z.looseObject({ error: z.string().optional() }).optional(),
});

type ScheduleFields = z.output<typeof failoverTestSchedule>;

/** Returns an app's state, which is empty if the key belongs to an earlier app with the same name. */
export function ownFailoverTest<State extends ScheduleFields>(
  state: State | undefined,
  record: AppRecord,
): Partial<State> {
  const createdAt = state?.created_at ?? 0;
  if (state && createdAt === (record.created_at ?? 0)) return state;
  // An app that was restored from its backup has other replicas, but the same schedule.
  const isRestored = record.continues?.some(({ from }) => from === createdAt);
  return (isRestored && state?.schedule ? { schedule: state.schedule } : {}) as Partial<State>;
}

/** Returns the interval in milliseconds, or 0 for `off`. Errors: `invalid`. */
export function parseTestInterval(text: string): number {
  const every = parseInterval(text);
  if (every === 0 || every >= MINUTE_MS) return every;
  throw new CoveyError('invalid', 'The interval between two failover tests must be at least 1m.', {
    hint: 'Use a value such as `--every 7d`, or `--every off`.',
  });
}

export const withTestInterval = <State extends ScheduleFields>(
  state: State,
  every: number,
  now: number,
): State => ({
  ...state,
  schedule: every > 0 ? { every, since: now } : undefined,
  // An app that cannot start in isolation would otherwise have a problem forever.
  last: every === 0 && state.last?.error ? undefined : state.last,
});
