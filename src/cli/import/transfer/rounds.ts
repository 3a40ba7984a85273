const MAX_ROUNDS = 10;

/** After a round this short, another one would not reduce the downtime noticeably. */
const SHORT_ROUND_MS = 1_000;

/** A round that takes more than this share of the previous one is no longer shrinking. */
const SHRINKING_SHARE = 0.7;

/**
 * Whether another round while the app runs would shorten the last one. A round copies the changes
 * that were made during the previous round.
 * @param durations the milliseconds of the finished rounds
 */
export function needsAnotherRound(durations: readonly number[]): boolean {
  const [last, previous] = durations.toReversed();
  if (last === undefined) return true;
  if (last < SHORT_ROUND_MS || durations.length >= MAX_ROUNDS) return false;
  return previous === undefined || last < previous * SHRINKING_SHARE;
}
