import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

// Buffers are outside the heap, so they do not fill the young generation, but V8 counts them against
// the limit of the old one. A transfer would therefore start a full collection every few
// chunks, which costs more CPU time than the transfer itself.

/** A chunk is copied up to four times, so this leaves up to 16 MiB of garbage. */
export const COLLECTION_INTERVAL_BYTES = 4 * 1024 * 1024;

/** The time after the last collection at which the usual limit applies again. */
export const RAISED_LIMIT_DURATION_MS = 5_000;

/** The same as in the Dockerfile. */
const USUAL_GROWTH_PERCENT = 100;
const RAISED_GROWTH_PERCENT = 200;

/** The controls of V8's garbage collector. Tests replace them. */
interface GarbageCollector {
  collectYoungGeneration(): void;
  /** Sets how much the heap may grow after each later full collection. */
  setGrowthPercent(percent: number): void;
}

let collectGarbage = globalThis.gc;

/** The CLI cannot pass options to Node.js, and V8 adds the function only to new contexts. */
function exposeGc(): typeof globalThis.gc {
  setFlagsFromString('--expose-gc');
  return runInNewContext('globalThis.gc');
}

const v8Collector: GarbageCollector = {
  collectYoungGeneration() {
    collectGarbage ??= exposeGc();
    collectGarbage?.({ type: 'minor' });
  },
  setGrowthPercent: (percent) => setFlagsFromString(`--heap-growing-percent=${percent}`),
};

/**
 * Returns a function to call with the size of each chunk of a transfer. It frees the buffers
 * with cheap collections of the young generation, and raises the heap's limit.
 */
export function createTransferGc(collector = v8Collector): (bytes: number) => void {
  let uncollectedBytes = 0;
  let timer: NodeJS.Timeout | undefined;
  function restoreLimit(): void {
    timer = undefined;
    collector.setGrowthPercent(USUAL_GROWTH_PERCENT);
  }
  return (bytes) => {
    uncollectedBytes += bytes;
    if (uncollectedBytes < COLLECTION_INTERVAL_BYTES) return;
    uncollectedBytes = 0;
    if (timer === undefined) collector.setGrowthPercent(RAISED_GROWTH_PERCENT);
    clearTimeout(timer);
    timer = setTimeout(restoreLimit, RAISED_LIMIT_DURATION_MS).unref();
    collector.collectYoungGeneration();
  };
}

/** Counts the bytes of all transfers of this process, which share one heap. */
export const countTransferredBytes = createTransferGc();
