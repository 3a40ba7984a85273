import { asCoveyError } from '../lib/errors.ts';
import { sleep } from '../lib/sleep.ts';
import { STALL_LIMIT_MS, toleratesStalls } from '../lib/stalls.ts';
import type { ConsulErrorCause } from './client.ts';

const RETRY_MS = 250;

/**
 * Within `tolerateStalls`, repeats a request for as long as a paused server can make Consul unavailable.
 * Otherwise it repeats only a request that has timed out, and only once: it may have gone to a leader that
 * was paused and has been replaced since. A failed write may have been applied, so the caller must handle a
 * repetition of it. Errors: the last one of `request`.
 */
export async function retryWhileConsulStalls<T>(request: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  let firstFailureAt: number | undefined;
  for (;;) {
    try {
      return await request();
    } catch (thrown) {
      const { code, cause } = asCoveyError(thrown);
      const isFirstTimeout =
        firstFailureAt === undefined && (cause as ConsulErrorCause | undefined)?.isTimeout;
      // The first attempt does not count, because this process may have been paused during it.
      firstFailureAt ??= performance.now();
      const hasTime = performance.now() - firstFailureAt < STALL_LIMIT_MS;
      if (code !== 'unavailable' || !hasTime || !(toleratesStalls() || isFirstTimeout)) throw thrown;
      await sleep(RETRY_MS, signal);
      if (signal?.aborted) throw thrown;
    }
  }
}
