import type { DrillTarget } from '../../../src/drill/connections/client.ts';
import { openDrillLanes } from '../../../src/drill/lanes.ts';
import { startDrillLoad } from '../../../src/drill/load.ts';

/** A request that takes longer than this was waiting for a CPU. */
const MAX_WAIT_MS = 100;
const MIN_RATE = 20;

/**
 * Returns a rate in requests per second, at most `maxRate`, that this machine serves without delay.
 * A test that measures the cost of a reload must not exceed it: in-flight requests would queue for
 * the CPUs and finally be cut off.
 *
 * The rate holds only while the machine's other load stays the same. Tests that use it need no lab,
 * but they belong in test/full, because no other suite runs beside that one.
 */
export async function sustainableRate(
  targets: readonly DrillTarget[],
  maxRate: number,
  signal: AbortSignal,
): Promise<number> {
  for (let rate = maxRate; rate > MIN_RATE; rate = Math.floor(rate / 2)) {
    const waits: number[] = [];
    const enough = Promise.withResolvers<void>();
    const onSample = ({ wait }: { wait: number }) => {
      if (waits.push(wait) >= 2 * rate) enough.resolve();
    };
    const load = startDrillLoad(
      { lanes: await openDrillLanes(targets, { signal, probeIntervalMs: 0 }), rate, onSample },
      'trial',
    );
    await load.waitForAllLanes(signal);
    await enough.promise;
    await load.stop();
    // Use only the samples of the second second, because the first one includes opening
    // connections.
    const steadyWaits = waits.slice(rate, 2 * rate).sort((a, b) => a - b);
    if ((steadyWaits[Math.floor(0.9 * rate)] ?? 0) < MAX_WAIT_MS) return rate;
  }
  return MIN_RATE;
}
