import { isIP } from 'node:net';
import type { AppRecord } from '../../app/record.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import { DEFAULT_RENEWAL_RATIO } from '../../proxy/certificates/newest.ts';
import { tlsSitesOf } from '../../render/caddyfile/site-traits.ts';
import { isWildcardHost } from '../../render/wildcards.ts';

/** A host or wildcard that an app serves over HTTPS. */
export interface TlsHost {
  host: string;
  renewalRatio: number;
  /** Whether Caddy may order certificates during handshakes, so that it needs none in advance. */
  isOnDemand: boolean;
  /** Whether the site can use a certificate from the cluster's ACME CA, with covey's default options. */
  acceptsClusterAcme(internalCa: boolean): boolean;
}

/** Returns an app's HTTPS hosts, except IP addresses, which a handshake cannot name. */
export const tlsHostsOf = memoizeByObject((record: Pick<AppRecord, 'caddyfile'>): readonly TlsHost[] => {
  const all = tlsSitesOf(record)
    .filter(({ host }) => isIP(host.replace(/^\[|\]$/g, '')) === 0)
    .map(
      ({
        host,
        renewalRatio = DEFAULT_RENEWAL_RATIO,
        isOnDemand,
        hasCertificateSource,
        usesClusterAcme,
      }) => ({
        host,
        renewalRatio,
        isOnDemand: isOnDemand || (isWildcardHost(host) && !hasCertificateSource),
        acceptsClusterAcme: (internalCa: boolean) =>
          internalCa ? usesClusterAcme.withInternalCa : usesClusterAcme.withAcme,
      }),
    );
  return [...new Map(all.map((site) => [site.host, site])).values()];
});
