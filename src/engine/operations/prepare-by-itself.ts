import { randomUUID } from 'node:crypto';
import { lockKey } from '../../app/keys.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { EngineContext } from '../context.ts';
import type { Action } from '../plan.ts';
import { runStep } from '../runner.ts';

/** Does one step on the node, and gives its result. */
export type StepHere = (title: string, action: Action) => Promise<unknown>;

/**
 * What a node gets ready of itself, which may take hours. It holds no lock: others, such as a
 * master that boots, let an app be whose lock is held. An operation that does anything for the app
 * here ends this. Errors: `locked` while one works on the app, `cancelled` where one has begun
 * since; those of `body`.
 */
export async function prepareByItself<T>(
  { node, fenceOfNobody, performerFor }: Pick<EngineContext, 'node' | 'fenceOfNobody' | 'performerFor'>,
  app: string,
  signal: AbortSignal,
  body: (step: StepHere) => Promise<T>,
): Promise<T> {
  const key = lockKey(app);
  const fence = await fenceOfNobody(key, signal);
  if (fence === undefined) throw new CoveyError('locked', `Another operation on ${app} is in progress.`);
  const performer = performerFor({ app, id: `prepare-${randomUUID()}`, fence });
  const options = { performer, onChange: () => undefined, signal };
  try {
    return await body((title, action) =>
      runStep({ id: `${action.kind}@${node}`, node, title, afterCommit: false, action }, options),
    );
  } catch (thrown) {
    // Without an answer what has failed says more.
    const now = await fenceOfNobody(key, signal).catch(() => fence);
    if (now === fence) throw thrown;
    throw new CoveyError('cancelled', `Cancelled: another operation on ${app} has started.`, {
      cause: thrown,
    });
  }
}
