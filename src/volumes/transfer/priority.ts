import { AsyncLocalStorage } from 'node:async_hooks';
import { backgroundEnvironment } from '../../lib/command.ts';
import { sleep } from '../../lib/sleep.ts';
import type { RateLimiter } from './rate-limiter.ts';

/** The start of the operation ID of a scheduled replication. Its receiver gets no other sign of it. */
export const REPLICATION_ID_PREFIX = 'replicate-';

const currentTransfer = new AsyncLocalStorage<{ yields: boolean }>();

/** Runs a transfer whose btrfs commands have the priority of an app, until it calls `yieldToApps`. */
export const withOwnPriority = <T>(transfer: () => Promise<T>): Promise<T> =>
  currentTransfer.run({ yields: false }, transfer);

/** Makes the later btrfs commands of this transfer background work. No stopped app may be waiting for them. */
export function yieldToApps(): void {
  const transfer = currentTransfer.getStore();
  if (transfer) transfer.yields = true;
}

export const isScheduledReplication = (mandate: { fence: number | null; operation: string }): boolean =>
  mandate.fence === null && mandate.operation.startsWith(REPLICATION_ID_PREFIX);

/** Returns the variables to add for a btrfs command of the calling transfer. */
export const transferEnvironment = (): Readonly<Record<string, string>> =>
  currentTransfer.getStore()?.yields ? backgroundEnvironment : {};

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
      return await pace(bytes, signal);
    },
  };
}
