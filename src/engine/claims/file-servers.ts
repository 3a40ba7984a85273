import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { ClaimContext } from '../../app/claims.ts';
import { locationsOverlap } from '../../app/outside-storage.ts';
import type { NamedRecord } from '../../app/record.ts';
import { withTimeout } from '../../lib/timeout.ts';
import { unlessAborted } from '../../lib/unless-aborted.ts';

const LOOKUP_TIMEOUT_MS = 2_000;

export type ServerAddresses = ClaimContext['serverAddresses'];

/** Returns the servers of two network shares that would overlap if they were on one server. */
function serversOf(one: string, other: string): [string, string] | undefined {
  const [first, second] = [one, other].map((location) => /^(nfs|smb):\/\/([^/]+)(.*)/s.exec(location));
  if (!first?.[2] || !second?.[2] || first[1] !== second[1]) return undefined;
  return locationsOverlap(first[3] ?? '', second[3] ?? '') ? [first[2], second[2]] : undefined;
}

/** Whether two network shares overlap, or may overlap because a server's name has no known address. */
export function sharesMayOverlap(one: string, other: string, known: ServerAddresses): boolean {
  const servers = serversOf(one, other);
  if (servers === undefined) return false;
  const [ours, theirs] = servers.map((server) => (isIP(server) ? [server] : known?.get(server)));
  if (ours && theirs) return ours.some((address) => theirs.includes(address));
  const [first, second] = servers;
  return servers.some(isIP) || `${first}.`.startsWith(`${second}.`) || `${second}.`.startsWith(`${first}.`);
}

/**
 * Returns the addresses of the servers that `sharesMayOverlap` compares. Like Docker, it also uses
 * /etc/hosts and the search domains. A name is left out if it cannot be resolved in time.
 */
export async function resolveFileServers(
  app: NamedRecord,
  others: readonly NamedRecord[],
  signal: AbortSignal,
): Promise<ServerAddresses> {
  const locationsOf = ({ record }: NamedRecord) =>
    record.outside?.storage?.map((each) => each.location) ?? [];
  const names = locationsOf(app)
    .flatMap((ours) => others.flatMap(locationsOf).map((theirs) => serversOf(ours, theirs)))
    .flatMap((servers) => (servers && servers[0] !== servers[1] ? servers : []));
  const results = await Promise.allSettled(
    [...new Set(names)].map(async (name) => {
      const query = lookup(name, { all: true });
      const found = await withTimeout(LOOKUP_TIMEOUT_MS, signal, (limit) => unlessAborted(query, limit));
      return [name, found.map(({ address }) => address)] as const;
    }),
  );
  signal.throwIfAborted();
  return new Map(results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])));
}
