import { isIP } from 'node:net';
import type { AppRecord } from '../../app/record.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import { DEFAULT_RENEWAL_RATIO } from '../../proxy/certificates/newest.ts';
import { servedAddresses } from '../../render/caddyfile/address.ts';
import { readCaddyfile } from '../../render/caddyfile/app.ts';
import { argTexts, type CaddySite, type Directive } from '../../render/caddyfile/ast.ts';
import { hasCertificateSource } from '../../render/caddyfile/on-demand.ts';
import { withoutSnippets } from '../../render/caddyfile/snippets.ts';
import { isWildcardHost } from '../../render/wildcards.ts';

/** A host or wildcard that an app serves over HTTPS. */
export interface TlsHost {
  host: string;
  renewalRatio: number;
  /** Whether Caddy may order certificates during handshakes, so that it needs none in advance. */
  isOnDemand: boolean;
  /** The directives of the host's site. */
  directives: readonly Directive[];
}

/** Returns an app's HTTPS hosts, except IP addresses, which a handshake cannot name. */
export const tlsHostsOf = memoizeByObject(
  ({ caddyfile }: Pick<AppRecord, 'caddyfile'>): readonly TlsHost[] => {
    let sites: readonly CaddySite[];
    let addresses: ReturnType<typeof servedAddresses>;
    try {
      ({ sites } = withoutSnippets(readCaddyfile(caddyfile)));
      addresses = servedAddresses(sites);
    } catch {
      return []; // An invalid CADDYFILE is reported as a quarantine.
    }
    const all = sites.flatMap(({ directives }, index) => {
      const options = directives.flatMap(({ name, block = [] }) => (name.text === 'tls' ? block : []));
      const option = (optionName: string) => options.find(({ name }) => name.text === optionName);
      const ratio = option('renewal_window_ratio');
      const renewalRatio = (ratio && Number(argTexts(ratio)[0])) || DEFAULT_RENEWAL_RATIO;
      const isOnDemand = (host: string) =>
        option('on_demand') !== undefined || (isWildcardHost(host) && !hasCertificateSource(directives));
      return (addresses[index] ?? [])
        .filter(({ scheme, host }) => scheme === 'https' && isIP(host.replace(/^\[|\]$/g, '')) === 0)
        .map(({ host }) => ({ host, renewalRatio, isOnDemand: isOnDemand(host), directives }));
    });
    return [...new Map(all.map((site) => [site.host, site])).values()];
  },
);
