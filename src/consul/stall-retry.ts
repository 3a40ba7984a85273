import { asCoveyError } from '../lib/errors.ts';
import { sleep } from '../lib/sleep.ts';
import { STALL_LIMIT_MS, toleratesStalls } from '../lib/stalls.ts';

const RETRY_MS = 250;

/**
 * Within `tolerateStalls`, repeats a request for as long as a paused server can make Consul unavailable.
 * Otherwise it sends the request once. A failed write may have been applied, so the caller must handle a
 * repetition of it. Errors: the last one of `request`.
 */
export async function retryWhileConsulStalls<T>(request: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  let firstFailureAt: number | undefined;
  for (;;) {
    try {
      return await request();
    } catch (thrown) {
      // The first attempt does not count, because this process may have been paused during it.
      firstFailureAt ??= performance.now();
      const hasTime = performance.now() - firstFailureAt < STALL_LIMIT_MS;
      if (asCoveyError(thrown).code !== 'unavailable' || !hasTime || !toleratesStalls()) throw thrown;
      await sleep(RETRY_MS, signal);
      if (signal?.aborted) throw thrown;
    }
  }
}
