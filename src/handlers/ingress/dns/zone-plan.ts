import { canonicalAddress } from '../../../lib/ip-addresses.ts';
import { ADDRESS_TYPES, recordTypeOf } from './addresses.ts';
import type { DnsProvider, RecordChange, RecordFeature, RecordSet } from './providers/provider.ts';
import type { DnsZoneSettings, DnsZoneState } from './zones.ts';

// The TXT set `_covey.ZONE` has a value `covey/OWNER/name/NAME` for each name that a cluster owns.
// A record below the name itself would hide that name from a wildcard. With RFC 2136, it also has
// `covey/OWNER/fence/TOKEN`, which every update replaces.

type Zone = Pick<DnsZoneSettings, 'zone' | 'owner' | 'names' | 'ttl'>;

export interface ZoneRecords {
  registry: RecordSet;
  /** The A, AAAA and CNAME sets of the zone's managed names. */
  sets: RecordSet[];
}

export interface SetUpdate {
  current: RecordSet;
  desired: RecordSet;
}

export interface ZonePlan extends Pick<DnsZoneState, 'blocked' | 'stale' | 'ttl' | 'isTtlUnknown'> {
  registry: SetUpdate;
  /** The address sets of the owned names, including unchanged ones. None becomes empty. */
  updates: SetUpdate[];
}

export async function readZoneRecords(
  provider: DnsProvider,
  { zone, names }: Pick<Zone, 'zone' | 'names'>,
  signal: AbortSignal,
): Promise<ZoneRecords> {
  const id = { name: `_covey.${zone}`, type: 'TXT' } as const;
  const ids = names.flatMap((name) => [...ADDRESS_TYPES, 'CNAME' as const].map((type) => ({ name, type })));
  const [registry = { ...id, values: [], ttl: 0 }, ...sets] = await provider.read([id, ...ids], signal);
  return { registry, sets };
}

export const ownerPrefix = (owner: string): string => `covey/${owner}/`;
const claimOf = (owner: string, name: string): string => `${ownerPrefix(owner)}name/${name}`;
const claimedName = (value: string): string | undefined => /^covey\/\w+\/name\/(.+)$/.exec(value)?.[1];

interface PlanInput {
  addresses: readonly string[];
  /** The names whose records may be taken over. */
  adopt: readonly string[];
}

/** `--adopt` does not override these obstacles. */
const FEATURE_OBSTACLES: Record<RecordFeature, { reason: string; fix: string }> = {
  proxy: {
    reason: 'Cloudflare proxies it',
    fix: 'To keep the proxy, leave the name out of `covey cluster dns` (`--remove-name`). To publish the addresses of the nodes instead, set its records to "DNS only" at Cloudflare.',
  },
  alias: {
    reason: 'it has an alias record',
    fix: 'Delete the alias at the provider, or leave the name out of `covey cluster dns` (`--remove-name`).',
  },
};

/** Returns the fix for a blocked name, or undefined if no feature of the provider blocks it. */
export const featureFixFor = (reason: string): string | undefined =>
  Object.values(FEATURE_OBSTACLES).find((obstacle) => obstacle.reason === reason)?.fix;

/** Returns why the cluster must leave a name alone, or undefined if it owns it or may claim it. */
function obstacleFor(
  name: string,
  owner: string,
  { registry, sets }: ZoneRecords,
  adopt: readonly string[],
): string | undefined {
  const existing = sets.filter((set) => set.name === name && set.values.length > 0);
  if (existing.some(({ type }) => type === 'CNAME')) return 'it has a CNAME record';
  const feature = existing.find((set) => set.feature)?.feature;
  if (feature) return FEATURE_OBSTACLES[feature].reason;
  if (adopt.includes(name)) return undefined;
  const claims = registry.values.filter((value) => claimedName(value) === name);
  if (claims.some((claim) => claim !== claimOf(owner, name))) return 'another covey cluster owns it';
  return claims.length === 0 && existing.length > 0
    ? 'it has address records that covey does not own'
    : undefined;
}

export function planZone(
  { owner, names, ttl }: Zone,
  records: ZoneRecords,
  { addresses, adopt }: PlanInput,
): ZonePlan {
  const blocked = names.flatMap((name) => {
    const reason = obstacleFor(name, owner, records, adopt);
    return reason === undefined ? [] : { name, reason };
  });
  const owned = names.filter((name) => !blocked.some((each) => each.name === name));
  // These names retain their claims, so updates resume once the feature is turned off.
  const paused = blocked.filter(({ reason }) => featureFixFor(reason)).map(({ name }) => name);
  const retained = records.registry.values.filter((value) => {
    const name = claimedName(value);
    if (name === undefined || paused.includes(name)) return true;
    return !(owned.includes(name) || value === claimOf(owner, name));
  });
  const claims = [...retained, ...owned.map((name) => claimOf(owner, name))];
  const all = records.sets
    .filter(({ name }) => owned.includes(name))
    .map((current) => {
      const values = [...new Set(addresses)].filter((address) => recordTypeOf(address) === current.type);
      return { current, desired: { ...current, values, ttl } };
    });
  const unserved = all.filter(
    ({ current, desired }) => desired.values.length === 0 && current.values.length > 0,
  );
  const existing = all.map(({ current }) => current).filter(({ values }) => values.length > 0);
  return {
    blocked,
    registry: { current: records.registry, desired: { ...records.registry, values: claims, ttl } },
    updates: all.filter(({ desired }) => desired.values.length > 0),
    stale: [...new Set(unserved.map(({ current }) => current.type))],
    ttl: Math.max(0, ...existing.map((set) => set.ttl || ttl)),
    isTtlUnknown: existing.some((set) => set.ttl === 0),
  };
}

/** Returns the additions to a set. Only a set that needs none gets its removals. */
function nextChangesOf({ current, desired }: SetUpdate): RecordChange[] {
  const { name, type, ttl } = desired;
  const onlyIn = (set: RecordSet, other: RecordSet): string[] =>
    set.values.filter((value) => !other.values.map(canonicalAddress).includes(canonicalAddress(value)));
  const missing = onlyIn(desired, current);
  if (missing.length > 0) return missing.map((value) => ({ action: 'add', name, type, value, ttl }));
  return onlyIn(current, desired).map((value) => ({ action: 'remove', name, type, value, ttl }));
}

/**
 * Returns the next changes for a provider without transactions. An address is removed only after a
 * read has shown its replacements, so no set is ever empty. Names are claimed first.
 */
export const nextChanges = ({ registry, updates }: ZonePlan): RecordChange[] =>
  [registry, ...updates].flatMap(nextChangesOf);

/** Returns the sets to replace in one transaction, or none if the zone is correct and has this fence. */
export function replacementSets(
  { registry, updates }: ZonePlan,
  owner: string,
  fence: { current: string; next: string },
): RecordSet[] {
  const prefix = `${ownerPrefix(owner)}fence/`;
  const changed = updates.filter(
    (each) => nextChangesOf(each).length > 0 || each.current.ttl !== each.desired.ttl,
  );
  const isFenced = registry.current.values.includes(prefix + fence.current);
  if (isFenced && changed.length === 0 && nextChangesOf(registry).length === 0) return [];
  const values = [
    ...registry.desired.values.filter((value) => !value.startsWith(prefix)),
    prefix + fence.next,
  ];
  return [{ ...registry.desired, values }, ...changed.map(({ desired }) => desired)];
}
