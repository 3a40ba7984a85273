/**
 * Runs `work` with a signal that aborts with `signal`, or after `ms`. Use it for frequent calls: the
 * timer of `AbortSignal.timeout` wakes the process even if the work has finished, and the signals of
 * `AbortSignal.any` stay in memory until a full garbage collection.
 */
export async function withTimeout<T>(
  ms: number,
  signal: AbortSignal | undefined,
  work: (limit: AbortSignal) => Promise<T>,
): Promise<T> {
  const limit = new AbortController();
  const forward = () => limit.abort(signal?.reason);
  const expire = () =>
    limit.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
  const timer = setTimeout(expire, ms);
  if (signal?.aborted) forward();
  signal?.addEventListener('abort', forward);
  try {
    return await work(limit.signal);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', forward);
  }
}
