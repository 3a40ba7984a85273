// The properties of an app's sites that are not routes. A handwritten CADDYFILE decides them.
import { memoizeByObject } from '../../lib/memoize.ts';
import { describeCaddyfile } from '../../render/caddyfile/describe.ts';
import { withoutHostSuffix } from '../../render/caddyfile/host-upstreams.ts';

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
