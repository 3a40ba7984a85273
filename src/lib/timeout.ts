/** A timeout is a chain of this many timers. A pause of the process uses up only one of them. */
const TIMERS_PER_TIMEOUT = 4;

/** A timer that fires this late shows that the process was not running. */
const LATE_TIMER_MS = 500;

/**
 * Calls `expire` after `ms`, not counting most of a pause of this process. After a pause, a plain timer
 * fires before the response that has arrived meanwhile is read. Returns a function that cancels it.
 * @param ref false lets the process exit during the wait
 */
export function startTimeout(ms: number, expire: () => void, { ref = true } = {}): () => void {
  const partMs = Math.ceil(ms / TIMERS_PER_TIMEOUT);
  let timer: NodeJS.Timeout;
  function wait(remainingMs: number, mayRepeat: boolean): void {
    const delayMs = Math.min(partMs, remainingMs);
    const dueAt = performance.now() + delayMs;
    timer = setTimeout(() => {
      if (remainingMs > delayMs) wait(remainingMs - delayMs, mayRepeat);
      // Repeat the last part only once, so that the timeout also expires on a starved machine.
      else if (mayRepeat && performance.now() - dueAt > LATE_TIMER_MS) wait(partMs, false);
      else expire();
    }, delayMs);
    if (!ref) timer.unref();
  }
  wait(ms, true);
  return () => clearTimeout(timer);
}

const timeoutError = () => new DOMException('The operation was aborted due to timeout', 'TimeoutError');

/** Like `AbortSignal.timeout`, but a pause of this process does not use up the time. See `startTimeout`. */
export function timeoutSignal(ms: number): AbortSignal {
  const limit = new AbortController();
  startTimeout(ms, () => limit.abort(timeoutError()), { ref: false });
  return limit.signal;
}

/**
 * Runs `work` with a signal that aborts with `signal`, or after `ms` as in `startTimeout`. Use it for
 * frequent calls: the timers of `timeoutSignal` wake the process even if the work has finished, and the
 * signals of `AbortSignal.any` stay in memory until a full garbage collection.
 */
export async function withTimeout<T>(
  ms: number,
  signal: AbortSignal | undefined,
  work: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  const limit = new AbortController();
  const forward = () => limit.abort(signal?.reason);
  const cancelTimeout = startTimeout(ms, () => limit.abort(timeoutError()));
  if (signal?.aborted) forward();
  signal?.addEventListener('abort', forward);
  try {
    return await work(limit.signal);
  } finally {
    cancelTimeout();
    signal?.removeEventListener('abort', forward);
  }
}
