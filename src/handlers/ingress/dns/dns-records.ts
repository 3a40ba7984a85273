import { isDeepStrictEqual } from 'node:util';
import { DNS_PREFIX } from '../../../app/keys.ts';
import { createWatched, type Watched } from '../../../lib/watched.ts';
import type { Core, Feature } from '../../feature.ts';
import type { SecretsFeature } from '../../secrets/index.ts';
import { loadCredentials } from '../credentials.ts';
import type { Ingress } from '../ingress.ts';
import { runForEachSetting } from '../run-for-each.ts';
import { setDnsHandler } from './handlers.ts';
import type { DnsProvider } from './providers/provider.ts';
import { describeDns, dnsIfLost, dnsWithdrawal, dnsZoneProblems } from './report.ts';
import { runZoneWriter } from './writer.ts';
import {
  createDnsProvider,
  type DnsZoneSettings,
  hasManagedNames,
  loadDnsZones,
  parseDnsZones,
  type StoredDnsZone,
} from './zones.ts';

export interface DnsRecords
  extends Required<Pick<Feature, 'handlers' | 'tasks' | 'problems' | 'trafficIfLost'>> {
  /** The configured zones. Undefined until they have been read from Consul. */
  zones: Watched<readonly DnsZoneSettings[] | undefined>;
  /** Returns a zone's provider, with its decrypted credentials. */
  openProvider(zone: DnsZoneSettings, signal: AbortSignal): Promise<DnsProvider>;
}

/** Keeps DNS records equal to the addresses of the serving nodes. */
export function createDnsRecords(
  { consul: { kv }, cluster: { node, logger }, engine: { faults }, watched }: Core,
  { vault }: SecretsFeature,
  ingress: Ingress,
): DnsRecords {
  const stored = createWatched<readonly StoredDnsZone[]>([]);
  const zones = createWatched<readonly DnsZoneSettings[] | undefined>(undefined);
  const openProvider: DnsRecords['openProvider'] = async (zone, signal) =>
    createDnsProvider(zone, await loadCredentials({ kv, vault }, zone.secret, signal));

  async function watchZones(signal: AbortSignal): Promise<void> {
    for await (const { entries } of kv.watch(DNS_PREFIX, signal)) {
      stored.set(parseDnsZones(entries));
      const readable = stored.get().flatMap(({ settings }) => settings ?? []);
      if (!isDeepStrictEqual(readable, zones.get())) zones.set(readable);
      watched.memory.set();
    }
  }

  async function write({ settings, index }: StoredDnsZone, signal: AbortSignal): Promise<void> {
    if (settings?.names.length)
      await runZoneWriter({ node, kv, logger, faults, ingress, openProvider }, { settings, index }, signal);
  }

  ingress.addMethod({
    isConfigured: () => stored.get().some(hasManagedNames),
    withdrawal: async (drained, signal) => {
      const isDown = ingress.nodes().some(({ name, health }) => name === drained && health === 'down');
      return dnsWithdrawal(await loadDnsZones(kv, signal), drained, isDown);
    },
  });

  return {
    zones,
    openProvider,
    handlers: {
      Cluster: {
        Dns: async (_, { signal }) => describeDns(await loadDnsZones(kv, signal), ingress.nodes()),
        SetDns: setDnsHandler({ kv, vault, ingress, logger }),
      },
    },
    tasks: { 'DNS zones': watchZones, 'DNS writers': (signal) => runForEachSetting(stored, write, signal) },
    problems: () => [stored.get().flatMap(dnsZoneProblems)],
    trafficIfLost: (loss) =>
      stored
        .get()
        .filter(hasManagedNames)
        .map((zone) => dnsIfLost(zone, loss)),
  };
}
