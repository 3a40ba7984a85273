import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { print } from './output.ts';
import { isStepInProgress, stepLine } from './progress-text.ts';

/** A step that takes less time leaves no line in the default output. */
export const SLOW_STEP_MS = 2_000;

/** The time between two lines about the same slow step, if there is no terminal. */
const REMINDER_INTERVAL_MS = 30_000;

/** Displays the steps of one operation. All other text goes through `print`, so that nothing overlaps. */
export interface StepView {
  setPlan?(plan: Plan): void;
  showStep(step: StepProgress): void;
  print(text: string): void;
  close?(): void;
}

/** Whether a step has finished with a finding, such as the response of a verified backup. */
export const hasStepResult = ({ state, detail }: StepProgress): boolean => state === 'DONE' && detail !== '';

/** Returns the view for `--verbose`, which prints every change of every step. */
export function createVerboseView(elapsed: () => number): StepView {
  return { showStep: (step) => print(stepLine(step, elapsed())), print };
}

/** Returns the view for a pipe or a log file, which prints a line for each step that turns out to be slow. */
export function createPlainView(elapsed: () => number): StepView {
  const running = new Map<string, { step: StepProgress; timer: NodeJS.Timeout }>();

  function announce(id: string): void {
    const entry = running.get(id);
    if (!entry) return;
    print(stepLine(entry.step, elapsed()));
    entry.timer = setTimeout(announce, REMINDER_INTERVAL_MS, id);
  }

  return {
    showStep(step) {
      const timer = running.get(step.id)?.timer;
      if (isStepInProgress(step)) {
        running.set(step.id, { step, timer: timer ?? setTimeout(announce, SLOW_STEP_MS, step.id) });
        return;
      }
      clearTimeout(timer);
      running.delete(step.id);
      if (hasStepResult(step)) print(stepLine(step, elapsed()));
    },
    print,
    close() {
      for (const { timer } of running.values()) clearTimeout(timer);
    },
  };
}
