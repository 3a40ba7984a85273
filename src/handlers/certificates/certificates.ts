import { createNodeQuery } from '../../cluster/app-queries.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { Config } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import type { ConsulMembers } from '../../consul/members.ts';
import type { CopyCertificatesFromNode } from '../../engine/actions/routes.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Watched } from '../../lib/watched.ts';
import { type CaddyStorage, openCaddyStorage } from '../../proxy/certificates/storage.ts';
import type { NodeProxies } from '../../proxy/node-proxies.ts';
import type { OutageCertificates } from '../../proxy/outage-page.ts';
import { validSiteHosts } from '../../render/haproxy/domains.ts';
import type { PeerDirectory } from '../../rpc/peer-client.ts';
import type { JobKind } from '../job.ts';
import { type CertificateCopyDeps, certificateCopyJobs } from './certificate-copy-jobs.ts';
import { type CERTIFICATE_COPY_TIMES_MS, createCertificateCopySchedule } from './copy-schedule.ts';
import { createDnsOrders, type DnsOrders } from './dns-orders/dns-orders.ts';
import type { DnsOrderDeps } from './dns-orders/order.ts';
import type { ChallengeZone } from './dns-orders/zones.ts';
import { type CertificateClient, createCertificateClient, createCertificateFetcher } from './fetch.ts';
import type { CertificateHandlerDeps } from './handlers.ts';
import type { MissingCertificates } from './orders/orders.ts';
import { createCertificateReissuer } from './reissue.ts';
import { type RootFingerprints, readRootFingerprints, runInternalRootSync } from './root.ts';

/**
 * Manages the site certificates in this node's Caddy storage and exchanges them with other nodes.
 */
export interface SiteCertificates {
  here: CertificateHandlerDeps & { storage: CaddyStorage };
  take: CopyCertificatesFromNode;
  /** Returns the root CA fingerprints of this node and of the cluster. Undefined without TLS. */
  roots: ((signal: AbortSignal) => Promise<RootFingerprints>) | undefined;
  dnsOrders: DnsOrders;
  /** The jobs that copy certificates from masters, if TLS is on, and that order them with DNS-01. */
  jobKinds: JobKind[];
  run(signal: AbortSignal): Promise<void>;
}

export function createSiteCertificates(
  deps: PeerDirectory & {
    config: Pick<Config, 'node' | 'caddyStorage' | 'state' | 'certificates' | 'witness'>;
    acme: Watched<Config['acme']>;
    zones: Pick<Watched<readonly ChallengeZone[]>, 'get' | 'subscribe'>;
    missing: Pick<Watched<MissingCertificates>, 'get' | 'subscribe'>;
    tenantDomains: DnsOrderDeps['tenantDomains'];
    isWaiting: NonNullable<CertificateCopyDeps['isWaiting']>;
    /** False without TLS, in which case this node neither sends nor requests private keys. */
    encrypted: boolean;
    kv: Kv;
    members: ConsulMembers;
    proxies: Pick<NodeProxies, 'waitForView' | 'show' | 'reload' | 'detour' | 'outageCertificates'>;
    logger: Logger;
  },
): SiteCertificates {
  const { config, encrypted, kv, members, proxies, logger } = deps;
  const { node } = config;
  const { reload, detour } = proxies;
  const storage = openCaddyStorage(config.caddyStorage);
  const client = createCertificateClient(deps);
  const take = createCertificateFetcher({ storage, client });
  const dnsOrders = createDnsOrders({
    config,
    acme: deps.acme,
    kv,
    storage,
    fetchCertificates: take,
    zones: deps.zones,
    missing: deps.missing,
    tenantDomains: deps.tenantDomains,
    internalCa: config.certificates === 'internal',
    reload,
    logger,
    now: Date.now,
  });
  const copyJobs = certificateCopyJobs({
    node,
    fetchCertificates: take,
    issuedAt: dnsOrders.issuedAt,
    isWaiting: deps.isWaiting,
    reload,
    logger,
  });
  // A witness gets no traffic.
  const outageJobs = config.witness
    ? []
    : [outageCertificateJobs({ node, client, cache: proxies.outageCertificates, logger })];
  return {
    dnsOrders,
    here: { storage, encrypted },
    take,
    roots: encrypted ? (signal) => readRootFingerprints({ kv, storage }, signal) : undefined,
    jobKinds: encrypted ? [copyJobs, ...outageJobs, dnsOrders.jobKind] : [dnsOrders.jobKind],
    run: async (signal) => {
      await storage
        .sweep()
        .catch((thrown) => logger.warn(`Cannot clean up Caddy's storage: ${asCoveyError(thrown).message}`));
      if (!encrypted) return;
      await proxies.waitForView(signal);
      const listMembers = () => members.list();
      const live = async () => (await proxies.show(undefined)).live.Caddyfile;
      const reissue = createCertificateReissuer({ storage, detour, reload, logger });
      await runInternalRootSync(
        { node, kv, members: listMembers, storage, client, live, reload, reissue, logger },
        signal,
      );
    },
  };
}

/**
 * Caches the certificates of other nodes' sites, so that this node can serve the maintenance page
 * over HTTPS while one of them is down. A failed fetch retains the previous certificates.
 */
export function outageCertificateJobs(deps: {
  node: string;
  client: Pick<CertificateClient, 'certificates'>;
  cache: OutageCertificates;
  logger: Pick<Logger, 'info'>;
  times?: typeof CERTIFICATE_COPY_TIMES_MS;
}): JobKind {
  const { node, client, cache, logger } = deps;
  const schedule = createCertificateCopySchedule(deps.times);

  async function refresh(master: string, hosts: readonly string[], signal: AbortSignal): Promise<void> {
    const certificates = await Array.fromAsync(client.certificates(master, hosts, signal));
    const previousCount = cache.get(master)?.length ?? 0;
    cache.set(master, certificates);
    if (certificates.length !== previousCount)
      logger.info({ count: certificates.length }, `Cached the site certificates of ${master}`);
  }

  return {
    name: 'certificate cache',
    failure: "Cannot cache another node's certificates for the maintenance page",
    concurrency: 1,
    jobs: (view) => {
      const hostsByMaster = remoteHostsOf(node, view);
      for (const master of cache.keys()) if (!hostsByMaster.has(master)) cache.delete(master);
      return schedule(
        [...hostsByMaster].map(([master, hosts]) => ({
          key: JSON.stringify([master, hosts]),
          subject: { master },
          copy: (signal) => refresh(master, hosts, signal),
        })),
      );
    },
  };
}

/** Returns the hosts of apps by master. */
function remoteHostsOf(node: string, view: ClusterView): Map<string, string[]> {
  const groups = Map.groupBy(remoteSitesOf(node, view), ({ master }) => master);
  return new Map([...groups].map(([master, sites]) => [master, sites.map(({ host }) => host)]));
}

/** A slave already has its apps' certificates on disk. */
const remoteSitesOf = createNodeQuery(({ name, record }, node) => {
  const { master, slave } = record;
  return master === node || slave === node
    ? []
    : validSiteHosts(name, record).map((host) => ({ master, host }));
});
