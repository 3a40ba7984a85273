import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import type { StartOutcome } from './start-outcome.ts';

export interface CutoverSteps {
  app: string;
  host: string;
  /** The command with which the user can restart the old app. */
  restartCommand: string;
  note(text: string): void;
  /** Everything that precedes the stop and that `restartOld` undoes. */
  prepareStop(): Promise<void>;
  stopOld(): Promise<void>;
  copyRest(): Promise<void>;
  /** @param onRefused is called before an error that proves that the cluster has started nothing */
  startNew(onRefused: () => void): Promise<void>;
  resolveStart(): Promise<StartOutcome>;
  restartOld(): Promise<void>;
}

export interface Downtime {
  downtimeMs: number;
  stopMs: number;
  copyMs: number;
  startMs: number;
}

/**
 * Stops the old app, copies the rest and starts the new one. After a failure the old app is
 * restarted, but only once the new one is known not to run.
 */
export async function cutOver(steps: CutoverSteps, now = () => performance.now()): Promise<Downtime> {
  const times: number[] = [];
  let mayHaveStarted = false;
  try {
    await steps.prepareStop();
    times.push(now());
    await steps.stopOld();
    times.push(now());
    await steps.copyRest();
    times.push(now());
    mayHaveStarted = true;
    await steps.startNew(() => {
      mayHaveStarted = false;
    });
  } catch (thrown) {
    const failure = asCoveyError(thrown);
    if (!mayHaveStarted || (await resolveOrExplain(steps, failure)) === 'not-started')
      throw await restartAfter(steps, failure);
  }
  const [began = 0, stopped = 0, copied = 0, started = 0] = [...times, now()].map(Math.round);
  return {
    downtimeMs: started - began,
    stopMs: stopped - began,
    copyMs: copied - stopped,
    startMs: started - copied,
  };
}

type RecoverySteps = Pick<CutoverSteps, 'app' | 'host' | 'restartCommand' | 'note' | 'resolveStart'>;

/** @throws CoveyError `unavailable` if the outcome stays unknown */
export async function resolveOrExplain(steps: RecoverySteps, failure?: CoveyError): Promise<StartOutcome> {
  const { app, host, restartCommand } = steps;
  steps.note(`Checking whether ${app} has started in the cluster.`);
  try {
    return await steps.resolveStart();
  } catch (thrown) {
    const sentences = [
      ...(failure ? [failure.message] : []),
      `Cannot determine whether ${app} runs in the cluster, so the old app on ${host} STAYS STOPPED.`,
      asCoveyError(thrown).message,
    ];
    throw new CoveyError('unavailable', joinSentences(sentences), {
      cause: thrown,
      hint: `Run the same command again when the cluster is reachable. If you are sure that ${app} does not run there, restart the old app with \`${restartCommand}\`.`,
    });
  }
}

/** Restarts the old app, and returns the error to report. */
async function restartAfter(steps: CutoverSteps, failure: CoveyError): Promise<CoveyError> {
  const { app, host, restartCommand } = steps;
  steps.note(`Restarting the old app on ${host}.`);
  try {
    await steps.restartOld();
  } catch (thrown) {
    const sentences = [
      failure.message,
      `The old app on ${host} COULD NOT BE RESTARTED.`,
      asCoveyError(thrown).message,
    ];
    return new CoveyError('failed', joinSentences(sentences), {
      cause: failure,
      hint: `Restart it with \`${restartCommand}\`, or run the same command again.`,
    });
  }
  return resumableError(failure, app, `The old app on ${host} was restarted.`);
}

/** Adds the state of the old app and the way to resume to an error. */
export function resumableError(failure: CoveyError, app: string, state: string): CoveyError {
  const resume = `Run the same command again to resume, or \`covey app destroy ${app}\` to abandon the import.`;
  return new CoveyError(failure.code, joinSentences([failure.message, state]), {
    cause: failure,
    hint: failure.hint === undefined ? resume : `${failure.hint} ${resume}`,
  });
}
