import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Plan, Step } from './plan.ts';

/** Splits a plan into batches that run one after another: each parallel group, and each other step. */
export function batchesOf({ steps, parallel = [] }: Pick<Plan, 'steps' | 'parallel'>): Step[][] {
  return [...Map.groupBy(steps, (step) => parallel.find((ids) => ids.includes(step.id)) ?? step).values()];
}

/**
 * Runs the steps of each node in order, and the nodes in parallel. A failure cancels only the steps
 * that come later in the plan, so the result is the same as if all steps had run in order. Returns
 * the failure of the earliest step, once no step is running.
 */
export async function runBatch(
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
