import { randomUUID } from 'node:crypto';
import { lockKey } from '../../app/keys.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { EngineContext } from '../context.ts';
import type { Action } from '../plan.ts';
import { runAndReportStep, type StepChange } from '../runner.ts';

/** Runs one step on this node and returns its result. */
export type LocalStepRunner = (title: string, action: Action) => Promise<unknown>;

type BackgroundDeps = Pick<EngineContext, 'node' | 'fenceWithoutLock' | 'performerFor'>;

export interface BackgroundRunner {
  /** Runs one step on a node and returns its result. */
  prepare(node: string, title: string, action: Action): Promise<unknown>;
  /** Errors: `cancelled` if an operation on the app has started since the preparation did. */
  assertUninterrupted(): Promise<void>;
}

/**
 * Runs preparatory steps that change nothing that is running, and that may take hours. It holds no
 * lock, because others, such as a booting master, skip an app that is locked. Any operation that
 * runs a step for the app on the same node aborts the preparation.
 * Errors: `locked` if an operation is running on the app; `cancelled` if one has started since;
 * those of `body`.
 */
export async function runWithoutLock<T>(
  { fenceWithoutLock, performerFor }: BackgroundDeps,
  { app, signal, onChange }: { app: string; signal: AbortSignal; onChange: (change: StepChange) => void },
  body: (runner: BackgroundRunner) => Promise<T>,
): Promise<T> {
  const key = lockKey(app);
  const fence = await fenceWithoutLock(key, signal);
  if (fence === undefined) throw new CoveyError('locked', `Another operation on ${app} is in progress.`);
  const performer = performerFor({ app, id: `prepare-${randomUUID()}`, fence });
  const options = { performer, onChange, signal };
  const interruptedError = (cause?: unknown) =>
    new CoveyError('cancelled', `Cancelled: another operation on ${app} has started.`, { cause });
  try {
    return await body({
      prepare: (node, title, action) =>
        runAndReportStep({ id: `${action.kind}@${node}`, node, title, afterCommit: false, action }, options),
      assertUninterrupted: async () => {
        if ((await fenceWithoutLock(key, signal)) !== fence) throw interruptedError();
      },
    });
  } catch (thrown) {
    // If the lock cannot be read, the original error is more useful.
    const currentFence = await fenceWithoutLock(key, signal).catch(() => fence);
    throw currentFence === fence ? thrown : interruptedError(thrown);
  }
}

/** Like `runWithoutLock`, for steps that this node starts automatically and runs itself. */
export function prepareInBackground<T>(
  deps: BackgroundDeps,
  app: string,
  signal: AbortSignal,
  body: (step: LocalStepRunner) => Promise<T>,
): Promise<T> {
  return runWithoutLock(deps, { app, signal, onChange: () => undefined }, ({ prepare }) =>
    body((title, action) => prepare(deps.node, title, action)),
  );
}
