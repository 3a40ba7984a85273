import { type DnsProvider, type DnsZoneSettings, isInZone } from '../../ingress/index.ts';

/** A DNS zone in which covey can publish the TXT records of challenges. */
export interface ChallengeZone extends Pick<DnsZoneSettings, 'version' | 'server'> {
  name: string;
  /** Both calls are idempotent and leave other values of that name unchanged. */
  addText(name: string, value: string, signal: AbortSignal): Promise<void>;
  removeText(name: string, value: string, signal: AbortSignal): Promise<void>;
  /**
   * Returns the wildcard record further up through which a wildcard's hosts resolve, if there is
   * one. It would stop matching them while a challenge record exists next to them (RFC 4592).
   */
  findParentWildcard(wildcard: string, signal: AbortSignal): Promise<string | undefined>;
}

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
    findParentWildcard: async (wildcard, signal) => {
      const provider = await openProvider(signal);
      const domain = wildcard.slice(2);
      const labels = domain.split('.');
      const parents = labels
        .map((_, index) => ['*', ...labels.slice(index + 1)].join('.'))
        .filter((name) => isInZone(name, zone));
      if (parents.length === 0) return undefined;
      for (const name of [wildcard, domain, ...parents]) {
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

/** Returns the name of the TXT record that proves control of a wildcard. */
export const challengeNameOf = (wildcard: string): string => wildcard.replace('*', '_acme-challenge');

/** Returns the most specific zone that contains the wildcard. */
export function challengeZoneOf(
  wildcard: string,
  zones: readonly ChallengeZone[],
): ChallengeZone | undefined {
  return zones
    .filter(({ name }) => isInZone(wildcard, name))
    .sort((a, b) => b.name.length - a.name.length)[0];
}
