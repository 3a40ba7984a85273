import type { AppReply__Output as AppReply } from '../../../generated/covey/v1/AppReply.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { retry } from '../../../lib/retry.ts';
import { clusterMethods } from '../../../rpc/proto.ts';
import type { CliSession } from '../../session.ts';

/**
 * `not-started` means that the app does not run in the cluster, and that no earlier call will start
 * it.
 */
export type StartOutcome = 'started' | 'not-started';

/** Runs `work` with a new connection to any peer that is serving. */
export type Reconnect = <T>(work: (session: CliSession) => Promise<T>, timeout: AbortSignal) => Promise<T>;

/** An undo of a start waits for the containers to stop. */
const RESOLVE_TIMEOUT_MS = 180_000;
const RETRY_MS = 1_000;

const ACTIVE_STATES = ['running', 'restarting', 'paused'];

/** Returns the outcome that a reply proves, if no operation was pending just before it. */
function startOutcomeOf({
  app,
  lock,
  containers,
}: Pick<AppReply, 'app' | 'lock' | 'containers'>): StartOutcome | undefined {
  if (app?.error !== '') return undefined;
  if (app.importing === '') return 'started';
  const isIdle =
    !lock && app.state !== 'unknown' && !containers.some(({ state }) => ACTIVE_STATES.includes(state));
  return isIdle ? 'not-started' : undefined;
}

/**
 * Finds out whether a `Start` call that failed or was interrupted has taken effect.
 * @throws CoveyError if that is still unknown after the timeout, or after Ctrl-C
 */
export async function resolveStartOutcome(
  reconnect: Reconnect,
  app: string,
  timeout: AbortSignal = AbortSignal.timeout(RESOLVE_TIMEOUT_MS),
): Promise<StartOutcome> {
  let failure: CoveyError | undefined;
  const shouldRetry = (error: CoveyError): boolean => {
    failure = error;
    return error.code !== 'cancelled' && error.code !== 'denied';
  };
  const attempt = () => reconnect((session) => probe(session, app), timeout);
  try {
    return await retry(attempt, { intervalMs: RETRY_MS, shouldRetry }, timeout);
  } catch (thrown) {
    // The error of a call that the timeout has aborted does not show the cause.
    throw failure ?? asCoveyError(thrown);
  }
}

async function probe({ connection, signal }: CliSession, app: string): Promise<StartOutcome> {
  const read = async () => startOutcomeOf(await connection.call(clusterMethods.App, { app }, { signal }));
  if ((await read()) === 'started') return 'started';
  // Without `finishImport`, this call cannot start an unfinished import. It is refused only after
  // it has acquired the app's lock, and an earlier start has been committed or undone.
  try {
    for await (const { outcome } of connection.stream(clusterMethods.Start, { app, wait: true }, { signal }))
      if (outcome) return 'started';
  } catch (thrown) {
    if (asCoveyError(thrown).reason !== 'import-unfinished') throw thrown;
  }
  const outcome = await read();
  if (outcome === undefined)
    throw new CoveyError('unavailable', `The containers of ${app} may still be running.`);
  return outcome;
}
