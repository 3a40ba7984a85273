import { type DnsProvider, type DnsZoneSettings, isInZone } from '../../ingress/index.ts';

/** A DNS zone in which covey can publish the TXT records of challenges. */
export interface ChallengeZone extends Pick<DnsZoneSettings, 'version' | 'server'> {
  name: string;
  /** Both calls are idempotent and leave other values of that name unchanged. */
  addText(name: string, value: string, signal: AbortSignal): Promise<void>;
  removeText(name: string, value: string, signal: AbortSignal): Promise<void>;
  /**
   * Returns the wildcard record further up through which a host, or a wildcard's hosts, resolve, if
   * there is one. It would stop matching them while the challenge record exists (RFC 4592).
   */
  findParentWildcard(host: string, signal: AbortSignal): Promise<string | undefined>;
}

const domainOf = (host: string): string => host.replace(/^\*\./, '');

const ADDRESS_TYPES = ['A', 'AAAA', 'CNAME'] as const;

export function createChallengeZone(
  { zone, version, server, ttl }: Pick<DnsZoneSettings, 'zone' | 'version' | 'server' | 'ttl'>,
  openProvider: (signal: AbortSignal) => Promise<DnsProvider>,
): ChallengeZone {
  const changeText = (action: 'add' | 'remove') => async (name: string, value: string, signal: AbortSignal) =>
    (await openProvider(signal)).change([{ action, name, type: 'TXT', value, ttl }], signal);
  return {
    name: zone,
    version,
    server,
    addText: changeText('add'),
    removeText: changeText('remove'),
    findParentWildcard: async (host, signal) => {
      const provider = await openProvider(signal);
      const domain = domainOf(host);
      const labels = domain.split('.');
      const parents = labels
        .map((_, index) => ['*', ...labels.slice(index + 1)].join('.'))
        .filter((name) => isInZone(name, zone));
      if (parents.length === 0) return undefined;
      for (const name of new Set([host, domain, ...parents])) {
        const sets = await provider.read(
          ADDRESS_TYPES.map((type) => ({ name, type })),
          signal,
        );
        if (sets.some(({ values }) => values.length > 0)) return parents.includes(name) ? name : undefined;
      }
      return undefined;
    },
  };
}

/** Returns the name of the TXT record that proves control of a host or a wildcard. */
export const challengeNameOf = (host: string): string => `_acme-challenge.${domainOf(host)}`;

/** Returns the most specific zone that contains the host or wildcard. */
export function challengeZoneOf(host: string, zones: readonly ChallengeZone[]): ChallengeZone | undefined {
  return zones.filter(({ name }) => isInZone(host, name)).sort((a, b) => b.name.length - a.name.length)[0];
}
