import { Resolver } from 'node:dns/promises';
import { requestSite } from '../../../lab/http-client.ts';
import { hasCode } from '../../../src/lib/files.ts';

const REQUEST_TIMEOUT_MS = 10_000;

/** A finished request. Times are in Unix milliseconds. */
export interface Write {
  row: string;
  sentAt: number;
  endedAt: number;
  isAcknowledged: boolean;
  /** The HTTP status, or the error. */
  outcome: number | string;
}

export type Client = ReturnType<typeof startClient>;

/**
 * Starts a client that writes one row per interval over HTTPS. It caches the site's addresses for
 * their TTL and uses them in turn. It never repeats a request.
 * @param options.triesNextAddress connects to the next address if one refuses, as browsers and curl do
 */
export function startClient(
  { host, ca, dnsServer }: { host: string; ca: string; dnsServer: string },
  intervalMs: number,
  { triesNextAddress = false, timeoutMs = REQUEST_TIMEOUT_MS, prefix = 'row' } = {},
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
    const request = { host, ca, path: '/notes', form: { text: row }, within: timeoutMs };
    let outcome: Write['outcome'] = 'no address';
    for (const offset of addresses.keys()) {
      const via = addresses[(number + offset) % addresses.length] ?? '';
      const result = await requestSite({ via, ...request }).catch((error: Error) => error);
      outcome = result instanceof Error ? `${via}: ${result.message}` : result.status;
      if (!triesNextAddress || !hasCode(result, 'ECONNREFUSED')) break;
    }
    writes.push({ row, sentAt, endedAt: Date.now(), outcome, isAcknowledged: outcome === 201 });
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
    async stop(): Promise<void> {
      clearInterval(timer);
      await Promise.all(pending);
    },
  };
}
