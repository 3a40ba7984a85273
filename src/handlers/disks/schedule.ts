import { join } from 'node:path';
import { z } from 'zod';
import { type Finding, okFinding, warningFinding } from '../../lib/check.ts';
import { DAY_MS, HOUR_MS } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { singleLine } from '../../lib/output-block.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../lib/state-file.ts';

export interface DiskTask {
  name: string;
  /** Returns the time between two runs, or 0 if the task is turned off. */
  intervalMs(): number;
  /** Returns false if the task has not finished. It is then called again in the next pass. */
  run(signal: AbortSignal): Promise<boolean>;
}

const taskState = z.object({
  firstDueAt: z.number(),
  succeededAt: z.number().optional(),
  failure: z.object({ at: z.number(), count: z.number(), message: z.string() }).optional(),
});
type TaskState = z.output<typeof taskState>;

const RETRY_MS = HOUR_MS;
const FAILURES_BEFORE_WARNING = 3;

export interface DiskSchedule {
  /** Runs the tasks that are due, one after another. A failure is logged and stored. */
  runDue(signal: AbortSignal): Promise<void>;
  /** Returns the time of the last successful run by task, in Unix milliseconds. */
  successes(): [task: string, at: number][];
  check(): Finding;
}

/** Opens the schedule of the tasks. It is stored, so a restart neither repeats nor postpones a task. */
export async function openDiskSchedule(
  directory: string,
  tasks: readonly DiskTask[],
  { logger, now = Date.now }: { logger: Pick<Logger, 'warn' | 'error'>; now?: () => number },
): Promise<DiskSchedule> {
  const file = await openStateFile<Record<string, TaskState>>(join(directory, 'disk-tasks.json'), {
    schema: z.record(z.string(), taskState),
    empty: {},
    loss: logStateLoss(logger, 'the schedule of disk maintenance starts again.'),
  });
  // The tasks must also run if the disk is too full for this file.
  const save = (name: string, state: TaskState): Promise<void> =>
    logFailedWrite(logger, file.set({ ...file.value(), [name]: state }));
  const enabled = (): DiskTask[] => tasks.filter((task) => task.intervalMs() > 0);

  /** A time that is too far in the future comes from a wrong clock, and postpones nothing. */
  function isDue({ firstDueAt, succeededAt, failure }: TaskState, intervalMs: number): boolean {
    if (failure) return Math.abs(now() - failure.at) >= RETRY_MS;
    if (succeededAt !== undefined) return Math.abs(now() - succeededAt) >= intervalMs;
    return now() >= firstDueAt || firstDueAt - now() > 2 * intervalMs;
  }

  async function runIfDue({ name, intervalMs, run }: DiskTask, signal: AbortSignal): Promise<void> {
    const state = file.value()[name];
    // The random delay spreads the load of nodes that were installed together.
    if (state === undefined)
      return save(name, {
        firstDueAt: now() + Math.round(Math.min(intervalMs(), DAY_MS) * (1 + Math.random())),
      });
    if (!isDue(state, intervalMs())) return;
    try {
      if (await run(signal)) await save(name, { firstDueAt: state.firstDueAt, succeededAt: now() });
    } catch (thrown) {
      if (signal.aborted) throw thrown;
      const message = singleLine(asCoveyError(thrown).message);
      logger.warn(`The disk maintenance task "${name}" failed: ${message}`);
      await save(name, { ...state, failure: { at: now(), count: (state.failure?.count ?? 0) + 1, message } });
    }
  }

  return {
    async runDue(signal) {
      for (const task of enabled()) await runIfDue(task, signal);
    },
    successes: () =>
      Object.entries(file.value()).flatMap(([name, { succeededAt }]): [string, number][] =>
        succeededAt === undefined ? [] : [[name, succeededAt]],
      ),
    check() {
      const states = enabled().map(({ name }) => ({ name, ...file.value()[name] }));
      const failing = states.flatMap(({ name, failure }) =>
        failure && failure.count >= FAILURES_BEFORE_WARNING
          ? [`the task "${name}" keeps failing: ${failure.message}`]
          : [],
      );
      if (failing.length > 0)
        return warningFinding(
          failing.join('; '),
          'The peer retries every hour. See docs/reference/disks.md, "Scrub and balance".',
        );
      const runs = states.map(
        ({ name, succeededAt }) =>
          `${name}: ${succeededAt ? new Date(succeededAt).toISOString().slice(0, 10) : 'not yet run'}`,
      );
      return okFinding(runs.join(', ') || 'disk maintenance is off');
    },
  };
}
