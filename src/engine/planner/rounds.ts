/**
 * The most times that a running app's volumes are sent: the full copy and four incremental rounds.
 * Rounds that only halve the remainder reduce 2 GB to 125 MB by then. If that is not enough, the
 * app writes too much for more rounds to help.
 */
export const MAX_SEND_ROUNDS = 5;

/**
 * Up to this size, another round is not worthwhile. The transfer takes a fraction of a second,
 * about as long as any round needs for its snapshot, connection and confirmation.
 */
const NEGLIGIBLE_BYTES = 16 * 1024 * 1024;

/**
 * Returns whether to send the writes of the last round while the app is still running. `sent` lists
 * the bytes of each round so far. Rounds shrink as long as the app writes more slowly than the data
 * is sent. If a round was more than half the size of the previous one, the next would gain little.
 */
export function isWorthAnotherRound(sent: readonly number[], maxRounds: number): boolean {
  const last = sent.at(-1) ?? 0;
  const before = sent.at(-2) ?? Number.POSITIVE_INFINITY;
  return sent.length < maxRounds && last > NEGLIGIBLE_BYTES && last < before / 2;
}
