import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { Outcome__Output as Outcome } from '../generated/covey/v1/Outcome.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { readProgressWarning } from '../lib/warnings.ts';
import { createWatched, type Watched } from '../lib/watched.ts';
import type { DrillLoadSeries } from '../workflows/drill.ts';

/**
 * The current state of an operation that was started from the web UI. It is sent to the browser.
 */
export interface UiOperation {
  id: string;
  method: string;
  /** The app that the request names, if any. The rest of the request may contain secrets. */
  app: string;
  /** Set if the operation is a rehearsal, with the images that it replaces, by service. */
  rehearsal?: { images: Record<string, string> };
  /** Set if the operation deploys or rehearses a template, as `CATALOG/NAME`. */
  template?: string;
  /** The start time, in Unix milliseconds. */
  begun: number;
  ended?: number;
  plan?: Plan;
  /** The latest progress of each step, by step ID. */
  steps: Record<string, StepProgress>;
  /** The last lines of the steps' output, oldest first. */
  output: string[];
  warnings: Problem[];
  outcome?: Outcome;
  /** The request statistics, if the operation is a drill. */
  load?: DrillLoadSeries;
  error?: { code: string; message: string; hint: string };
}

/** A progress message of an operation. Each `load` replaces the previous one. */
type UiProgress = Progress & { load?: DrillLoadSeries };

const rehearsalRequestSchema = z.object({
  rehearsal: z.object({ images: z.record(z.string(), z.string()) }),
});

const templateRequestSchema = z
  .object({ source: z.object({ catalog: z.string() }) })
  .transform(({ source }) => ({ template: source.catalog }));

/** Only the end of the output is retained, because it explains why a build failed. */
const MAX_OUTPUT_LINES = 200;
const MAX_FINISHED_OPERATIONS = 20;

/**
 * Operations that continue even if no browser is connected. A peer undoes an operation whose caller
 * disconnects, so this process stays connected as the caller.
 */
export interface UiOperations {
  all: Watched<readonly UiOperation[]>;
  /** Starts an operation and returns its ID. */
  start(method: string, request: object): string;
  /** Cancels an operation. The peer undoes it, or finishes it if it has committed. */
  cancel(id: string): void;
  /** Removes a finished operation from the list. */
  forget(id: string): void;
  /** Resolves once no operation is running. */
  done(): Promise<void>;
}

export function createUiOperations(
  run: (method: string, request: object, signal: AbortSignal) => AsyncIterable<UiProgress>,
): UiOperations {
  const all = createWatched<readonly UiOperation[]>([]);
  const running = new Map<string, { controller: AbortController; end: Promise<void> }>();

  const change = (id: string, next: (operation: UiOperation) => UiOperation) =>
    all.set(all.get().map((each) => (each.id === id ? next(each) : each)));

  async function follow(id: string, method: string, request: object, signal: AbortSignal): Promise<void> {
    try {
      for await (const progress of run(method, request, signal))
        change(id, (each) => applyUiProgress(each, progress));
    } catch (thrown) {
      const { code, message, hint = '' } = asCoveyError(thrown);
      change(id, (each) => ({ ...each, error: { code, message, hint } }));
    } finally {
      change(id, (each) => ({ ...each, ended: Date.now() }));
    }
  }

  return {
    all,
    start: (method, request) => {
      // This is also the request ID, so peers run the operation only once even if it is sent again.
      const id = randomUUID();
      const identified = { ...request, requestId: id };
      const finished = all.get().filter(({ ended }) => ended !== undefined);
      const others = all.get().filter((each) => !finished.slice(0, -MAX_FINISHED_OPERATIONS).includes(each));
      const app = 'app' in request && typeof request.app === 'string' ? request.app : '';
      const rehearsal = rehearsalRequestSchema.safeParse(request).data;
      const template = templateRequestSchema.safeParse(request).data;
      const fresh = {
        id,
        method,
        app,
        ...rehearsal,
        ...template,
        begun: Date.now(),
        steps: {},
        output: [],
        warnings: [],
      };
      all.set([...others, fresh]);
      const controller = new AbortController();
      // A call may fail immediately, but `finally` still runs only after the entry is added.
      const end = follow(id, method, identified, controller.signal).finally(() => running.delete(id));
      running.set(id, { controller, end });
      return id;
    },
    cancel: (id) =>
      running.get(id)?.controller.abort(
        new CoveyError('cancelled', 'The operation was cancelled.', {
          hint: 'Check the history for the outcome. covey is undoing the operation, or finishing it if it has already committed.',
        }),
      ),
    forget: (id) => all.set(all.get().filter((each) => each.id !== id || running.has(id))),
    done: async () => {
      while (running.size > 0) await Promise.all([...running.values()].map(({ end }) => end));
    },
  };
}

/** Returns the operation with one more progress message applied. */
export function applyUiProgress(
  operation: UiOperation,
  progress: UiProgress,
  maxLines = MAX_OUTPUT_LINES,
): UiOperation {
  const { plan, step, outcome, load, failure } = progress;
  const warning = readProgressWarning(progress);
  // A failed step is undone too, but it stays marked as the cause.
  const staysFailed = step && operation.steps[step.id]?.state === 'FAILED' && step.state.startsWith('UNDO');
  const isNewLine = step?.detail && step.detail !== operation.output.at(-1);
  return {
    ...operation,
    ...(plan && { plan }),
    ...(step && !staysFailed && { steps: { ...operation.steps, [step.id]: step } }),
    ...(isNewLine && { output: [...operation.output, step.detail].slice(-maxLines) }),
    ...(warning && { warnings: [...operation.warnings, warning] }),
    ...(outcome && { outcome }),
    ...(load && { load }),
    ...(failure && { error: failure, ended: Date.now() }),
  };
}
