import { sleep } from '../../lib/sleep.ts';
import type { RateLimiter } from './rate-limiter.ts';

/** Lets the background transfers of a node give way to its replications and operations. */
export interface TransferPriority {
  /** Runs a transfer that background transfers give way to. */
  foreground<T>(transfer: () => Promise<T>): Promise<T>;
  /** The rate limit for background transfers. */
  backgroundPace: RateLimiter;
}

/** A frame waits at most this long, so that constant replication does not stop the copy entirely. */
const MAX_FRAME_DELAY_MS = 500;

export function createTransferPriority(pace: RateLimiter): TransferPriority {
  let running = 0;
  /** Aborts when the last foreground transfer has finished. */
  let busy = new AbortController();
  return {
    async foreground(transfer) {
      if (running++ === 0) busy = new AbortController();
      try {
        return await transfer();
      } finally {
        if (--running === 0) busy.abort();
      }
    },
    async backgroundPace(bytes, signal) {
      if (running > 0) await sleep(MAX_FRAME_DELAY_MS, AbortSignal.any([signal, busy.signal])); // the delay is intended
      await pace(bytes, signal);
    },
  };
}
