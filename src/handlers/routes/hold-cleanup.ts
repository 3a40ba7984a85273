import { formatHold, HANDOVER_HOLD, type Hold, isHoldFinished, parseHold } from '../../app/hold.ts';
import { HOLD_PREFIX, JOURNAL_PREFIX, lockKey } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type KvEntry, untilKeyExists } from '../../consul/kv.ts';
import type { Locks } from '../../consul/lock.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { poll } from '../../lib/retry.ts';

export interface HoldCleanupDeps extends Pick<ClusterContext, 'logger' | 'kv'> {
  locks: Pick<Locks, 'holder'>;
  /** The polling interval, in milliseconds. */
  every?: number;
  /**
   * How long a finished hold is retained, in milliseconds by this peer's clock. Held requests and
   * keep-alive connections still need it.
   */
  after?: number;
}

/** From an operation's first write to its last, the app is locked or has a journal. */
export const isInOperation = async (
  { kv, locks }: Pick<HoldCleanupDeps, 'kv' | 'locks'>,
  app: string,
  signal: AbortSignal,
): Promise<boolean> =>
  (await kv.get(`${JOURNAL_PREFIX}${app}`, { signal, consistent: true })) !== undefined ||
  (await locks.holder(lockKey(app), signal)) !== undefined;

/**
 * Removes holds that finished a while ago, and releases holds whose operation no longer exists. All
 * peers do this, which is safe because each write is a check-and-set. Runs until the signal aborts.
 */
export async function cleanUpHolds(
  { kv, locks, logger, every = 5_000, after = 60_000 }: HoldCleanupDeps,
  signal: AbortSignal,
): Promise<void> {
  /** For each hold, when this peer first saw its current version. */
  const seen = new Map<string, { index: number; since: number }>();

  const unchangedSince = ({ key, modifyIndex: index }: KvEntry): number => {
    const previous = seen.get(key);
    const since = previous?.index === index ? previous.since : performance.now();
    seen.set(key, { index, since });
    return since;
  };

  const cleanUp = async (entry: KvEntry): Promise<void> => {
    const { key, value, modifyIndex } = entry;
    const hold = parseHold(value);
    // An unreadable hold does not hold any requests.
    if (hold === undefined || isHoldFinished(hold)) {
      if (performance.now() - unchangedSince(entry) >= after) await kv.remove(key, modifyIndex, signal);
      return;
    }
    // The master may have died since.
    if (hold.operation === HANDOVER_HOLD && performance.now() - unchangedSince(entry) < after) return;
    const app = key.slice(HOLD_PREFIX.length);
    if (await isInOperation({ kv, locks }, app, signal)) return;
    const state = nextState(hold);
    const written = await kv.cas(key, formatHold({ ...hold, state }), modifyIndex, signal);
    if (written !== undefined)
      logger.warn(
        { app },
        `Releasing the app's held requests because their operation is no longer running (state: ${state})`,
      );
  };

  const cleanUpAll = async () => {
    const entries = await kv.list(HOLD_PREFIX, { signal, consistent: true });
    for (const key of seen.keys()) if (!entries.some((entry) => entry.key === key)) seen.delete(key);
    for (const entry of entries) {
      await cleanUp(entry).catch((thrown) => {
        // The next poll retries.
        if (!signal.aborted)
          logger.debug(`Cannot clean up the hold ${entry.key}: ${asCoveyError(thrown).message}`);
      });
    }
    if (entries.length === 0) await untilKeyExists(kv, HOLD_PREFIX, signal);
  };
  await poll(cleanUpAll, { intervalMs: every }, signal);
}

/**
 * Undoes one state per poll, because the receiving node must be ready before any node sends to it.
 */
function nextState({ node, from, state }: Hold): Hold['state'] {
  return node !== from && state === 'held' ? 'returning' : 'returned';
}
