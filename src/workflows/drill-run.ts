import type { DrillLane } from '../drill/lanes.ts';
import { startDrillLoad } from '../drill/load.ts';
import { createDrillRecorder, type DrillSample, type DrillSummary } from '../drill/report.ts';
import type { App__Output as App } from '../generated/covey/v1/App.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences, singleLine } from '../lib/output-block.ts';
import { sleepOrThrow } from '../lib/sleep.ts';
import type { Drill, DrillPhase } from './drill-plan.ts';

/** The front end of a drill, which runs its operations and displays its progress. */
export interface DrillDriver {
  signal: AbortSignal;
  /** Runs a deploy, and returns the bytes of volume data that were transferred between nodes. */
  deploy(request: object): Promise<number>;
  /** Returns the app's current master. */
  master(): Promise<string>;
  /** Called before each phase. `home` is the move back after a failed drill. */
  onPhase(next: { phase: DrillPhase['phase'] | 'home'; master: string }): void;
  onSample?(sample: DrillSample): void;
}

/** Failures within this time after an operation are attributed to that operation. */
const COOLDOWN_MS = 1_000;

/** The load runs for this long before the first operation, to measure the app's baseline. */
const BASELINE_MS = 2_000;

/**
 * Runs all phases under load, and writes the results into `drill`. Stops at the first failed phase.
 * @returns the error that stopped the drill, if any
 */
export async function runDrill(
  drill: Drill,
  { app, lanes, driver }: { app: App; lanes: readonly DrillLane[]; driver: DrillDriver },
): Promise<CoveyError | undefined> {
  const { signal } = driver;
  const { phases, rate } = drill;
  const recorder = createDrillRecorder(drill.nodes.map(({ node }) => node));
  const onSample = (sample: DrillSample) => {
    recorder.add(sample);
    driver.onSample?.(sample);
  };
  const load = startDrillLoad({ lanes, rate, onSample }, BASELINE_PHASE);
  let failure: CoveyError | undefined;
  try {
    await load.waitForAllLanes(signal);
    await sleepOrThrow(BASELINE_MS, signal); // The delay is the measurement period.
    assertBaselineHealthy(recorder.summary(BASELINE_PHASE), rate);
    for (const phase of phases) {
      load.mark(phase.phase);
      driver.onPhase(phase);
      await runPhase(phase, app, driver);
      await sleepOrThrow(COOLDOWN_MS, signal); // The delay is the measurement period.
    }
  } catch (thrown) {
    failure = asCoveyError(signal.aborted ? signal.reason : thrown);
  } finally {
    await load.stop({ drop: signal.aborted });
  }
  for (const phase of phases) Object.assign(phase, recorder.summary(phase.phase));
  Object.assign(drill, {
    before: recorder.summary(BASELINE_PHASE),
    all: recorder.summary(),
    nodes: recorder.nodes(),
    failures: recorder.failures(),
  });
  return failure;
}

const BASELINE_PHASE = 'before';

/** Failures that the load alone causes must not be attributed to the operations. */
function assertBaselineHealthy({ requests, failed }: DrillSummary, rate: number): void {
  if (failed === 0) return;
  throw new CoveyError(
    'refused',
    `${failed} of ${requests} requests failed before the drill changed anything.`,
    {
      hint: `Use a lower \`--rate\`. The app or this machine cannot handle ${rate} requests per second.`,
    },
  );
}

async function runPhase(phase: DrillPhase, app: App, driver: DrillDriver): Promise<void> {
  const startedAt = performance.now();
  phase.state = 'failed';
  try {
    // Moves wait for the lock, so that the drill finishes even if another operation intervenes.
    phase.sentBytes = await deploy(app, phase, phase.phase !== 'redeploy', driver);
    phase.state = 'done';
  } finally {
    phase.operationMs = Math.round(performance.now() - startedAt);
  }
}

/** Deploys the running commit, and returns the bytes of volume data that were transferred. */
const deploy = (
  { repo, branch }: App,
  { master, slave }: Pick<App, 'master' | 'slave'>,
  wait: boolean,
  driver: DrillDriver,
): Promise<number> => driver.deploy({ repo, branch, master, slave, wait, sameCommit: true });

/**
 * Makes one attempt to move the app back after a failed drill, unless the drill was aborted.
 * @returns the failure, with a hint on how to move the app back if it may still be elsewhere
 */
export async function moveBackAfterDrill(
  { phases }: Drill,
  app: App,
  failure: CoveyError,
  driver: DrillDriver,
): Promise<CoveyError> {
  const { name, master, slave } = app;
  if (!phases.some(({ phase, state }) => phase !== 'redeploy' && state !== 'planned')) return failure;
  // `--no-replica` would end the rebuilds of an app that is only waiting for a replica.
  const moveCommand = `covey move ${name} --to ${master}${slave && ` --replica ${slave}`} --same-commit`;
  // The undo of the aborted operation will finish after this command has exited.
  if (driver.signal.aborted)
    return withHint(
      failure,
      `Run \`covey app show ${name}\`. If the app is not on ${master}, run \`${moveCommand}\`.`,
    );
  try {
    if ((await driver.master()) === master) return failure;
    driver.onPhase({ phase: 'home', master });
    await deploy(app, app, true, driver);
    return failure;
  } catch (thrown) {
    return withHint(
      failure,
      joinSentences([
        `Cannot move ${name} back to ${master}: ${singleLine(asCoveyError(thrown).message)}`,
        `Run \`${moveCommand}\` to retry.`,
      ]),
    );
  }
}

function withHint({ code, message, hint }: CoveyError, advice: string): CoveyError {
  return new CoveyError(code, message, { hint: hint === undefined ? advice : `${hint} ${advice}` });
}
