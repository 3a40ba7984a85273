import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import type { Problem } from '../lib/problem.ts';
import { timeoutSignal } from '../lib/timeout.ts';
import { createWarning } from '../lib/warnings.ts';
import type { ReportStepProgress } from './actions/action.ts';
import { stepKindOf } from './actions/table.ts';
import { undoRemarksOf } from './actions/volume-undo.ts';
import type { Journal } from './journal.ts';
import type { Plan, Step } from './plan.ts';
import { type StepResults, snapshotResult } from './results.ts';

/** A change in a step's state or progress. */
export interface StepChange {
  step: Step;
  state: 'RUNNING' | 'DONE' | 'FAILED' | 'UNDOING' | 'UNDONE';
  /** 0 to 100, or -1 if unknown. */
  percent: number;
  detail: string;
  elapsedMs: number;
}

/** Runs and undoes steps on whichever node they belong to. */
export interface Performer {
  /** Runs the step and resolves with its result as plain data. Running it twice is harmless. */
  run(
    step: Step,
    options: { signal: AbortSignal; report: ReportStepProgress; results: StepResults },
  ): Promise<unknown>;
  /**
   * Undoes the step, whether it finished, only started, or never ran. The result may contain
   * remarks for the user.
   */
  undo(
    step: Step,
    result: unknown,
    options: { signal: AbortSignal; report: ReportStepProgress },
  ): Promise<unknown>;
}

export interface RunPlanOptions {
  performer: Performer;
  onChange: (change: StepChange) => void;
  /** Aborts the plan before the commit, which undoes it. */
  signal: AbortSignal;
  /**
   * The lock's signal. It aborts the steps after the commit, which continue if the caller
   * disconnects.
   */
  holding: AbortSignal;
  /** Offers the lock to other operations. See `Lock.giveWay`. */
  giveWay?: (onRequested: (reason: CoveyError) => void) => void;
  /** The timeout of each undo, so that an undo does not hang where the step did. */
  undoTimeoutMs: number;
  /** Each step is recorded here before it starts. */
  journal: Pick<Journal, 'begin' | 'end' | 'undone' | 'inDoubt'>;
}

/**
 * Runs the steps in order, except for `plan.parallel`. A failure before the commit undoes the started
 * steps and is thrown. A failure after the commit becomes a warning, and the remaining steps still run.
 */
export async function runPlan(
  plan: Plan,
  options: RunPlanOptions,
): Promise<{ warnings: Problem[]; results: StepResults }> {
  const journal = withSerialWrites(options.journal);
  const started: StartedStep[] = [];
  const warnings = new Map<Step, Problem[]>();
  const results = new Map<string, unknown>();
  const lockOffer = createLockOffer(plan, options.giveWay);

  const runStep = async (step: Step, cancelled: AbortSignal): Promise<void> => {
    if (step.afterCommit) {
      const requested = lockOffer.stepStarted(step);
      const signal = requested ? AbortSignal.any([options.holding, requested]) : options.holding;
      const outcome = await runStepAfterCommit(step, { ...options, journal, signal }, results);
      warnings.set(step, outcome.failed && requested?.aborted ? [postponedWarning(step)] : outcome.warnings);
      lockOffer.stepFinished(step);
      return;
    }
    const entry: StartedStep = { step, result: undefined };
    const signal = AbortSignal.any([options.signal, cancelled]);
    signal.throwIfAborted();
    await journal.begin(step);
    started.push(entry);
    entry.result = await runAndReportStep(step, { ...options, signal }, results);
    results.set(step.id, entry.result);
    warnings.set(step, stepWarningsOf(step, entry.result));
    await journal.end(step, entry.result);
  };

  for (const batch of batchesOf(plan)) {
    const failure = await runBatch(batch, runStep);
    if (failure === undefined) continue;
    const outcome = journal.inDoubt() ? [COMMIT_UNKNOWN] : describeUndo(await undoSteps(started, options));
    throw stepFailureError(failure.step, failure.error, outcome);
  }
  return { warnings: plan.steps.flatMap((step) => warnings.get(step) ?? []), results };
}

/**
 * Tracks the steps after the commit. Offers the lock once a `givesWay` step is running and the app
 * depends on none of the unfinished steps.
 */
function createLockOffer({ steps }: Plan, giveWay: RunPlanOptions['giveWay']) {
  const unfinished = new Set(steps.filter(({ afterCommit }) => afterCommit));
  const interruptible = new Set<Step>();
  const requested = new AbortController();
  let isOffered = false;

  function offerIfDue(): void {
    if (isOffered || interruptible.size === 0) return;
    isOffered = [...unfinished].every(({ action }) => stepKindOf(action).leftToOthers);
    if (isOffered) giveWay?.((reason) => requested.abort(reason));
  }

  return {
    /** For a `givesWay` step, returns a signal that aborts when another operation requests the lock. */
    stepStarted(step: Step): AbortSignal | undefined {
      if (!stepKindOf(step.action).givesWay) return undefined;
      interruptible.add(step);
      offerIfDue();
      return requested.signal;
    },
    stepFinished(step: Step): void {
      unfinished.delete(step);
      interruptible.delete(step);
      offerIfDue();
    },
  };
}

const postponedWarning = ({ id, node, title }: Step): Problem =>
  createWarning('step-postponed', {
    node,
    subject: id,
    message: `Another operation on the app interrupted the step "${title}". ${node} repeats the step in the background.`,
  });

/** Makes parallel steps take turns, because each write of a journal builds on the previous one. */
function withSerialWrites(journal: RunPlanOptions['journal']): RunPlanOptions['journal'] {
  let last: Promise<void> = Promise.resolve();
  const inTurn = (write: () => Promise<void>) => {
    last = last.then(write, write);
    return last;
  };
  return {
    ...journal,
    begin: (step) => inTurn(() => journal.begin(step)),
    end: (step, result) => inTurn(() => journal.end(step, result)),
  };
}

/** A started step, with its result if it has finished. */
export interface StartedStep {
  step: Step;
  result: unknown;
}

/** Runs a step after the commit, and adds its result. A failed step stays in the journal. */
export async function runStepAfterCommit(
  step: Step,
  options: Pick<RunPlanOptions, 'performer' | 'onChange' | 'signal' | 'journal'>,
  results: Map<string, unknown>,
): Promise<{ failed: boolean; warnings: Problem[]; isUnavailable?: boolean }> {
  const warnings: Problem[] = [];
  try {
    const result = await runAndReportStep(step, options, results);
    results.set(step.id, result);
    warnings.push(...stepWarningsOf(step, result));
    await options.journal.end(step, result);
    return { failed: false, warnings };
  } catch (thrown) {
    const { id, title, node, action } = step;
    const { leftToOthers } = stepKindOf(action);
    const failed = `The step "${title}" failed on ${node}${leftToOthers ? '' : ', and is retried later'}.`;
    const message = joinSentences([asCoveyError(thrown).message, failed]);
    warnings.push(createWarning('step-failed', { node, subject: id, message }));
    // if this write fails, recovery runs the step once more
    if (leftToOthers) await options.journal.end(step, null).catch(() => undefined);
    return {
      failed: true,
      warnings,
      isUnavailable: !leftToOthers && asCoveyError(thrown).code === 'unavailable',
    };
  }
}

/** Returns the warnings in the result of a step that has succeeded. */
export function stepWarningsOf({ node, action }: Step, result: unknown): Problem[] {
  return stepKindOf(action).warnings?.(result, node) ?? [];
}

/** Runs one step and reports its state changes. */
export async function runAndReportStep(
  step: Step,
  options: Pick<RunPlanOptions, 'performer' | 'onChange' | 'signal'>,
  results: StepResults = new Map(),
): Promise<unknown> {
  const reportState = createStateReporter(step, options.onChange);
  reportState('RUNNING', -1, '');
  try {
    const result = await options.performer.run(step, {
      signal: options.signal,
      report: (detail, percent = -1) => reportState('RUNNING', percent, detail),
      results,
    });
    reportState('DONE', 100, '');
    return result;
  } catch (thrown) {
    reportState('FAILED', -1, asCoveyError(thrown).message);
    throw thrown;
  }
}

/** The result of an undo, as messages for `joinSentences`. */
export interface UndoOutcome {
  /** The steps that could not be undone. */
  problems: string[];
  /**
   * Notes for the user about undone steps, such as where data written in the meantime was saved.
   */
  remarks: string[];
}

/**
 * Undoes the steps in reverse order. If an undo fails, the earlier steps on that node wait for a
 * retry, because their order matters. The undo continues on the other nodes, and requests held on
 * one of those are released.
 */
export async function undoSteps(
  started: readonly StartedStep[],
  options: Omit<RunPlanOptions, 'signal' | 'holding'>,
): Promise<UndoOutcome> {
  const problems: string[] = [];
  const remarks: string[] = [];
  const stuck = new Set<string>();
  for (const { step, result } of started.toReversed()) {
    if (stuck.has(step.node) && !isUndoneIndependently(step)) continue;
    const reportState = createStateReporter(step, options.onChange);
    reportState('UNDOING', -1, '');
    try {
      const undone = await options.performer.undo(step, result, {
        signal: timeoutSignal(options.undoTimeoutMs),
        report: (detail, percent = -1) => reportState('UNDOING', percent, detail),
      });
      remarks.push(...undoRemarksOf(undone).map((remark) => `${step.node} ${remark}`));
      await options.journal.undone(step);
      reportState('UNDONE', -1, '');
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      problems.push(`Cannot undo the step "${step.title}" on ${step.node}: ${message}`);
      stuck.add(step.node);
      reportState('FAILED', -1, message);
    }
  }
  return { problems, remarks };
}

/** Returns whether the step is undone even if the undo of its node's other steps fails. */
export function isUndoneIndependently({ node, action }: Step): boolean {
  return stepKindOf(action).undoneAlone?.(action, node) ?? false;
}

const COMMIT_UNKNOWN =
  'It is not known whether the operation was committed. covey will undo or finish it automatically.';

function describeUndo({ problems, remarks }: UndoOutcome): string[] {
  const summary =
    problems.length === 0 ? 'The operation was undone.' : 'The undo is incomplete and will be retried.';
  return [summary, ...problems, ...remarks];
}

/** Returns the cause with its output, then the step, then the result of the undo. */
function stepFailureError(step: Step, error: CoveyError, outcome: readonly string[]): CoveyError {
  const code = error.code === 'internal' ? 'failed' : error.code;
  const where = `The step "${step.title}" failed on ${step.node}.`;
  return new CoveyError(code, joinSentences([error.message, where, ...outcome]), {
    cause: error,
    ...(error.hint === undefined ? {} : { hint: error.hint }),
  });
}

function createStateReporter(step: Step, onChange: RunPlanOptions['onChange']) {
  const startedAt = Date.now();
  return (state: StepChange['state'], percent: number, detail: string) =>
    onChange({ step, state, percent, detail, elapsedMs: Date.now() - startedAt });
}

/** Returns the snapshots that the user requested and the safety snapshots, but not a release's. */
export function createdSnapshotsOf(plan: Plan, results: StepResults): string[] {
  return plan.steps
    .filter(({ id, app, afterCommit }) => app === undefined && !afterCommit && id !== plan.sources?.data.from)
    .filter(({ action }) => stepKindOf(action).names?.(action))
    .flatMap(({ id }) => Object.values(snapshotResult.parse(results.get(id)).snapshots));
}

/** Returns the bytes of volume data sent between nodes. A failed step contributes none. */
export function sentBytesOf(plan: Pick<Plan, 'steps'>, results: StepResults): number {
  return plan.steps.reduce(
    (sum, { id, action }) => sum + (stepKindOf(action).bytes?.(results.get(id)) ?? 0),
    0,
  );
}

/** Splits a plan into batches that run one after another: each parallel group, and each other step. */
function batchesOf({ steps, parallel = [] }: Pick<Plan, 'steps' | 'parallel'>): Step[][] {
  return [...Map.groupBy(steps, (step) => parallel.find((ids) => ids.includes(step.id)) ?? step).values()];
}

/**
 * Runs the steps of each node in order, and the nodes in parallel. A failure cancels only the steps
 * that come later in the plan, so the result is the same as if all steps had run in order. Returns
 * the failure of the earliest step, once no step is running.
 */
async function runBatch(
  steps: readonly Step[],
  run: (step: Step, cancelled: AbortSignal) => Promise<void>,
): Promise<{ step: Step; error: CoveyError } | undefined> {
  const tasks = steps.map((step, index) => ({ step, index, controller: new AbortController() }));
  const failures: { step: Step; index: number; error: CoveyError }[] = [];
  const runInOrder = async (own: typeof tasks) => {
    for (const { step, index, controller } of own) {
      if (controller.signal.aborted) return;
      try {
        await run(step, controller.signal);
      } catch (thrown) {
        failures.push({ step, index, error: asCoveyError(thrown) });
        const reason = new CoveyError('cancelled', `Cancelled, because a step on ${step.node} failed.`);
        for (const later of tasks.slice(index + 1)) later.controller.abort(reason);
      }
    }
  };
  await Promise.all([...Map.groupBy(tasks, ({ step }) => step.node).values()].map(runInOrder));
  return failures.toSorted((a, b) => a.index - b.index)[0];
}
