import { startLoad } from '../drill/load.ts';
import type { Lane } from '../drill/look.ts';
import { newRecorder, type Sample, type Summary } from '../drill/report.ts';
import type { App__Output as App } from '../generated/covey/v1/App.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences, singleLine } from '../lib/output-block.ts';
import { sleepOrThrow } from '../lib/sleep.ts';
import type { Drill, Phase } from './drill-plan.ts';

/** Who does a drill, and tells of it. */
export interface Driller {
  signal: AbortSignal;
  /** Deploys the app so; gives how many bytes of volumes went from node to node. */
  deploy(request: object): Promise<number>;
  /** The node that the app is on now. */
  master(): Promise<string>;
  /** The app is about to go there; `home`: since the drill has failed. */
  onPhase(about: { phase: Phase['phase'] | 'home'; master: string }): void;
  onSample?(sample: Sample): void;
}

/** So long the load goes on after an operation: what goes wrong just after it belongs to it. */
const AFTER = 1_000;

/** How long the load is on the app before anything is done to it: what it does by itself shows. */
const BEFORE = 2_000;

/**
 * Does all phases under load, and fills in what became of them. One that fails is the last.
 * @returns why it ended early, if it did
 */
export async function runDrill(
  drill: Drill,
  { app, lanes, driller }: { app: App; lanes: readonly Lane[]; driller: Driller },
): Promise<CoveyError | undefined> {
  const { signal } = driller;
  const { phases, rate } = drill;
  const recorder = newRecorder(drill.nodes.map(({ node }) => node));
  const onSample = (sample: Sample) => {
    recorder.add(sample);
    driller.onSample?.(sample);
  };
  const load = startLoad({ lanes, rate, onSample }, BEFOREHAND);
  let failure: CoveyError | undefined;
  try {
    await load.underWay(signal);
    await sleepOrThrow(BEFORE, signal); // time itself is meant: see BEFORE
    assertCarried(recorder.summary(BEFOREHAND), rate);
    for (const phase of phases) {
      load.mark(phase.phase);
      driller.onPhase(phase);
      await runPhase(phase, app, driller);
      await sleepOrThrow(AFTER, signal); // time itself is meant: see AFTER
    }
  } catch (thrown) {
    failure = asCoveyError(signal.aborted ? signal.reason : thrown);
  } finally {
    await load.stop({ drop: signal.aborted });
  }
  for (const phase of phases) Object.assign(phase, recorder.summary(phase.phase));
  Object.assign(drill, {
    before: recorder.summary(BEFOREHAND),
    all: recorder.summary(),
    nodes: recorder.nodes(),
    failures: recorder.failures(),
  });
  return failure;
}

const BEFOREHAND = 'before';

/** What the load itself breaks is not to be blamed on what is done under it. */
function assertCarried({ requests, failed }: Summary, rate: number): void {
  if (failed === 0) return;
  throw new CoveyError(
    'refused',
    `${failed} of ${requests} requests failed before the drill changed anything.`,
    {
      hint: `Use a lower \`--rate\`. The app or this machine cannot handle ${rate} requests per second.`,
    },
  );
}

async function runPhase(phase: Phase, app: App, driller: Driller): Promise<void> {
  const begun = performance.now();
  phase.state = 'failed';
  try {
    // What the drill has begun it also ends, whoever else has got hold of the app in between.
    phase.sentBytes = await deploy(app, phase, phase.phase !== 'redeploy', driller);
    phase.state = 'done';
  } finally {
    phase.operationMs = Math.round(performance.now() - begun);
  }
}

/** A deploy of the commit that runs; how much of volumes went from node to node. */
const deploy = (
  { repo, branch }: App,
  { master, slave }: Pick<App, 'master' | 'slave'>,
  wait: boolean,
  driller: Driller,
): Promise<number> => driller.deploy({ repo, branch, master, slave, wait, sameCommit: true });

/**
 * After a drill that ended early: the app goes back to where it was, once, unless somebody gave the
 * drill up.
 * @returns the failure, with how the app comes back where it may not be there
 */
export async function bringHome(
  { phases }: Drill,
  app: App,
  failure: CoveyError,
  driller: Driller,
): Promise<CoveyError> {
  const { name, master, slave } = app;
  if (!phases.some(({ phase, state }) => phase !== 'redeploy' && state !== 'planned')) return failure;
  const how = `covey move ${name} --to ${master} ${slave === '' ? '--no-slave' : `--slave ${slave}`} --same-commit`;
  // What is being undone now ends later than this command.
  if (driller.signal.aborted)
    return advised(failure, `Run \`covey app ${name}\`. If the app is not on ${master}, run \`${how}\`.`);
  try {
    if ((await driller.master()) === master) return failure;
    driller.onPhase({ phase: 'home', master });
    await deploy(app, app, true, driller);
    return failure;
  } catch (thrown) {
    return advised(
      failure,
      joinSentences([
        `Cannot move ${name} back to ${master}: ${singleLine(asCoveyError(thrown).message)}`,
        `Run \`${how}\` to retry.`,
      ]),
    );
  }
}

function advised({ code, message, hint }: CoveyError, advice: string): CoveyError {
  // Why the drill ended early.
  return new CoveyError(code, message, { hint: hint === undefined ? advice : `${hint} ${advice}` });
}
