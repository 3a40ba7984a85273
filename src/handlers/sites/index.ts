export type { HostDnsChecks } from './domains/host-dns.ts';
export type { SitesFeature } from './feature.ts';
export type { MonitoredSite } from './monitor.ts';
export { failingSiteProblems } from './problems.ts';
