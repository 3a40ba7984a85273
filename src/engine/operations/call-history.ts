import { randomUUID } from 'node:crypto';
import { type PastOperation, withOperation } from '../../app/history.ts';
import { APP_PREFIX } from '../../app/keys.ts';
import { parseRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { Kv } from '../../consul/kv.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { withoutOutput } from '../../lib/output-block.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';
import { updateHistory } from './log.ts';

/** A finished call that concerns an app, but is not an operation and holds no lock. */
export interface AppCall {
  app: string;
  /** The command's name in `covey app history`, such as `run` or `cp`. */
  operation: string;
  /** The caller's name. */
  by: string;
  /** The start time, in unix milliseconds. */
  begun: number;
  /**
   * One line about the call, such as a service and a path. Everyone who may read the history sees
   * it, so it must not contain secrets: no command arguments, variable values or URLs with a login.
   */
  summary?: string | undefined;
  /** The thrown value, if the call failed. Quoted program output is not stored. */
  error?: unknown;
  /** If set, the call is recorded only if this tenant owns the app. */
  owner?: string | undefined;
}

interface CallHistoryDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  kv: Pick<Kv, 'get' | 'transaction'>;
}

const RECORD_READ_TIMEOUT_MS = 3_000;

/** Concurrent writes to an app's history would make an operation's write retry. */
const lockHistory = createKeyedLock();

/**
 * Adds a light entry to an app's history, which never displaces an operation. Returns false if the
 * app has no record, for example after a destroy or a rename. Never rejects.
 */
export async function recordAppCall(deps: CallHistoryDeps, call: AppCall): Promise<boolean> {
  const entry = toLightEntry(call, deps.node);
  return await lockHistory(call.app, () => writeLightEntry(deps, call, entry));
}

/** Returns the history entry of a call that `node` has just handled. */
export function toLightEntry(
  { operation, by, begun, summary, error }: Omit<AppCall, 'app'>,
  node: string,
): PastOperation {
  const failure = error === undefined ? undefined : asCoveyError(error);
  return {
    operation,
    by,
    begun,
    id: randomUUID(),
    coordinator: node,
    ended: Date.now(),
    outcome: failure === undefined ? 'done' : failure.code === 'cancelled' ? 'cancelled' : 'failed',
    pending: false,
    light: true,
    ...(summary && { output: summary }),
    ...(failure && { error: { code: failure.code, message: withoutOutput(failure.message) } }),
  };
}

async function writeLightEntry(
  { kv, logger }: CallHistoryDeps,
  { app, owner }: AppCall,
  entry: PastOperation,
): Promise<boolean> {
  try {
    const signal = AbortSignal.timeout(RECORD_READ_TIMEOUT_MS);
    const found = await kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
    if (!found || (owner !== undefined && parseRecord(app, found.value).owner !== owner)) return false;
  } catch (thrown) {
    logger.warn({ app }, `Cannot add the call to the history: ${asCoveyError(thrown).message}`);
    return false;
  }
  await updateHistory({ kv, logger, app }, (history) => withOperation(history, entry));
  return true;
}
