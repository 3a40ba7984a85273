import { z } from 'zod';
import { DNS_PREFIX, DNS_STATE_PREFIX, DNS_ZONE_PREFIX } from '../../../app/keys.ts';
import type { Kv, KvEntry } from '../../../consul/kv.ts';
import { readJson } from '../../../lib/json.ts';
import type { Credentials } from '../credentials.ts';
import { createHookProvider } from './providers/hook.ts';
import { createLexiconProvider } from './providers/lexicon.ts';
import type { DnsProvider } from './providers/provider.ts';
import { createRfc2136Provider, parseDnsServer } from './providers/rfc2136.ts';

/** The value of `covey/dns/zones/ZONE`. */
const settingsSchema = z.looseObject({
  zone: z.string(),
  /** `rfc2136`, `hook`, or the name of a Lexicon provider. */
  provider: z.string(),
  /** The `HOST[:PORT]` of an RFC 2136 server, or empty. */
  server: z.string(),
  /** The path of the hook, or empty. */
  hook: z.string(),
  /** The name of the secret that contains the credentials. */
  secret: z.string().optional(),
  /** The names whose A and AAAA records covey manages. */
  names: z.array(z.string()),
  /** The names whose existing records may be taken over, until this version is applied. */
  adopt: z.array(z.string()),
  /** In seconds. */
  ttl: z.number(),
  /** Identifies this cluster in the zone's ownership record. */
  owner: z.string(),
  /** Changes whenever the settings or the credentials are set. */
  version: z.string(),
  /** When the settings were last changed, in Unix milliseconds, and by whom. */
  changed: z.number(),
  by: z.string(),
});

export type DnsZoneSettings = z.output<typeof settingsSchema>;

const nodeAddressesSchema = z.array(z.object({ node: z.string(), address: z.string() }));

/** The value of `covey/dns/state/ZONE`, which only the zone's writer changes. */
const stateSchema = z.object({
  writer: z.string().default(''),
  /** Changes with each write, because Consul retains a key's index if its value is the same. */
  nonce: z.string().default(''),
  /** The version of the settings in the last successful update. */
  applied: z.string().default(''),
  published: nodeAddressesSchema.default([]),
  /** The removals that the provider may still apply, up to `until` in Unix milliseconds. */
  unconfirmed: z
    .object({ removed: z.array(z.string()), remaining: nodeAddressesSchema, until: z.number() })
    .default({ removed: [], remaining: [], until: 0 }),
  /** The drained nodes that the last successful update took into account. */
  withdrawn: z.array(z.string()).default([]),
  /** The record types that were left unchanged, because no serving node has such an address. */
  stale: z.array(z.string()).default([]),
  /** The names that were left unchanged, because this cluster does not own them. */
  blocked: z.array(z.object({ name: z.string(), reason: z.string() })).default([]),
  /** The longest TTL that the provider reports, in seconds. */
  ttl: z.number().default(0),
  /** Whether the provider reports no TTL for some records, so that clients may cache them for longer. */
  isTtlUnknown: z.boolean().default(false),
  /** Until when resolvers may cache replaced records, in Unix milliseconds. */
  cachedUntil: z.number().default(0),
  /** The number of consecutive failures, and the last error. */
  failures: z.number().default(0),
  error: z.string().default(''),
});

export type DnsZoneState = z.output<typeof stateSchema>;

export interface StoredDnsZone {
  zone: string;
  /** The index of the settings in Consul. */
  index: number;
  /** Undefined if the settings are unreadable. */
  settings: DnsZoneSettings | undefined;
  state: DnsZoneState;
}

/** A missing or unreadable state is empty, because the writer rebuilds it. */
export const parseDnsZoneState = (value = ''): DnsZoneState =>
  readJson(value, stateSchema) ?? stateSchema.parse({});

/** Parses the entries under `covey/dns/`. */
export function parseDnsZones(entries: readonly KvEntry[]): StoredDnsZone[] {
  return entries
    .filter(({ key }) => key.startsWith(DNS_ZONE_PREFIX) && key !== DNS_ZONE_PREFIX)
    .map(({ key, value, modifyIndex }) => {
      const zone = key.slice(DNS_ZONE_PREFIX.length);
      const state = parseDnsZoneState(entries.find((each) => each.key === DNS_STATE_PREFIX + zone)?.value);
      return { zone, index: modifyIndex, settings: readJson(value, settingsSchema), state };
    });
}

export const loadDnsZones = async (kv: Pick<Kv, 'list'>, signal: AbortSignal): Promise<StoredDnsZone[]> =>
  parseDnsZones(await kv.list(DNS_PREFIX, { consistent: true, signal }));

/** Returns false for a zone that is used only for certificates. */
export const hasManagedNames = ({ settings }: StoredDnsZone): boolean => Boolean(settings?.names.length);

export const isInZone = (name: string, zone: string): boolean => name === zone || name.endsWith(`.${zone}`);

/** @throws CoveyError `invalid` for a malformed server or TSIG key */
export function createDnsProvider(
  { zone, provider, server, hook }: Pick<DnsZoneSettings, 'zone' | 'provider' | 'server' | 'hook'>,
  credentials: Credentials,
): DnsProvider {
  if (provider === 'rfc2136') return createRfc2136Provider(zone, parseDnsServer(server), credentials);
  if (provider === 'hook') return createHookProvider(zone, hook, credentials);
  return createLexiconProvider(zone, provider, credentials);
}
