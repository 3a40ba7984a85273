import type { Rate } from '../../app/traffic.ts';

/** Beyond this number, the client that was admitted longest ago is forgotten. Each needs about 100 bytes. */
const MAX_CLIENTS = 50_000;

/**
 * Returns a function that counts a client's request. It returns 0 if the request is within the rate, and
 * otherwise the milliseconds until one is. A client may send the requests of a period at once.
 */
export function createRateLimiter(
  { count, periodMs }: Rate,
  now: () => number = () => performance.now(),
): (client: string) => number {
  /** For each client, when its admitted requests will no longer count. */
  const clearTimes = new Map<string, number>();
  return (client) => {
    const at = now();
    const clearAt = Math.max(at, clearTimes.get(client) ?? at) + periodMs / count;
    // The margin covers the rounding of the sum.
    if (clearAt - at > periodMs + 0.001) return clearAt - at - periodMs;
    clearTimes.delete(client);
    clearTimes.set(client, clearAt);
    for (const [oldest, time] of clearTimes) {
      if (time > at && clearTimes.size <= MAX_CLIENTS) break;
      clearTimes.delete(oldest);
    }
    return 0;
  };
}
