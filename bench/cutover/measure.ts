import { setTimeout as pause } from 'node:timers/promises';
import { openDrillLanes } from '../../src/drill/lanes.ts';
import { startDrillLoad } from '../../src/drill/load.ts';
import type { DrillSample } from '../../src/drill/report.ts';
import type { Scenario } from './stage.ts';

/**
 * How long the load continues after each run, so that failures just after the operation are
 * attributed to it.
 */
const COOL_DOWN_MS = 1_000;

/** The results of one scenario that was run repeatedly under load. */
export interface Measurement {
  samples: DrillSample[];
  /** The duration of each run, in milliseconds. */
  durations: number[];
  /** The bytes that each run sent between nodes. */
  sentBytes: number[];
}

/**
 * Repeats a scenario under load. Stops after `times` runs if that is set, and otherwise once each
 * connection type has made `requests` requests.
 */
export async function measureUnderLoad(
  { targets, run }: Scenario,
  { rate, requests, times }: { rate: number; requests: number; times?: number },
  signal: AbortSignal,
): Promise<Measurement> {
  const lanes = await openDrillLanes(targets, { signal });
  const ways = new Set(lanes.map(({ client }) => client.way));
  const measured: Measurement = { samples: [], durations: [], sentBytes: [] };
  const { samples, durations, sentBytes } = measured;
  const isEnough = () => {
    if (times !== undefined) return durations.length >= times;
    return [...ways].every((way) => samples.filter((sample) => sample.way === way).length >= requests);
  };
  const load = startDrillLoad({ lanes, rate, onSample: (sample) => samples.push(sample) }, 'bench');
  try {
    await load.waitForAllLanes(signal);
    while (!isEnough()) {
      const startedAt = performance.now();
      sentBytes.push((await run()).sentBytes);
      durations.push(performance.now() - startedAt);
      await pause(COOL_DOWN_MS, undefined, { signal }); // A deliberate delay; see COOL_DOWN_MS.
    }
  } finally {
    await load.stop({ drop: signal.aborted });
  }
  return measured;
}

/**
 * Returns the longest wait, in milliseconds, of a client that retries until it gets a response:
 * from the start of the first failed request to the end of the next successful one.
 */
export function longestOutage(samples: readonly DrillSample[]): number {
  let longest = 0;
  let since: number | undefined;
  for (const { at, wait, problem } of samples.toSorted((a, b) => a.at - b.at)) {
    if (problem !== undefined) since ??= at;
    else {
      longest = Math.max(longest, at + wait - (since ?? at));
      since = undefined;
    }
  }
  return longest;
}
