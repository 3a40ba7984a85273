import { getHeapStatistics } from 'node:v8';
import { isHoldFinished } from '../app/hold.ts';
import type { ClusterView } from '../cluster/view.ts';
import { poll } from '../lib/retry.ts';

const CHECK_INTERVAL_MS = 10_000;
/** The peer is idle if it has used less than this share of a core since the last check. */
const IDLE_CPU_SHARE = 0.05;
/** A collection takes time in proportion to the heap, so the threshold is a ratio. */
const MAX_HEAP_GROWTH = 1.35;
/**
 * An idle peer also collects after this many checks. A collection returns the free pages that past
 * work has left, and V8 discards the bytecode of a function only after several collections without a call.
 */
export const MAX_CHECKS_BETWEEN_COLLECTIONS = 12;

/** The state of the process. Tests replace it. */
export interface HeapRuntime {
  cpuMs(): number;
  heapBytes(): number;
  collect(): void;
}

const nodeRuntime: HeapRuntime = {
  cpuMs: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1000;
  },
  heapBytes: () => getHeapStatistics().used_heap_size,
  // The function exists only with the option `--expose-gc`, which the Dockerfile sets. This
  // flavor also compacts the heap and returns the free pages.
  collect: () => globalThis.gc?.({ type: 'major', flavor: 'last-resort' }),
};

/** Returns a periodic check that collects garbage if the peer is idle and a collection is due. */
export function createIdleCollector(
  { cpuMs, heapBytes, collect }: HeapRuntime,
  isHoldingRequests: () => boolean,
): () => void {
  let lastCpuMs = cpuMs();
  let liveBytes = 0;
  let checks = 0;
  return () => {
    const isIdle = cpuMs() - lastCpuMs < IDLE_CPU_SHARE * CHECK_INTERVAL_MS && !isHoldingRequests();
    liveBytes = Math.min(liveBytes, heapBytes());
    checks += 1;
    const isDue = heapBytes() > liveBytes * MAX_HEAP_GROWTH || checks >= MAX_CHECKS_BETWEEN_COLLECTIONS;
    if (isIdle && isDue) {
      collect();
      checks = 0;
      liveBytes = heapBytes();
    }
    lastCpuMs = cpuMs();
  };
}

/**
 * Keeps the heap of an idle peer small, until the signal aborts. A busy peer lets its heap grow to
 * twice the live data, because a lower limit makes route changes and transfers several times slower.
 */
export async function collectGarbageWhileIdle(
  view: () => ClusterView | undefined,
  signal: AbortSignal,
): Promise<void> {
  const check = createIdleCollector(nodeRuntime, () =>
    [...(view()?.holds?.values() ?? [])].some((hold) => !isHoldFinished(hold)),
  );
  await poll(check, { intervalMs: CHECK_INTERVAL_MS, waitsFirst: true }, signal);
}
