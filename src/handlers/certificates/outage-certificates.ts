import { validSiteHosts } from '../../app/definition/sites.ts';
import { type ClusterView, recordedAppsIn } from '../../cluster/view.ts';
import type { Logger } from '../../lib/logger.ts';
import type { OutageCertificates } from '../../proxy/outage-page.ts';
import type { JobKind } from '../job.ts';
import { type CERTIFICATE_COPY_TIMES_MS, createCertificateCopySchedule } from './copy-schedule.ts';
import type { CertificateClient } from './fetch.ts';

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

/** Returns the hosts of apps by master. A slave already has its apps' certificates on disk. */
function remoteHostsOf(node: string, view: ClusterView): Map<string, string[]> {
  const sites = recordedAppsIn(view)
    .filter(({ record }) => record.master !== node && record.slave !== node)
    .flatMap(({ name, record }) =>
      validSiteHosts(name, record).map((host) => ({ master: record.master, host })),
    );
  const groups = [...Map.groupBy(sites, ({ master }) => master)];
  return new Map(groups.map(([master, own]) => [master, own.map(({ host }) => host)]));
}
