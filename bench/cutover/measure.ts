import { setTimeout as pause } from 'node:timers/promises';
import { until } from '../../lab/run.ts';
import type { DrillTarget } from '../../src/drill/connections/client.ts';
import { openDrillLanes } from '../../src/drill/lanes.ts';
import { startDrillLoad } from '../../src/drill/load.ts';
import type { DrillSample } from '../../src/drill/report.ts';
import type { StepTimes } from './commands.ts';

/** The load continues for this long after the site is back, so that late failures are counted too. */
const COOL_DOWN_MS = 1_000;

const RECOVERY_TIMEOUT_MS = 60_000;

/** An operation to run while an app's site is under load. */
export interface Scenario {
  targets: readonly DrillTarget[];
  /** Runs before the load starts. */
  prepare?(): Promise<void>;
  run(): Promise<StepTimes>;
}

export interface MeasuredRun {
  samples: DrillSample[];
  failures: DrillSample[];
  durationMs: number;
  /** See `longestOutage`. */
  longestWaitMs: number;
  steps: StepTimes;
}

/** Runs a scenario once while its site gets `rate` requests per second. */
export async function measureRun(
  scenario: Scenario,
  rate: number,
  signal: AbortSignal,
): Promise<MeasuredRun> {
  await scenario.prepare?.();
  const lanes = await openDrillLanes(scenario.targets, { signal, probeIntervalMs: 0 });
  const samples: DrillSample[] = [];
  const load = startDrillLoad({ lanes, rate, onSample: (sample) => samples.push(sample) }, 'bench');
  let steps: StepTimes;
  let durationMs: number;
  try {
    await load.waitForAllLanes(signal);
    const startedAt = performance.now();
    steps = await scenario.run();
    durationMs = performance.now() - startedAt;
    // An outage can outlast the command, and `longestOutage` needs the request that ends it.
    load.mark('after');
    await until(
      async () => samples.find(({ phase, problem }) => phase === 'after' && problem === undefined),
      {
        timeout: RECOVERY_TIMEOUT_MS,
        every: 50,
        signal,
        describe: () => `The site does not respond correctly ${RECOVERY_TIMEOUT_MS / 1000} s after the run.`,
      },
    );
    await pause(COOL_DOWN_MS, undefined, { signal });
  } finally {
    await load.stop({ drop: signal.aborted });
  }
  const failures = samples.filter(({ problem }) => problem !== undefined);
  return { samples, failures, durationMs, longestWaitMs: longestOutage(samples), steps };
}

/**
 * Returns the longest wait, in milliseconds, of a client that retries until it gets a response:
 * from the start of the first failed request to the end of the next successful one.
 */
function longestOutage(samples: readonly DrillSample[]): number {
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
