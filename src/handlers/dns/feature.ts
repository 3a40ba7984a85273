import { DNS_PREFIX } from '../../app/keys.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import type { Core, Feature } from '../feature.ts';
import { loadCredentials } from '../ingress/credentials.ts';
import type { SecretsFeature } from '../secrets/feature.ts';
import type { DnsProvider } from './providers/provider.ts';
import { createDnsProvider, type DnsZoneSettings, parseDnsZones } from './zones.ts';

export interface DnsFeature extends Feature {
  /** The configured zones. Undefined until they have been read from Consul. */
  zones: Watched<readonly DnsZoneSettings[] | undefined>;
  /** Returns a zone's provider, with its decrypted credentials. */
  openProvider(zone: DnsZoneSettings, signal: AbortSignal): Promise<DnsProvider>;
}

/** Keeps DNS records equal to the addresses of the serving nodes. */
export function dnsFeature({ consul: { kv } }: Core, { vault }: SecretsFeature): DnsFeature {
  const zones: DnsFeature['zones'] = createWatched<readonly DnsZoneSettings[] | undefined>(undefined);
  return {
    zones,
    openProvider: async (zone, signal) =>
      createDnsProvider(zone, await loadCredentials({ kv, vault }, zone.secret, signal)),
    tasks: {
      'DNS zones': async (signal) => {
        for await (const { entries } of kv.watch(DNS_PREFIX, signal))
          zones.set(parseDnsZones(entries).flatMap(({ settings }) => settings ?? []));
      },
    },
  };
}
