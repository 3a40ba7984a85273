import type { AccessFeature } from '../access/index.ts';
import type { BackupsFeature } from '../backups/index.ts';
import type { CertificatesFeature } from '../certificates/index.ts';
import type { DisksFeature } from '../disks/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { ResourcesFeature } from '../resources/index.ts';
import type { SitesFeature } from '../sites/index.ts';
import { startMetricsExporter } from './exporter.ts';
import { METRICS_ACCESS_RULES } from './rules.ts';
import { openUsageHistory } from './usage/usage.ts';

export interface MetricsFeature extends Feature {
  /** Starts the HTTP server. Call it once the gRPC server is serving. */
  serve(server: { isServing(): boolean }): Promise<{ close(): Promise<void> }>;
}

/** Prometheus metrics, the health and readiness endpoints, and the usage history. */
export async function metricsFeature(
  core: Core,
  { admission: { recognise } }: AccessFeature,
  { backupState }: BackupsFeature,
  { sites }: SitesFeature,
  { diskState }: DisksFeature,
  certificates: CertificatesFeature,
  resources: ResourcesFeature,
): Promise<MetricsFeature> {
  const { config, metrics, peers, gossip, proxies } = core;
  const { kv, memory, logger } = core.cluster;
  const { figures, ...history } = await openUsageHistory(core, certificates, resources);
  return {
    ...history,
    rules: METRICS_ACCESS_RULES,
    serve: (server) =>
      startMetricsExporter({
        config,
        tls: peers.tls,
        registry: metrics,
        gossip,
        proxies,
        server,
        memory,
        backupState,
        sites,
        diskState,
        figures,
        kv,
        recognise,
        logger,
      }),
  };
}
