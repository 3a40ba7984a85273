import { asCoveyError, type CoveyError } from '../lib/errors.ts';
import { backoffDelay } from '../lib/retry.ts';
import { sleep } from '../lib/sleep.ts';
import type { ConsulCallOptions, ConsulClient } from './client.ts';

/** Reports the health of a watch. */
export interface WatchCallbacks {
  /** Called when an attempt fails. The watch retains its last value and retries. */
  onError?: ((error: CoveyError) => void) | undefined;
  onRecover?: (() => void) | undefined;
}

/** The parameters of one request of a blocking query. */
export interface BlockingQueryOptions extends ConsulCallOptions {
  index?: string;
  wait: string;
  /** Lets any server respond from its own copy, including the one on this node. */
  stale?: boolean;
  /** Requires a response from the leader, after it has applied all earlier writes. */
  consistent?: boolean;
}

// A silently dead connection goes unnoticed for this long, and repeating a request is cheap.
const WAIT_S = 30;
// Consul adds a jitter of up to wait/16, and holds a request for 7 s while it has no leader.
const DEADLINE_MS = (WAIT_S + WAIT_S / 16 + 10) * 1000;
const RETRY_BACKOFF = { first: 50, longest: 1000 };
// A blocking query may return immediately without a change, so requests are rate limited.
const BURST = 50;
const REFILL_PER_S = 50;

/**
 * Yields every response of a blocking query, the first one immediately. It returns only when the
 * signal aborts, and never throws. A response does not imply a change, so the caller must compare.
 * A response that `read` rejects is treated as a failed attempt.
 *
 * It follows Consul's rules for clients: reset the index if it goes backwards (only if `ordered`,
 * because event indexes have no order), ignore an index below 1, drop the index after an error, and
 * limit the request rate.
 *
 * The first request, and the first after an error, is a consistent read from the leader. A server
 * that has just started may have incomplete data, and a new leader may have none at first. Later
 * requests block on this node's own server, because a request that blocks on a partitioned leader
 * reveals the partition only after 20 s.
 */
export async function* blockingQuery<T>(
  consul: ConsulClient,
  run: (options: BlockingQueryOptions) => Promise<unknown>,
  read: (body: unknown) => T,
  signal: AbortSignal,
  { onError, onRecover, ordered = true }: WatchCallbacks & { ordered?: boolean } = {},
): AsyncGenerator<{ index: string; value: T }> {
  let index: string | undefined;
  let failures = 0;
  const throttle = createRateLimiter(signal);
  while (!signal.aborted) {
    try {
      const response = await consul.call(
        (options) =>
          run({
            ...options,
            wait: `${WAIT_S}s`,
            ...(index === undefined ? { consistent: true } : { index, stale: true }),
          }),
        { signal, timeoutMs: DEADLINE_MS, isBlocking: true },
      );
      const value = read(response.body);
      if (failures > 0) onRecover?.();
      failures = 0;
      const next = String(response.headers['x-consul-index'] ?? '');
      const previous = index;
      index = nextBlockingIndex(previous, next, ordered);
      // Either the server lags behind or the store was restored. Query the leader to find out.
      if (ordered && previous !== undefined && index === undefined) {
        await throttle();
        continue;
      }
      yield { index: next, value };
      await throttle();
    } catch (error) {
      if (signal.aborted) return;
      onError?.(asCoveyError(error));
      index = undefined;
      await sleep(backoffDelay(++failures, RETRY_BACKOFF) * (0.75 + Math.random() / 2), signal);
    }
  }
}

/** Returns the index for the next request, or undefined to start over. Exported for its test. */
export function nextBlockingIndex(
  previous: string | undefined,
  next: string,
  ordered: boolean,
): string | undefined {
  if (!/^[1-9]\d*$/.test(next)) return undefined;
  if (ordered && previous !== undefined && BigInt(next) < BigInt(previous)) return undefined;
  return next;
}

/** A token bucket. It delays requests only at a rate that indicates a busy loop. */
function createRateLimiter(signal: AbortSignal): () => Promise<void> {
  let tokens = BURST;
  let last = performance.now();
  return async () => {
    const now = performance.now();
    tokens = Math.min(BURST, tokens + ((now - last) / 1000) * REFILL_PER_S) - 1;
    last = now;
    if (tokens < 0) await sleep((-tokens / REFILL_PER_S) * 1000, signal);
  };
}
