export { queryRecordSet } from './dns/providers/dns-query.ts';
export type { DnsProvider } from './dns/providers/provider.ts';
export { parseDnsServer } from './dns/providers/rfc2136.ts';
export { type DnsZoneSettings, isInZone } from './dns/zones.ts';
export type { IngressFeature } from './feature.ts';
export { restoreTraffic } from './withdrawal.ts';
