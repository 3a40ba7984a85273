import type { Entrance__Output as Entrance } from '../../src/generated/covey/v1/Entrance.ts';
import type { HostDns__Output as HostDns } from '../../src/generated/covey/v1/HostDns.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';
import { splitProtectedSite } from '../../src/render/protection.ts';

/** Returns `HOST[/PATH][=SERVICE:PORT]`, or an empty string without a domain. */
export const domainArgument = (domain: string, upstream: string): string =>
  domain && upstream ? `${domain}=${upstream}` : domain;

export const upstreamOf = ({ service, port }: { service: string; port: number | string }): string =>
  port ? `${service}:${port}` : service;

const addressOf = (url: string) => url.replace(/^\w+:\/\//, '').replace(/\/?\*?$/, '');

export const isOnSite = ({ kind }: Entrance): boolean => kind === 'site' || kind === 'path';

export interface DomainRow {
  entrance: Entrance;
  /** `HOST[:PORT][/PATH]`. */
  address: string;
  url: string;
  host: string;
  /** True if the address is in the app's settings, and not only in its compose file. */
  isStored: boolean;
  dns: HostDns | undefined;
}

/**
 * Returns a row for each entrance that is a site or a path. An entrance names no scheme and no port, so
 * these come from the app's URLs.
 */
export function domainRowsOf(
  urls: readonly string[],
  { domains, routes }: Pick<SettingsReply, 'domains' | 'routes'>,
): DomainRow[] {
  const stored = new Set(domains.map((domain) => domain.split('=')[0]));
  const siteOf = (url: string) =>
    addressOf(url)
      .toLowerCase()
      .replace(/:\d+(?=\/|$)/, '');
  return (routes?.entrances ?? []).filter(isOnSite).map((entrance) => {
    const { host, path } = splitProtectedSite(entrance.name);
    const ofSite = urls.filter((url) => siteOf(url) === entrance.name);
    const ofHost = urls.filter((url) => splitProtectedSite(siteOf(url)).host === host);
    const candidates = ofSite.length > 0 ? ofSite : ofHost;
    const url = candidates.find((each) => !each.startsWith('http://')) ?? candidates[0] ?? host;
    const own = splitProtectedSite(addressOf(url));
    const address = `${own.host}${ofSite.length > 0 ? own.path : path}`;
    return {
      entrance,
      address,
      host,
      url: `${url.startsWith('http://') ? 'http' : 'https'}://${address}`,
      isStored: stored.has(address),
      dns: routes?.dns.find((each) => each.host === host),
    };
  });
}
