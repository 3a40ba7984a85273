import { siteHosts } from '../../app/shared-hosts.ts';
import { recordedAppsIn } from '../../cluster/view.ts';
import { certificateSteps } from '../../engine/actions/table.ts';
import { lookupAuthoritative, lookupCached } from '../../lib/dns-lookup.ts';
import { canonicalAddress } from '../../lib/ip-addresses.ts';
import { createWatched } from '../../lib/watched.ts';
import { probeArrival } from '../../proxy/arrival-probe.ts';
import { proxyPathsOf } from '../../proxy/paths.ts';
import type { Core, Feature } from '../feature.ts';
import type { IngressFeature } from '../ingress/index.ts';
import { loadTenantLimits } from '../tenants/index.ts';
import { createSiteCertificates, type SiteCertificates } from './certificates.ts';
import { type ChallengeZone, createChallengeZone } from './dns-orders/zones.ts';
import { certificatesHandler, internalRootHandler, rootCertificateHandler } from './handlers.ts';
import { createFirstOrders, type MissingCertificates } from './orders/orders.ts';
import { checkReadiness, type ReadinessDeps } from './orders/readiness.ts';
import { certificateProblemSource, dnsOrderProblems, withDnsOrderFixes } from './problems.ts';
import { runCertificateRenewal, tlsPathsOf } from './renewal.ts';
import {
  retryCertificatesHandler,
  retryOrdersHandler,
  servedCertificatesHandler,
  siteCertificatesHandler,
} from './report.ts';
import { CERTIFICATE_ACCESS_RULES } from './rules.ts';
import { probeServedCertificate } from './served.ts';

export interface CertificatesFeature extends Feature, Pick<SiteCertificates, 'roots'> {
  storage: SiteCertificates['here']['storage'];
}

/**
 * The certificates of sites, the internal root CA, and the renewal of the peer's own certificate.
 */
export function certificatesFeature(
  { config, settings, consul: { members }, peers, gossip, proxies, cluster }: Core,
  { dns, publicAddresses, floatingAddresses }: IngressFeature,
): CertificatesFeature {
  const { node, kv, logger } = cluster;
  const { tls } = peers;
  const zones = createWatched<readonly ChallengeZone[]>([]);
  dns.zones.subscribe((all = []) =>
    zones.set(all.map((zone) => createChallengeZone(zone, (signal) => dns.openProvider(zone, signal)))),
  );
  const missing = createWatched<MissingCertificates>(new Map());
  const sites = createSiteCertificates({
    ...peers,
    config,
    acme: settings.acme,
    encrypted: tls !== undefined,
    kv,
    members,
    zones,
    missing,
    tenantDomains: async (tenant, signal) => (await loadTenantLimits(kv, tenant, signal)).domains,
    isWaiting: (master, host) => cluster.memory.waitingOrders(master).some((order) => order.host === host),
    proxies,
    logger,
  });
  const { orders } = sites.dnsOrders;
  const readiness: ReadinessDeps = {
    arrivalId: proxies.orders.arrivalId,
    clusterAddresses: () =>
      [
        ...floatingAddresses(),
        ...publicAddresses().map(({ address }) => address),
        ...(gossip.members() ?? []).map(({ address }) => address),
      ].map(canonicalAddress),
    lookup: (host) => {
      const { ca, nameServers } = settings.acme.get();
      // A private CA may use the same resolver as the nodes, with names that only it has.
      const internalView = ca !== undefined && nameServers.length === 0 ? [lookupCached(host)] : [];
      return Promise.all([lookupAuthoritative(host, { nameServers }), ...internalView]);
    },
    // A site can be served before its record exists, and then has no known owner.
    isTenantHost: (host) =>
      !recordedAppsIn(proxies.view() ?? { apps: [] }).some(
        (app) => !app.record.owner && siteHosts(app).includes(host),
      ),
    probe: probeArrival,
  };
  const firstOrders = createFirstOrders({
    gate: proxies.orders,
    check: (host, signal) => checkReadiness(readiness, host, signal),
    isWildcardIssued: (wildcard) => sites.dnsOrders.issuedAt(wildcard) !== undefined,
    fallback: {
      missing,
      isAvailable: sites.dnsOrders.isAvailable,
      isCaPublic: () => settings.acme.get().ca === undefined,
    },
    publish: (waiting) => gossip.publish('order', new Map(waiting.map((order) => [order.host, order]))),
    logger,
  });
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
        RetryOrders: retryOrdersHandler({ node, view: proxies.view, retry: firstOrders.retry }),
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
      'first certificate orders': firstOrders.run,
      'wildcard certificate orders': sites.dnsOrders.watch,
    },
    problems: (status) => {
      const dnsOrders = orders(status.view);
      const groups = certificateProblemSource(status).map((group) => withDnsOrderFixes(group, dnsOrders));
      return [...groups, dnsOrderProblems(dnsOrders)];
    },
  };
}
