import type { WriteStream } from 'node:tty';
import { styleText } from 'node:util';
import { createLogUpdate } from 'log-update';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { print, printWrapped } from './output.ts';
import { formatElapsedPrefix, isStepInProgress, stepLine, stepText } from './progress-text.ts';
import { hasStepResult, SLOW_STEP_MS, type StepView } from './step-view.ts';

/**
 * A step that is running or being undone. `since` is in milliseconds from the operation's start.
 */
interface RunningStep {
  readonly step: StepProgress;
  readonly since: number;
}

/** The colours of finished steps. They are omitted if the terminal or NO_COLOR disables colours. */
const colours = { DONE: 'green', UNDONE: 'yellow' } as const;

const spinner = ['-', '\\', '|', '/'];
const FRAME_INTERVAL_MS = 120;

/** Returns the view for a terminal. It redraws the running steps, and leaves a line for each slow one. */
export function createLiveView(terminal: WriteStream, elapsed: () => number): StepView {
  const update = createLogUpdate(terminal);
  const running = new Map<string, RunningStep>();
  const done = new Set<string>();
  let total = 0;

  const draw = () => {
    const lines = renderLiveFrame([...running.values()], done.size, total, elapsed(), terminal.columns);
    if (lines.length === 0) update.clear();
    else update(lines.join('\n'));
  };
  const printPermanently = (text: string, write = print) => {
    // log-update's `persist` truncates text that is taller than the terminal.
    update.clear();
    write(text);
  };
  const timer = setInterval(draw, FRAME_INTERVAL_MS);

  return {
    setPlan(plan) {
      total = plan.steps.length;
      done.clear(); // steps that ran to compute the plan are not part of it
    },
    showStep(step) {
      const { id, state } = step;
      const since = running.get(id)?.since ?? elapsed();
      if (isStepInProgress(step)) running.set(id, { step, since });
      else {
        running.delete(id);
        if (state === 'DONE') done.add(id);
        else done.delete(id);
        // A failed step appears in the operation's error, or in a warning.
        const isNotable = hasStepResult(step) || elapsed() - since >= SLOW_STEP_MS;
        if (isNotable && (state === 'DONE' || state === 'UNDONE'))
          printPermanently(styleText(colours[state], stepLine(step, elapsed()), { stream: terminal }));
      }
      draw();
    },
    print: (text) => printPermanently(text, printWrapped),
    close() {
      clearInterval(timer);
      update.clear();
      update.done();
    },
  };
}

/**
 * Returns a line for each running step and one for the overall progress, cut to the given width.
 */
export function renderLiveFrame(
  running: readonly RunningStep[],
  done: number,
  total: number,
  elapsed: number,
  width: number,
): string[] {
  if (running.length === 0) return [];
  const spinnerChar = spinner[Math.floor(elapsed / FRAME_INTERVAL_MS) % spinner.length] ?? '';
  const lines = running.map(
    ({ step, since }) => `${formatElapsedPrefix(elapsed - since)} ${spinnerChar} ${stepText(step)}`,
  );
  const count = total === 0 ? [] : [`${done} of ${total} steps done`];
  return [...lines, ...count].map((line) => line.slice(0, Math.max(1, width - 1)));
}
