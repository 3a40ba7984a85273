import { createResolver, lookupCached } from '../../../lib/dns-lookup.ts';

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

/**
 * Queries the node's resolver, which returns what clients get, including outdated records.
 * @param server replaces the node's resolver in tests
 */
export function createDomainResolver(server?: string): DomainResolver {
  return {
    addresses: (host, signal) => lookupCached(host, { resolver: server }, signal),
    caa: async (name, signal) => {
      if (signal.aborted) return undefined;
      const records = await createResolver(server, signal)
        .resolveCaa(name)
        .catch(({ code }: NodeJS.ErrnoException) => (NO_RECORD_CODES.includes(code) ? [] : undefined));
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
