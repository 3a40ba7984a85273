import { retry } from '../lib/retry.ts';

const RETRY_MS = 250;

/**
 * Repeats a request that reached a former leader, for example when a server that returns from a
 * partition forces an election. Raft rejects such a request before it is in the log, so a write can
 * be repeated too. That is not true of the error "leadership lost".
 */
export async function retryDuringElection<T>(
  attempt: (remainingMs: number) => Promise<T>,
  timeoutMs: number,
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  let remainingMs = timeoutMs;
  const shouldRetry = ({ message }: Error): boolean => {
    remainingMs = Math.floor(deadline - performance.now()) - RETRY_MS;
    return remainingMs >= RETRY_MS && message.includes('node is not the leader');
  };
  return await retry(() => attempt(remainingMs), { intervalMs: RETRY_MS, shouldRetry });
}
