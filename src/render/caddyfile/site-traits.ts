// The properties of a CADDYFILE's sites that do not decide who reaches a container.
import { memoizeByObject } from '../../lib/memoize.ts';
import { domainsOfSiteAddresses, urlsOfSiteAddresses } from './address.ts';
import { describeCaddyfile } from './describe.ts';
import { withoutHostSuffix } from './host-upstreams.ts';

interface SiteRecord {
  caddyfile?: string;
}

const sitesOf = memoizeByObject(({ caddyfile = '' }: SiteRecord) => describeCaddyfile(caddyfile));

export const servedAddressesOf = (record: SiteRecord) => sitesOf(record).flatMap(({ served }) => served);

/** Returns the TLS options of each of an app's HTTPS addresses. */
export const tlsSitesOf = (record: SiteRecord) =>
  sitesOf(record).flatMap(({ served, tls }) =>
    served.flatMap(({ scheme, host }) => (scheme === 'https' ? [{ host, ...tls }] : [])),
  );

export const usesClientAuth = (record: SiteRecord): boolean =>
  sitesOf(record).some(({ tls }) => tls.usesClientAuth);

/** Returns whether an app's sites pass each request to a container as soon as it arrives. */
export const proxiesDirectly = (record: SiteRecord): boolean =>
  sitesOf(record).every(({ isDirect }) => isDirect);

/**
 * Returns the positions of the sites that need one of these hosts: they have a proxy directive
 * without any other upstream.
 */
export function indexesOfSitesNeeding(record: SiteRecord, hosts: readonly string[]): number[] {
  const names = new Set(hosts.map((host) => host.toLowerCase()));
  const needsHosts = (upstreams: readonly { host: string; isFallback?: boolean }[]) =>
    upstreams.length > 0 &&
    upstreams.every(({ host, isFallback }) => !isFallback && names.has(withoutHostSuffix(host)));
  return sitesOf(record).flatMap(({ proxies }, index) => (proxies.some(needsHosts) ? [index] : []));
}

/** Returns the names among `hosts` to which a CADDYFILE sends requests through a network of containers. */
export function upstreamHostsIn(caddyfile: string, hosts: readonly string[]): string[] {
  const named = new Set(
    describeCaddyfile(caddyfile).flatMap(({ proxies }) => proxies.flat().map(({ host }) => host)),
  );
  return hosts.filter((host) => named.has(host.toLowerCase()));
}

const addressesIn = (caddyfile: string) => describeCaddyfile(caddyfile).flatMap(({ addresses }) => addresses);

/** Returns no hosts for an invalid text, which the validation of the release reports. */
export const siteHostsIn = (caddyfile: string): string[] => [
  ...new Set(addressesIn(caddyfile).map(({ host }) => host)),
];

/** Returns the `urls` and the `domains` of a release. */
export function siteAddressesIn(caddyfile: string): { urls: string[]; domains: string[] } {
  const addresses = addressesIn(caddyfile);
  return { urls: [...new Set(urlsOfSiteAddresses(addresses))], domains: domainsOfSiteAddresses(addresses) };
}

/** Whether a CADDYFILE has sites, and none of them needs a container. */
export function isStandaloneCaddyfile(caddyfile: string): boolean {
  const sites = describeCaddyfile(caddyfile);
  return sites.length > 0 && sites.every(({ isStandalone }) => isStandalone);
}
