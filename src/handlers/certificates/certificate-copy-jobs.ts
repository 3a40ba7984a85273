import { balancedServicesOn } from '../../app/definition/balanced.ts';
import { areRelayed } from '../../app/shared-hosts.ts';
import { createNodeQuery, sharedHostsIn } from '../../cluster/app-queries.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { CopyCertificatesFromNode } from '../../engine/actions/routes.ts';
import { previewWildcardsOf } from '../../proxy/certificates/preview-wildcards.ts';
import { withNextSites } from '../../proxy/cutover/next-sites.ts';
import { validSiteHosts } from '../../render/haproxy/domains.ts';
import type { JobKind } from '../job.ts';
import { type CERTIFICATE_COPY_TIMES_MS, createCertificateCopySchedule } from './copy-schedule.ts';

export interface CertificateCopyDeps extends Pick<ClusterContext, 'node' | 'logger'> {
  fetchCertificates: CopyCertificatesFromNode;
  /** Reloads Caddy's configuration, so that it uses the copied certificates. */
  reload: () => void;
  /** Returns when a peer last ordered a host's certificate, which is then copied soon. */
  issuedAt?: (host: string) => number | undefined;
  /** Whether a master is waiting to order a host's certificate, which is copied soon afterwards. */
  isWaiting?: (master: string, host: string) => boolean;
  times?: typeof CERTIFICATE_COPY_TIMES_MS;
}

/** The sites of an app that this node serves, or may serve after a failover. */
interface CertificateCopy {
  app: string;
  master: string;
  hosts: string[];
  isServed: boolean;
  /** Set if a site has no certificate until the copy has been made. */
  isUrgent?: boolean;
}

/**
 * Copies site certificates from each app's master. A slave needs them so that none has to be issued
 * during a failover. A node that serves a balanced app or a shared host needs them because the CA's
 * challenges are routed to one node. Certificates are only a few kilobytes, and copying does not
 * wait for operations.
 */
export function certificateCopyJobs({
  node,
  fetchCertificates,
  reload,
  issuedAt = () => undefined,
  isWaiting = () => false,
  logger,
  times,
}: CertificateCopyDeps): JobKind {
  const schedule = createCertificateCopySchedule(times);
  /** Another master, host list or order starts a new schedule. */
  const keyOf = ({ app, master, hosts }: CertificateCopy) =>
    JSON.stringify([app, master, hosts.map((host) => [host, issuedAt(host), isWaiting(master, host)])]);

  async function copyCertificates(
    { app, master, hosts, isServed }: CertificateCopy,
    signal: AbortSignal,
  ): Promise<void> {
    const results = await fetchCertificates(master, hosts, signal);
    const copiedHosts = results.filter(({ outcome }) => outcome === 'kept').map(({ host }) => host);
    if (copiedHosts.length === 0) return;
    logger.info({ app, master, hosts: copiedHosts }, "Copied the app's certificates from its master");
    if (isServed) reload();
  }

  return {
    name: 'certificate copy',
    failure: "Cannot copy the app's certificates from its master",
    concurrency: 1,
    jobs: (view) =>
      schedule(
        certificateCopiesOf(node, view).map((copy) => ({
          key: keyOf(copy),
          isUrgent: copy.isUrgent,
          subject: { app: copy.app, master: copy.master },
          copy: (signal) => copyCertificates(copy, signal),
        })),
      ),
  };
}

export function certificateCopiesOf(node: string, view: ClusterView): CertificateCopy[] {
  return [...appCopiesOf(node, view), ...sharedHostCopiesOf(node, view), ...previewCopiesOf(node, view)];
}

/** Returns a copy of each wildcard certificate that this node's previews may use. */
function previewCopiesOf(node: string, view: ClusterView): CertificateCopy[] {
  const copies = new Map<string, CertificateCopy>();
  for (const { preview, wildcard, source } of previewWildcardsOf(withNextSites(view))) {
    const { name: app, record } = preview;
    const isServed = record.master === node || balancedServicesOn(node, record).length > 0;
    if (source !== node && (isServed || record.slave === node))
      copies.set(`${app} ${wildcard}`, { app, master: source, hosts: [wildcard], isServed, isUrgent: true });
  }
  return [...copies.values()];
}

/** Returns a copy from each other node of the hosts that this node shares with it. */
function sharedHostCopiesOf(node: string, view: ClusterView): CertificateCopy[] {
  return sharedHostsIn(view).flatMap(([host, sharing]) => {
    const local = sharing.find(({ record }) => record.master === node);
    if (local === undefined || !areRelayed(sharing)) return [];
    const others = new Set(sharing.map(({ record }) => record.master).filter((master) => master !== node));
    return [...others].map((master) => ({ app: local.name, master, hosts: [host], isServed: true }));
  });
}

const appCopiesOf = createNodeQuery(({ name, record }, node): CertificateCopy[] => {
  const isServed = balancedServicesOn(node, record).length > 0;
  if (record.master === node || (record.slave !== node && !isServed)) return [];
  const hosts = validSiteHosts(name, record);
  return hosts.length === 0 ? [] : [{ app: name, master: record.master, hosts, isServed }];
});
