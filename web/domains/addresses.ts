import type { HostDns__Output as HostDns } from '../../src/generated/covey/v1/HostDns.ts';
import type { SettingsReply__Output as SettingsReply } from '../../src/generated/covey/v1/SettingsReply.ts';

/** Returns `HOST[/PATH][=SERVICE:PORT]`, or an empty string without a domain. */
export const domainArgument = (domain: string, upstream: string): string =>
  domain && upstream ? `${domain}=${upstream}` : domain;

export const upstreamOf = ({ service, port }: { service: string; port: number | string }): string =>
  port ? `${service}:${port}` : service;

const addressOf = (url: string) => url.replace(/^\w+:\/\//, '').replace(/\/?\*?$/, '');

export interface DomainRow {
  /** `HOST[:PORT][/PATH]`. */
  address: string;
  /** The address without its port, as a protection names it. */
  site: string;
  url: string;
  host: string;
  upstream: string;
  /** False if only the compose file declares the address. */
  isStored: boolean;
  dns: HostDns | undefined;
}

/** Returns one row for each address. An older peer sends no routes, and then no DNS state. */
export function domainRowsOf(
  urls: readonly string[],
  settings: Pick<SettingsReply, 'domains' | 'routes'> | undefined,
): DomainRow[] {
  const { sites = [], dns = [] } = settings?.routes ?? {};
  const stored = new Map(
    settings?.domains.map((domain) => domain.split('=') as [string, string | undefined]),
  );
  return [...Map.groupBy(urls, addressOf)].map(([address, same]) => {
    const host = address.replace(/(:\d+)?(\/.*)?$/, '');
    const upstreams = new Set(sites.filter(({ url }) => addressOf(url) === address).map(upstreamOf));
    return {
      address,
      host,
      site: address.replace(/:\d+(?=\/|$)/, ''),
      url: `${same.every((url) => url.startsWith('http://')) ? 'http' : 'https'}://${address}`,
      upstream: [...upstreams].join(', ') || stored.get(address) || '',
      isStored: stored.has(address),
      dns: dns.find((each) => each.host === host),
    };
  });
}
