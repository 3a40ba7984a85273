import type { ScheduledJob } from '../job.ts';

/**
 * `first` is the delay before the first copy, when the master may still be obtaining a certificate.
 * The interval then doubles up to `every`. `retry` is the longest delay after a failure.
 */
export const CERTIFICATE_COPY_TIMES_MS = { first: 15_000, every: 60 * 60_000, retry: 5 * 60_000 };

interface RepeatedCopy extends Pick<ScheduledJob, 'key' | 'subject'> {
  /** Set to skip the delay before the first copy. */
  isUrgent?: boolean | undefined;
  copy(signal: AbortSignal): Promise<void>;
}

/** Returns a function that turns the current copies into jobs. A new key starts a new schedule. */
export function createCertificateCopySchedule(
  times = CERTIFICATE_COPY_TIMES_MS,
): (copies: readonly RepeatedCopy[]) => ScheduledJob[] {
  let next = new Map<string, { due: number; gap: number }>();
  const initialSchedule = (isUrgent = false) => ({
    due: Date.now() + (isUrgent ? 0 : times.first),
    gap: times.first,
  });
  return (copies) => {
    // A clock that was set back must not postpone the copy. The capped time is stored, because a
    // time that is recomputed from now would never be reached.
    const latest = Date.now() + times.every;
    const capped = ({ due, gap }: { due: number; gap: number }) => ({ due: Math.min(due, latest), gap });
    next = new Map(
      copies.map(({ key, isUrgent }) => [key, capped(next.get(key) ?? initialSchedule(isUrgent))]),
    );
    return copies.map(({ key, subject, copy }) => {
      const { due, gap } = next.get(key) ?? initialSchedule();
      return {
        key,
        subject,
        waitsForLock: false,
        due,
        retry: { first: times.first, longest: times.retry },
        run: async (signal) => {
          await copy(signal);
          next.set(key, { due: Date.now() + gap, gap: Math.min(gap * 2, times.every) });
          return 'done';
        },
      };
    });
  };
}
