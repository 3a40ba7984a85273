import { isPlainTerminal } from '../config/cli-environment.ts';
import type { Outcome__Output as Outcome } from '../generated/covey/v1/Outcome.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { readProgressWarning } from '../lib/warnings.ts';
import { isContainerStartStep, withFailedLogsHint } from './containers/failed-start-hint.ts';
import { printJson } from './output.ts';
import {
  failedPreparationLine,
  formatElapsedPrefix,
  isStepInProgress,
  outcomeLines,
  type PlanTextOptions,
  planLines,
} from './progress-text.ts';
import type { CliSession } from './session.ts';
import { createPlainView, createVerboseView, type StepView } from './step-view.ts';
import { createWarningPrinter } from './warning-text.ts';

export interface OperationResult {
  plan?: Plan;
  outcome?: Outcome;
  /** Whether the commit has been reported, after which the operation is no longer undone. */
  isCommitted?: boolean;
}

export interface ProgressOptions extends PlanTextOptions {
  /** Receives the plan and the outcome as they arrive, for a caller that needs them after an error. */
  result?: OperationResult;
  /** Returns the lines to print as soon as the nodes serve the app, such as its URLs. Must not reject. */
  servingLines?: ((app: string, plan: Plan | undefined) => Promise<string[]>) | undefined;
}

interface ProgressPrinter {
  show(progress: Progress): void | Promise<void>;
  showFailure?(): void;
  close?(): void;
}

/**
 * Prints an operation: its purpose, the services that change, its warnings, its slow steps and its
 * outcome. With `--verbose`, it prints every step and its full output.
 */
export async function showOperationProgress(
  stream: AsyncIterable<Progress>,
  session: Pick<CliSession, 'json' | 'verbose' | 'shownWarnings'>,
  options: ProgressOptions = {},
): Promise<OperationResult> {
  const { result = {} } = options;
  const printer: ProgressPrinter = session.json
    ? { show: (progress) => printJson(withoutEmpty(progress)) }
    : await createTextPrinter(session, options);
  let hasStartedContainers = false;
  try {
    for await (const progress of stream) {
      const { plan, step, outcome } = progress;
      if (plan) result.plan = plan;
      if (outcome) result.outcome = outcome;
      if (step?.id.startsWith('commit@')) result.isCommitted = step.state === 'DONE';
      if (step && isContainerStartStep(step.id)) hasStartedContainers = true;
      await printer.show(progress);
    }
  } catch (thrown) {
    printer.showFailure?.();
    // The logs of an isolated copy are not saved. Its error quotes them.
    const isCopy = result.plan?.steps.some(({ id }) => id.startsWith('ask@'));
    throw hasStartedContainers && result.plan && !isCopy ? withFailedLogsHint(thrown, result.plan) : thrown;
  } finally {
    printer.close?.();
  }
  return result;
}

/** Passes on the messages of a dry run, and shows only its slow steps, such as the clone of a repository. */
export async function* withSlowSteps(
  stream: AsyncIterable<Progress>,
  { json }: Pick<CliSession, 'json'>,
): AsyncGenerator<Progress> {
  const view = json ? undefined : await openDefaultView(process.stdout, startStopwatch());
  try {
    for await (const progress of stream) {
      if (progress.step) view?.showStep(progress.step);
      yield progress;
    }
  } finally {
    view?.close?.();
  }
}

/** Returns a function that returns the milliseconds since this call. */
function startStopwatch(): () => number {
  const startedAt = performance.now();
  return () => performance.now() - startedAt;
}

async function createTextPrinter(
  { verbose, shownWarnings }: Pick<CliSession, 'verbose' | 'shownWarnings'>,
  options: ProgressOptions,
): Promise<ProgressPrinter> {
  const elapsed = startStopwatch();
  const warnings = createWarningPrinter(shownWarnings);
  const view = verbose ? createVerboseView(elapsed) : await openDefaultView(process.stdout, elapsed);
  const printLines = (lines: readonly string[]) => {
    for (const line of lines) view.print(line);
  };
  const hasSteps = verbose || options.hasSteps;
  let currentPlan: Plan | undefined;
  let lastStep: StepProgress | undefined;
  let isServing = false;

  async function showServing(app: string): Promise<void> {
    if (isServing) return;
    isServing = true;
    printLines((await options.servingLines?.(app, currentPlan)) ?? []);
  }

  return {
    async show(progress) {
      const { plan, step, outcome } = progress;
      const warning = readProgressWarning(progress);
      if (plan || step || outcome) printLines(warnings.flush());
      if (plan) {
        // A backup or a change of the slave may send a second plan.
        const shown = currentPlan ?? options.shown;
        printLines(planLines(plan, warnings, { ...options, hasSteps, shown }));
        view.setPlan?.(plan);
        currentPlan = plan;
      }
      if (step) {
        lastStep = step;
        view.showStep(step);
        // Before the plan, such a step completes an earlier operation that was interrupted.
        if (currentPlan && isAcknowledged(step)) await showServing(currentPlan.app);
      }
      if (warning) printLines(warnings.next(warning, `${formatElapsedPrefix(elapsed())} `));
      if (outcome) {
        printLines(outcomeLines(outcome, currentPlan, elapsed(), warnings));
        await showServing(outcome.app);
      }
    },
    showFailure() {
      printLines(warnings.flush());
      // After the plan, the error itself names the step and the result of the undo.
      if (!verbose && !currentPlan && lastStep?.state === 'FAILED')
        view.print(failedPreparationLine(lastStep, elapsed()));
    },
    close() {
      printLines(warnings.flush());
      view.close?.();
    },
  };
}

/** Whether the step shows that all nodes that respond have switched their routes to the new record. */
const isAcknowledged = (step: StepProgress): boolean =>
  step.id.startsWith('acknowledge@') && !isStepInProgress(step);

/** Returns the live view if the terminal supports it. A terminal of unknown size has 0 columns. */
async function openDefaultView(out: typeof process.stdout, elapsed: () => number): Promise<StepView> {
  if (!out.isTTY || out.columns === 0 || isPlainTerminal()) return createPlainView(elapsed);
  const { createLiveView } = await import('./live.ts');
  return createLiveView(out, elapsed);
}

/** Removes the empty fields, which every decoded message has by default. */
function withoutEmpty(progress: Progress): Partial<Progress> {
  return Object.fromEntries(Object.entries(progress).filter(([, value]) => value !== null && value !== ''));
}
