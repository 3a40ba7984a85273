import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import type { Report } from './actions/action.ts';
import { remarksOf } from './actions/given-up.ts';
import { kindOf } from './actions/table.ts';
import type { Journal } from './journal.ts';
import type { Plan, Step } from './plan.ts';
import { type Results, snapshotResult } from './results.ts';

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
  run(step: Step, options: { signal: AbortSignal; report: Report; results: Results }): Promise<unknown>;
  /**
   * Undoes the step, whether it finished, only started, or never ran. The result may contain
   * remarks for the user.
   */
  undo(step: Step, result: unknown, options: { signal: AbortSignal; report: Report }): Promise<unknown>;
}

export interface RunOptions {
  performer: Performer;
  onChange: (change: StepChange) => void;
  /** Aborts the plan before the commit, which undoes it. */
  signal: AbortSignal;
  /**
   * The lock's signal. It aborts the steps after the commit, which continue if the caller
   * disconnects.
   */
  holding: AbortSignal;
  /** The timeout of each undo, so that an undo does not hang where the step did. */
  undoTimeoutMs: number;
  /** Each step is recorded here before it starts. */
  journal: Pick<Journal, 'begin' | 'end' | 'undone' | 'inDoubt'>;
}

/**
 * Runs the steps in order. A failure before the commit undoes the started steps and is thrown. A
 * failure after the commit becomes a warning, and the remaining steps still run.
 */
export async function runPlan(
  plan: Plan,
  options: RunOptions,
): Promise<{ warnings: Problem[]; results: Results }> {
  const { journal } = options;
  const started: Begun[] = [];
  const warnings: Problem[] = [];
  const results = new Map<string, unknown>();
  for (const step of plan.steps) {
    if (step.afterCommit) {
      const outcome = await finishStep(step, { ...options, signal: options.holding }, results);
      warnings.push(...outcome.warnings);
      continue;
    }
    const entry: Begun = { step, result: undefined };
    try {
      options.signal.throwIfAborted();
      await journal.begin(step);
      started.push(entry);
      entry.result = await runStep(step, options, results);
      results.set(step.id, entry.result);
      warnings.push(...warningsOf(step, entry.result));
      await journal.end(step, entry.result);
    } catch (thrown) {
      const error = asCoveyError(thrown);
      if (journal.inDoubt()) throw stepFailureError(step, error, [COMMIT_UNKNOWN]);
      throw stepFailureError(step, error, describeUndo(await undoAll(started, options)));
    }
  }
  return { warnings, results };
}

/** A started step, with its result if it has finished. */
export interface Begun {
  step: Step;
  result: unknown;
}

/** Runs a step after the commit, and adds its result. A failed step stays in the journal. */
export async function finishStep(
  step: Step,
  options: Pick<RunOptions, 'performer' | 'onChange' | 'signal' | 'journal'>,
  results: Map<string, unknown>,
): Promise<{ failed: boolean; warnings: Problem[] }> {
  const warnings: Problem[] = [];
  try {
    const result = await runStep(step, options, results);
    results.set(step.id, result);
    warnings.push(...warningsOf(step, result));
    await options.journal.end(step, result);
    return { failed: false, warnings };
  } catch (thrown) {
    const { id, title, node, action } = step;
    const { leftToOthers } = kindOf(action);
    const failed = `The step "${title}" failed on ${node}${leftToOthers ? '' : ', and is retried later'}.`;
    const message = joinSentences([asCoveyError(thrown).message, failed]);
    warnings.push(createWarning('step-failed', { node, subject: id, message }));
    // if this write fails, recovery runs the step once more
    if (leftToOthers) await options.journal.end(step, null).catch(() => undefined);
    return { failed: true, warnings };
  }
}

/** Returns the warnings in the result of a step that has succeeded. */
export function warningsOf({ node, action }: Step, result: unknown): Problem[] {
  return kindOf(action).warnings?.(result, node) ?? [];
}

/** Runs one step and reports its state changes. */
export async function runStep(
  step: Step,
  options: Pick<RunOptions, 'performer' | 'onChange' | 'signal'>,
  results: Results = new Map(),
): Promise<unknown> {
  const reportState = createStateReporter(step, options.onChange);
  reportState('RUNNING', -1, '');
  try {
    const result = await options.performer.run(step, {
      signal: options.signal,
      report: (percent, detail) => reportState('RUNNING', percent, detail),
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
export interface Undone {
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
export async function undoAll(
  started: readonly Begun[],
  options: Omit<RunOptions, 'signal' | 'holding'>,
): Promise<Undone> {
  const problems: string[] = [];
  const remarks: string[] = [];
  const stuck = new Set<string>();
  for (const { step, result } of started.toReversed()) {
    if (stuck.has(step.node) && !isUndoneAlone(step)) continue;
    const reportState = createStateReporter(step, options.onChange);
    reportState('UNDOING', -1, '');
    try {
      const undone = await options.performer.undo(step, result, {
        signal: AbortSignal.timeout(options.undoTimeoutMs),
        report: (percent, detail) => reportState('UNDOING', percent, detail),
      });
      remarks.push(...remarksOf(undone).map((remark) => `${step.node} ${remark}`));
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
export function isUndoneAlone({ node, action }: Step): boolean {
  return kindOf(action).undoneAlone?.(action, node) ?? false;
}

const COMMIT_UNKNOWN =
  'It is not known whether the operation was committed. covey will undo or finish it automatically.';

function describeUndo({ problems, remarks }: Undone): string[] {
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

function createStateReporter(step: Step, onChange: RunOptions['onChange']) {
  const startedAt = Date.now();
  return (state: StepChange['state'], percent: number, detail: string) =>
    onChange({ step, state, percent, detail, elapsedMs: Date.now() - startedAt });
}

/** Returns the snapshots that the user requested and the safety snapshots, but not a release's. */
export function snapshotsMade(plan: Plan, results: Results): string[] {
  return plan.steps
    .filter(({ id, app, afterCommit }) => app === undefined && !afterCommit && id !== plan.sources?.data.from)
    .filter(({ action }) => kindOf(action).names?.(action))
    .flatMap(({ id }) => Object.values(snapshotResult.parse(results.get(id)).snapshots));
}

/** Returns the bytes of volume data sent between nodes. A failed step contributes none. */
export function sentBytes(plan: Plan, results: Results): number {
  return plan.steps.reduce((sum, { id, action }) => sum + (kindOf(action).bytes?.(results.get(id)) ?? 0), 0);
}
