import type { WriteStream } from 'node:tty';
import { styleText } from 'node:util';
import { createLogUpdate } from 'log-update';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { formatElapsedPrefix, isStepInProgress, progressText, stepText } from './progress-text.ts';
import { withConnectionFlags } from './suggestions.ts';
import type { WarningPrinter } from './warning-text.ts';

/**
 * A step that is running or being undone. `since` is in milliseconds from the operation's start.
 */
interface RunningStep {
  readonly step: StepProgress;
  readonly since: number;
}

/** The colours of finished steps. They are omitted if the terminal or NO_COLOR disables colours. */
const colours = { DONE: 'green', FAILED: 'red', UNDONE: 'yellow' } as const;

const spinner = ['-', '\\', '|', '/'];
const FRAME_INTERVAL_MS = 120;

/**
 * Shows an operation on a terminal: finished steps stay, and running steps are redrawn below them.
 */
export function createLiveView(
  terminal: WriteStream,
  elapsed: () => number,
  warnings: WarningPrinter,
): { show(progress: Progress): void; close(): void } {
  const update = createLogUpdate(terminal);
  const running = new Map<string, RunningStep>();
  const done = new Set<string>();
  let total = 0;

  const draw = () => {
    const lines = renderLiveFrame([...running.values()], done.size, total, elapsed(), terminal.columns);
    if (lines.length === 0) update.clear();
    else update(lines.join('\n'));
  };
  const printPermanently = (text: string) => {
    // log-update's `persist` truncates text that is taller than the terminal, such as a long plan.
    update.clear();
    terminal.write(`${withConnectionFlags(text)}\n`);
  };
  const timer = setInterval(draw, FRAME_INTERVAL_MS);

  return {
    show(progress) {
      const { plan, step } = progress;
      if (step) for (const line of warnings.flush()) printPermanently(line);
      if (plan) {
        total = plan.steps.length;
        done.clear(); // steps that ran to compute the plan are not part of it
      }
      if (step && isStepInProgress(step)) {
        running.set(step.id, { step, since: running.get(step.id)?.since ?? elapsed() });
      } else {
        if (step) {
          running.delete(step.id);
          if (step.state === 'DONE') done.add(step.id);
          else done.delete(step.id);
        }
        for (const text of progressText(progress, elapsed(), warnings))
          printPermanently(colourize(text, step, terminal));
      }
      draw();
    },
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

function colourize(text: string, step: StepProgress | null, terminal: WriteStream): string {
  const state = step?.state;
  if (state !== 'DONE' && state !== 'FAILED' && state !== 'UNDONE') return text;
  return styleText(colours[state], text, { stream: terminal });
}
