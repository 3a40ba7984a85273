import { CoveyError } from '../../lib/errors.ts';

export const MAX_SEARCH_LINES = 10_000;

/** Errors: `invalid`. */
export function parseLimit(
  tail: number | null | undefined,
  fallback: number,
  most = MAX_SEARCH_LINES,
): number {
  const limit = tail ?? fallback;
  if (limit >= 0 && limit <= most) return limit;
  throw new CoveyError('invalid', `\`--tail\` must be between 0 and ${most}, but is ${limit}.`, {
    hint: 'To see earlier entries, add `--until`.',
  });
}

export const byTime = (one: { time: string }, other: { time: string }): number =>
  Number(one.time > other.time) - Number(one.time < other.time);

/** Returns the last entries by time, oldest first. */
export const newestOf = <Entry extends { time: string }>(entries: readonly Entry[], limit: number): Entry[] =>
  entries.toSorted(byTime).slice(Math.max(0, entries.length - limit));
