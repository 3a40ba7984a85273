import { AsyncLocalStorage } from 'node:async_hooks';

/**
 * How long an operation waits for a node or for Consul that does not respond. It covers a machine that
 * is paused for 20 s, and its reconnection.
 */
export const STALL_LIMIT_MS = 25_000;

export const STALL_HINT = 'The server may be overloaded, paused or off. Run `covey status`, then try again.';

const scopes = new AsyncLocalStorage<{ signal: AbortSignal; isRunning: boolean }>();

/**
 * Runs `work` so that its calls to Consul and Docker wait out a stall, until `signal` aborts. Use it if
 * a failure costs more than a wait, as in an operation. Other callers, such as status, fail promptly.
 */
export async function tolerateStalls<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  const scope = { signal, isRunning: true };
  try {
    return await scopes.run(scope, work);
  } finally {
    // Background tasks that `work` has started inherit the scope.
    scope.isRunning = false;
  }
}

/** Returns whether the caller runs within `tolerateStalls`. */
export function toleratesStalls(): boolean {
  const scope = scopes.getStore();
  return scope?.isRunning === true && !scope.signal.aborted;
}
