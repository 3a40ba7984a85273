import { randomUUID } from 'node:crypto';
import { lockKey } from '../../app/keys.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { EngineContext } from '../context.ts';
import type { Action } from '../plan.ts';
import { runAndReportStep } from '../runner.ts';

/** Runs one step on this node and returns its result. */
export type LocalStepRunner = (title: string, action: Action) => Promise<unknown>;

/**
 * Runs preparatory steps that a node starts automatically, and that may take hours. It holds no
 * lock, because others, such as a booting master, skip an app that is locked. Any operation that
 * runs a step for the app on this node aborts the preparation.
 * Errors: `locked` if an operation is running on the app; `cancelled` if one has started since;
 * those of `body`.
 */
export async function prepareInBackground<T>(
  { node, fenceWithoutLock, performerFor }: Pick<EngineContext, 'node' | 'fenceWithoutLock' | 'performerFor'>,
  app: string,
  signal: AbortSignal,
  body: (step: LocalStepRunner) => Promise<T>,
): Promise<T> {
  const key = lockKey(app);
  const fence = await fenceWithoutLock(key, signal);
  if (fence === undefined) throw new CoveyError('locked', `Another operation on ${app} is in progress.`);
  const performer = performerFor({ app, id: `prepare-${randomUUID()}`, fence });
  const options = { performer, onChange: () => undefined, signal };
  try {
    return await body((title, action) =>
      runAndReportStep({ id: `${action.kind}@${node}`, node, title, afterCommit: false, action }, options),
    );
  } catch (thrown) {
    // If the lock cannot be read, the original error is more useful.
    const currentFence = await fenceWithoutLock(key, signal).catch(() => fence);
    if (currentFence === fence) throw thrown;
    throw new CoveyError('cancelled', `Cancelled: another operation on ${app} has started.`, {
      cause: thrown,
    });
  }
}
