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

/** One change in the life of a step, for whoever watches. */
export interface StepChange {
  step: Step;
  state: 'RUNNING' | 'DONE' | 'FAILED' | 'UNDOING' | 'UNDONE';
  /** 0 to 100 where known, else -1. */
  percent: number;
  detail: string;
  elapsedMs: number;
}

/** Does steps, wherever they are to be done. */
export interface Performer {
  /** Runs the step; twice does no harm. Resolves with its result, plain data. */
  run(step: Step, options: { signal: AbortSignal; report: Report; results: Results }): Promise<unknown>;
  /** Undoes the step, whether it had finished, begun or never run. Resolves for `remarksOf`. */
  undo(step: Step, result: unknown, options: { signal: AbortSignal; report: Report }): Promise<unknown>;
}

export interface RunOptions {
  performer: Performer;
  onChange: (change: StepChange) => void;
  /** Aborts the plan before the commit: it is undone. */
  signal: AbortSignal;
  /** Aborts what comes after the commit: whoever asked may go, but the lock must be held. */
  holding: AbortSignal;
  /** How long an undo may take, in milliseconds: it must not hang where the step did. */
  undoTimeoutMs: number;
  /** What has begun is written down before it begins. */
  journal: Pick<Journal, 'begin' | 'end' | 'undone' | 'inDoubt'>;
}

/**
 * Runs the steps in order. A failure before the commit undoes what had begun, and is thrown; one
 * after it does not stop the steps that follow, and is a warning.
 */
export async function runPlan(
  plan: Plan,
  options: RunOptions,
): Promise<{ warnings: Problem[]; results: Results }> {
  const { journal } = options;
  const begun: Begun[] = [];
  const warnings: Problem[] = [];
  const results = new Map<string, unknown>();
  for (const step of plan.steps) {
    if (step.afterCommit) {
      const ended = await finishStep(step, { ...options, signal: options.holding }, results);
      warnings.push(...ended.warnings);
      continue;
    }
    const entry: Begun = { step, result: undefined };
    try {
      options.signal.throwIfAborted();
      await journal.begin(step);
      begun.push(entry);
      entry.result = await runStep(step, options, results);
      results.set(step.id, entry.result);
      warnings.push(...warningsOf(step, entry.result));
      await journal.end(step, entry.result);
    } catch (thrown) {
      const error = asCoveyError(thrown);
      if (journal.inDoubt()) throw failure(step, error, [COMMIT_UNKNOWN]);
      throw failure(step, error, describeUndo(await undoAll(begun, options)));
    }
  }
  return { warnings, results };
}

/** A step that has begun, and its result where it has ended. */
export interface Begun {
  step: Step;
  result: unknown;
}

/** Runs a step after the commit, and adds its result. One that fails stays in the journal. */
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
    if (leftToOthers) await options.journal.end(step, null).catch(() => undefined); // then it is tried once more, by who comes next
    return { failed: true, warnings };
  }
}

/** Returns the warnings in the result of a step that has succeeded. */
export function warningsOf({ node, action }: Step, result: unknown): Problem[] {
  return kindOf(action).warnings?.(result, node) ?? [];
}

/** Runs one step, reporting its life. */
export async function runStep(
  step: Step,
  options: Pick<RunOptions, 'performer' | 'onChange' | 'signal'>,
  results: Results = new Map(),
): Promise<unknown> {
  const tell = teller(step, options.onChange);
  tell('RUNNING', -1, '');
  try {
    const result = await options.performer.run(step, {
      signal: options.signal,
      report: (percent, detail) => tell('RUNNING', percent, detail),
      results,
    });
    tell('DONE', 100, '');
    return result;
  } catch (thrown) {
    tell('FAILED', -1, asCoveyError(thrown).message);
    throw thrown;
  }
}

/** The result of an undo, as messages for `joinSentences`. */
export interface Undone {
  /** What could not be undone. */
  problems: string[];
  /** What people have to know of what was, such as where the data is that came meanwhile. */
  remarks: string[];
}

/**
 * Undoes from the last to the first. Where one fails, what came before it on that node waits for
 * another try, since the order there matters. The other nodes go on, and so do requests that wait
 * on one of them.
 */
export async function undoAll(
  begun: readonly Begun[],
  options: Omit<RunOptions, 'signal' | 'holding'>,
): Promise<Undone> {
  const problems: string[] = [];
  const remarks: string[] = [];
  const stuck = new Set<string>();
  for (const { step, result } of begun.toReversed()) {
    if (stuck.has(step.node) && !isUndoneAlone(step)) continue;
    const tell = teller(step, options.onChange);
    tell('UNDOING', -1, '');
    try {
      const undone = await options.performer.undo(step, result, {
        signal: AbortSignal.timeout(options.undoTimeoutMs),
        report: (percent, detail) => tell('UNDOING', percent, detail),
      });
      remarks.push(...remarksOf(undone).map((remark) => `${step.node} ${remark}`));
      await options.journal.undone(step);
      tell('UNDONE', -1, '');
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      problems.push(`Cannot undo the step "${step.title}" on ${step.node}: ${message}`);
      stuck.add(step.node);
      tell('FAILED', -1, message);
    }
  }
  return { problems, remarks };
}

/** Whether it is undone whatever becomes of its node's other steps. */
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
function failure(step: Step, error: CoveyError, outcome: readonly string[]): CoveyError {
  const code = error.code === 'internal' ? 'failed' : error.code;
  const where = `The step "${step.title}" failed on ${step.node}.`;
  return new CoveyError(code, joinSentences([error.message, where, ...outcome]), {
    cause: error,
    ...(error.hint === undefined ? {} : { hint: error.hint }),
  });
}

function teller(step: Step, onChange: RunOptions['onChange']) {
  const started = Date.now();
  return (state: StepChange['state'], percent: number, detail: string) =>
    onChange({ step, state, percent, detail, elapsedMs: Date.now() - started });
}

/** The snapshots that people asked for, or that were put aside; not what is kept of a release. */
export function snapshotsMade(plan: Plan, results: Results): string[] {
  return plan.steps
    .filter(({ id, app, afterCommit }) => app === undefined && !afterCommit && id !== plan.sources?.data.from)
    .filter(({ action }) => kindOf(action).names?.(action))
    .flatMap(({ id }) => Object.values(snapshotResult.parse(results.get(id)).snapshots));
}

/** How much of volumes went from node to node; a step that failed counts as none. */
export function sentBytes(plan: Plan, results: Results): number {
  return plan.steps.reduce((sum, { id, action }) => sum + (kindOf(action).bytes?.(results.get(id)) ?? 0), 0);
}
