/** The number of wake-ups is random in this range, so that not all nodes write at the same time. */
const TOLERATED_WAKEUPS = { min: 3, max: 15 };
const MIN_WRITE_INTERVAL_MS = 60_000;

/**
 * Stops a watch on a prefix without keys from returning after every unrelated write. For such a
 * prefix, Consul uses the index of the complete store, unless it has the tombstone of a deleted key
 * there. A tombstone lasts for 15 minutes.
 * @returns a function to call with each response of the watch
 */
export function createEmptyWatchDamper(
  writeTombstone: () => Promise<unknown>,
): (response: { index: string; isEmpty: boolean }) => void {
  const { min, max } = TOLERATED_WAKEUPS;
  const tolerated = min + Math.random() * (max - min);
  let lastIndex = '';
  let wakeups = 0;
  let writtenAt = Number.NEGATIVE_INFINITY;
  return ({ index, isEmpty }) => {
    wakeups = isEmpty && index !== lastIndex ? wakeups + 1 : 0;
    lastIndex = index;
    if (wakeups < tolerated || performance.now() - writtenAt < MIN_WRITE_INTERVAL_MS) return;
    wakeups = 0;
    writtenAt = performance.now();
    // The watch is correct without the tombstone, and reports an unavailable Consul itself.
    writeTombstone().catch(() => undefined);
  };
}
