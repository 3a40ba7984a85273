import { randomUUID } from 'node:crypto';
import { type PastOperation, withOperation } from '../../app/history.ts';
import { APP_PREFIX } from '../../app/keys.ts';
import { parseRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { updateHistory } from '../../engine/operations/log.ts';
import type { RestartApp } from '../../lease/enforcer.ts';
import { asCoveyError } from '../../lib/errors.ts';

type StopHistoryDeps = Pick<ClusterContext, 'node' | 'kv' | 'logger'>;

/** Makes `restart` add the time for which the lease had stopped an app to the app's history. */
export function withStopHistory(deps: StopHistoryDeps, restart: RestartApp): RestartApp {
  return async (app, signal, stoppedAt) => {
    const isDone = await restart(app, signal);
    if (isDone && stoppedAt !== undefined) await recordStop(deps, { app, stoppedAt }, signal);
    return isDone;
  };
}

/** Never throws. An app that has failed over gets no entry, because its history has the failover. */
async function recordStop(
  { node, kv, logger }: StopHistoryDeps,
  { app, stoppedAt }: { app: string; stoppedAt: number },
  signal: AbortSignal,
): Promise<void> {
  try {
    const entry = await kv.get(`${APP_PREFIX}${app}`, { consistent: true, signal });
    if (entry === undefined || parseRecord(app, entry.value).master !== node) return;
    const stop: PastOperation = {
      id: randomUUID(),
      operation: 'lease expired',
      by: `covey on ${node}`,
      coordinator: node,
      begun: stoppedAt,
      ended: Date.now(),
      outcome: 'done',
      pending: false,
      light: true,
      output: `covey stopped the app because ${node} had lost its lease, and has started it again.`,
    };
    await updateHistory({ kv, logger, app }, (history) => withOperation(history, stop));
  } catch (thrown) {
    logger.warn({ app }, `Cannot add the app's stop to its history: ${asCoveyError(thrown).message}`);
  }
}
