import { Resolver } from 'node:dns/promises';
import { requestSite, type SiteRequest } from '../../../lab/http-client.ts';
import { hasCode } from '../../../src/lib/files.ts';

const REQUEST_TIMEOUT_MS = 10_000;

/** A finished request. Times are in Unix milliseconds. */
export interface Write {
  row: string;
  /** The position among the client's requests. */
  number: number;
  sentAt: number;
  endedAt: number;
  isAcknowledged: boolean;
  /** The HTTP status, or the error. */
  outcome: number | string;
}

/** Returns the request that adds a row to a notes app. */
export const noteRequest = (row: string): Partial<SiteRequest> => ({ path: '/notes', form: { text: row } });

export type Client = ReturnType<typeof startClient>;

/**
 * Starts a client that writes one row per interval over HTTPS. It caches the site's addresses for
 * their TTL and uses them in turn. It never repeats a request.
 * @param options.requestFor returns the request that adds a row, to which the app responds with 201
 */
export function startClient(
  { host, ca, dnsServer }: { host: string; ca: string; dnsServer: string },
  intervalMs: number,
  { timeoutMs = REQUEST_TIMEOUT_MS, prefix = 'row', requestFor = noteRequest } = {},
) {
  const resolver = new Resolver({ timeout: 1_000, tries: 1 });
  resolver.setServers([dnsServer]);
  const writes: Write[] = [];
  const pending = new Set<Promise<unknown>>();
  let cache = { addresses: [] as string[], expiresAt: 0 };
  let emptyResponses = 0;
  let sent = 0;

  async function resolve(): Promise<string[]> {
    const now = Date.now();
    if (now < cache.expiresAt) return cache.addresses;
    try {
      const records = await resolver.resolve4(host, { ttl: true });
      const ttlSeconds = Math.min(...records.map(({ ttl }) => ttl));
      cache = {
        addresses: records.map(({ address }) => address).sort(),
        expiresAt: now + ttlSeconds * 1_000,
      };
    } catch (error) {
      // While the DNS server is down, the expired addresses stay in use (RFC 8767).
      if (hasCode(error, 'ENODATA') || hasCode(error, 'ENOTFOUND')) emptyResponses += 1;
    }
    return cache.addresses;
  }

  async function write(number: number): Promise<void> {
    const row = `${prefix}${number}`;
    const sentAt = Date.now();
    const addresses = await resolve();
    const request = { host, ca, ...requestFor(row), within: timeoutMs };
    let outcome: Write['outcome'] = 'no address';
    const via = addresses[number % addresses.length];
    if (via !== undefined) {
      const result = await requestSite({ via, ...request }).catch((error: Error) => error);
      outcome = result instanceof Error ? `${via}: ${result.message}` : result.status;
    }
    writes.push({ row, number, sentAt, endedAt: Date.now(), outcome, isAcknowledged: outcome === 201 });
  }

  const timer = setInterval(() => {
    const request = write(sent++).finally(() => pending.delete(request));
    pending.add(request);
  }, intervalMs);

  return {
    acknowledged: () => writes.filter(({ isAcknowledged }) => isAcknowledged),
    failed: () => writes.filter(({ isAcknowledged }) => !isAcknowledged),
    /** The number of DNS responses without an address. */
    emptyResponses: () => emptyResponses,
    /**
     * Returns the time from `since` until the first response after the last failed request, or
     * Infinity if there is no such response. Waits for the requests in flight.
     */
    async outageMs(since: number): Promise<number> {
      await Promise.all(pending);
      const failed = writes.filter(({ isAcknowledged }) => !isAcknowledged);
      const lastFailure = Math.max(since, ...failed.map(({ sentAt }) => sentAt));
      const later = writes.filter(({ sentAt }) => sentAt > lastFailure);
      return Math.min(...later.map(({ endedAt }) => endedAt)) - since;
    },
    /** Returns the longest time without an acknowledged write between `since` and now. */
    longestGapMs(since: number): number {
      const acknowledged = writes.filter(({ isAcknowledged, endedAt }) => isAcknowledged && endedAt > since);
      const times = [...acknowledged.map(({ endedAt }) => endedAt), Date.now()];
      return Math.max(...times.map((time, index) => time - (times[index - 1] ?? since)));
    },
    /** Returns whether `count` requests in a row, all sent after `since`, were acknowledged. */
    hasStreak(since: number, count: number): boolean {
      const numbers = writes
        .filter(({ isAcknowledged, sentAt }) => isAcknowledged && sentAt >= since)
        .map(({ number }) => number)
        .sort((a, b) => a - b);
      return numbers.some((number, index) => numbers[index + count - 1] === number + count - 1);
    },
    async stop(): Promise<void> {
      clearInterval(timer);
      await Promise.all(pending);
    },
  };
}
