import { certificateSteps } from '../../engine/actions/table.ts';
import { createWatched } from '../../lib/watched.ts';
import { proxyPathsOf } from '../../proxy/paths.ts';
import type { DnsFeature } from '../dns/feature.ts';
import type { Core, Feature } from '../feature.ts';
import { loadTenantLimits } from '../tenants/node-tenants.ts';
import { createSiteCertificates, type SiteCertificates } from './certificates.ts';
import { certificatesHandler, internalRootHandler, rootCertificateHandler } from './handlers.ts';
import { certificateProblemSource, wildcardCertificateProblems } from './problems.ts';
import { runCertificateRenewal, tlsPathsOf } from './renewal.ts';
import { retryCertificatesHandler, servedCertificatesHandler, siteCertificatesHandler } from './report.ts';
import { CERTIFICATE_ACCESS_RULES } from './rules.ts';
import { probeServedCertificate } from './served.ts';
import { type ChallengeZone, createChallengeZone } from './wildcards/zones.ts';

export interface CertificatesFeature extends Feature, Pick<SiteCertificates, 'roots'> {
  storage: SiteCertificates['here']['storage'];
}

/**
 * The certificates of sites, the internal root CA, and the renewal of the peer's own certificate.
 */
export function certificatesFeature(
  { config, settings, consul: { members }, peers, proxies, cluster }: Core,
  dns: DnsFeature,
): CertificatesFeature {
  const { node, kv, logger } = cluster;
  const { tls } = peers;
  const zones = createWatched<readonly ChallengeZone[]>([]);
  dns.zones.subscribe((all = []) =>
    zones.set(all.map((zone) => createChallengeZone(zone, (signal) => dns.openProvider(zone, signal)))),
  );
  const sites = createSiteCertificates({
    ...peers,
    config,
    acme: settings.acme,
    encrypted: tls !== undefined,
    kv,
    members,
    zones,
    tenantDomains: async (tenant, signal) => (await loadTenantLimits(kv, tenant, signal)).domains,
    proxies,
    logger,
  });
  const { orders } = sites.wildcards;
  const sockets = { directory: config.run, link: proxyPathsOf(config).haproxy.caddyHttps };
  return {
    storage: sites.here.storage,
    roots: sites.roots,
    rules: CERTIFICATE_ACCESS_RULES,
    handlers: {
      Cluster: {
        RootCertificate: rootCertificateHandler(cluster),
        SiteCertificates: siteCertificatesHandler({ ...cluster, orders }),
        RetryCertificates: retryCertificatesHandler({ ...cluster, orders }),
      },
      Peer: {
        Certificates: certificatesHandler(sites.here),
        InternalRoot: internalRootHandler(sites.here),
        ServedCertificates: servedCertificatesHandler({
          node,
          view: proxies.view,
          probe: (host, signal) => probeServedCertificate(sockets, host, signal),
        }),
      },
    },
    steps: [certificateSteps.bind({ copyCertificatesFromNode: sites.take })],
    jobs: () => sites.jobKinds,
    tasks: {
      'node certificate renewal': async (signal) =>
        tls &&
        runCertificateRenewal(
          { node, paths: tlsPathsOf(config), tls, kv, members: () => members.list(signal), logger },
          signal,
        ),
      'site certificates': sites.run,
      'wildcard certificate orders': sites.wildcards.watch,
    },
    problems: (status) => [
      ...certificateProblemSource(status),
      wildcardCertificateProblems(orders(status.view)),
    ],
  };
}
