import { Resolver } from 'node:dns/promises';
import { canonicalAddress } from '../../lib/ip-addresses.ts';

export interface CaaRecord {
  /** In lower case, such as `issue`. */
  tag: string;
  value: string;
  isCritical: boolean;
}

/** Each method returns an empty list if DNS has no record, and undefined if the query failed. */
export interface DomainResolver {
  addresses(host: string, signal: AbortSignal): Promise<string[] | undefined>;
  caa(name: string, signal: AbortSignal): Promise<CaaRecord[] | undefined>;
}

const NO_RECORD_CODES: readonly unknown[] = ['ENOTFOUND', 'ENODATA'];
const CRITICAL_FLAG = 128;

/** Queries the node's name servers directly, because a call to `getaddrinfo` cannot be cancelled. */
export function createDomainResolver(servers?: readonly string[]): DomainResolver {
  async function query<T>(send: (resolver: Resolver) => Promise<T[]>, signal: AbortSignal) {
    if (signal.aborted) return undefined;
    const resolver = new Resolver();
    if (servers) resolver.setServers(servers);
    const cancel = () => resolver.cancel();
    signal.addEventListener('abort', cancel);
    try {
      return await send(resolver);
    } catch (thrown) {
      return NO_RECORD_CODES.includes((thrown as NodeJS.ErrnoException).code) ? [] : undefined;
    } finally {
      signal.removeEventListener('abort', cancel);
    }
  }

  return {
    addresses: async (host, signal) => {
      const results = await Promise.all([
        query((resolver) => resolver.resolve4(host), signal),
        query((resolver) => resolver.resolve6(host), signal),
      ]);
      const addresses = results.flatMap((result) => result ?? []).map(canonicalAddress);
      return addresses.length > 0 || !results.includes(undefined) ? addresses : undefined;
    },
    caa: async (name, signal) => {
      const records = await query((resolver) => resolver.resolveCaa(name), signal);
      // Node.js uses a record's tag as the name of a property.
      return records?.flatMap(({ critical, ...properties }) =>
        Object.entries(properties)
          .filter(([tag]) => tag !== 'type')
          .map(([tag, value]) => ({
            tag: tag.toLowerCase(),
            value: String(value),
            isCritical: critical >= CRITICAL_FLAG,
          })),
      );
    },
  };
}
