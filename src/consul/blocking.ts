import { asCoveyError, type CoveyError } from '../lib/errors.ts';
import { backoffDelay } from '../lib/retry.ts';
import { sleep } from '../lib/sleep.ts';
import type { CallOptions, ConsulClient } from './client.ts';

/** What a watch tells besides its values. */
export interface WatchCallbacks {
  /** An attempt failed; the watch keeps its last value and goes on trying. */
  onError?: ((error: CoveyError) => void) | undefined;
  onRecover?: (() => void) | undefined;
}

/** The query string of one round of a blocking query. */
export interface BlockingOptions extends CallOptions {
  index?: string;
  wait: string;
  /** Any server may answer from what it knows, the node's own too. */
  stale?: boolean;
  /** The leader answers, once it knows all that was written. */
  consistent?: boolean;
}

// So long a connection that has gone dumb costs; to ask again costs nothing.
const WAIT_S = 30;
// Consul adds up to wait/16 of its own, and holds a request for 7 s while it has no leader.
const DEADLINE_MS = (WAIT_S + WAIT_S / 16 + 10) * 1000;
const RETRY_BACKOFF = { first: 50, longest: 1000 };
// Blocking queries may return at once, without a change: never ask in a hot loop.
const BURST = 50;
const REFILL_PER_S = 50;

/**
 * Every answer of a blocking query, the first at once; ends by the signal alone, without an error.
 * An answer is no proof of a change: the caller compares. One that `read` can't read counts as an
 * error.
 * It follows Consul's rules for clients: the index starts over when it goes backwards (`ordered`;
 * events have indexes without an order), an index below 1 counts as none, an error drops the index,
 * and the rounds are limited in rate.
 * The first round, and the one after an error, asks the leader for what is certain: a server that
 * has just started may know little, and a new leader nothing at first. Later ones wait at the own
 * server of the node: a wait at a leader that is cut off shows it after 20 s only.
 */
export async function* blockingQuery<T>(
  consul: ConsulClient,
  run: (options: BlockingOptions) => Promise<unknown>,
  read: (body: unknown) => T,
  signal: AbortSignal,
  { onError, onRecover, ordered = true }: WatchCallbacks & { ordered?: boolean } = {},
): AsyncGenerator<{ index: string; value: T }> {
  let index: string | undefined;
  let failures = 0;
  const pace = pacer(signal);
  while (!signal.aborted) {
    try {
      const answer = await consul.call(
        (options) =>
          run({
            ...options,
            wait: `${WAIT_S}s`,
            ...(index === undefined ? { consistent: true } : { index, stale: true }),
          }),
        { signal, timeoutMs: DEADLINE_MS, waits: true },
      );
      const value = read(answer.body);
      if (failures > 0) onRecover?.();
      failures = 0;
      const next = String(answer.headers['x-consul-index'] ?? '');
      const before = index;
      index = nextIndex(before, next, ordered);
      // A server that lags behind, or a store that was restored: the leader knows which.
      if (ordered && before !== undefined && index === undefined) {
        await pace();
        continue;
      }
      yield { index: next, value };
      await pace();
    } catch (error) {
      if (signal.aborted) return;
      onError?.(asCoveyError(error));
      index = undefined;
      await sleep(backoffDelay(++failures, RETRY_BACKOFF) * (0.75 + Math.random() / 2), signal);
    }
  }
}

/** The index to ask with next, undefined to start over. Exported for its test. */
export function nextIndex(previous: string | undefined, next: string, ordered: boolean): string | undefined {
  if (!/^[1-9]\d*$/.test(next)) return undefined;
  if (ordered && previous !== undefined && BigInt(next) < BigInt(previous)) return undefined;
  return next;
}

/** A token bucket: waits only when rounds come faster than anything but a loop would make them. */
function pacer(signal: AbortSignal): () => Promise<void> {
  let tokens = BURST;
  let last = performance.now();
  return async () => {
    const now = performance.now();
    tokens = Math.min(BURST, tokens + ((now - last) / 1000) * REFILL_PER_S) - 1;
    last = now;
    if (tokens < 0) await sleep((-tokens / REFILL_PER_S) * 1000, signal);
  };
}
