import type { AccessFeature } from '../access/feature.ts';
import type { BackupsFeature } from '../backups/feature.ts';
import type { DisksFeature } from '../disks/feature.ts';
import type { Core, Feature } from '../feature.ts';
import type { SitesFeature } from '../sites/feature.ts';
import { startMetricsExporter } from './exporter.ts';

export interface MetricsFeature extends Feature {
  /** Starts the HTTP server. Call it once the gRPC server is serving. */
  serve(server: { isServing(): boolean }): Promise<{ close(): Promise<void> }>;
}

/** Prometheus metrics, and the health and readiness endpoints. */
export function metricsFeature(
  { config, metrics, peers: { tls }, gossip, proxies, cluster: { kv, memory, logger } }: Core,
  { admission: { recognise } }: AccessFeature,
  { backupState }: BackupsFeature,
  { sites }: SitesFeature,
  { diskState }: DisksFeature,
): MetricsFeature {
  return {
    serve: (server) =>
      startMetricsExporter({
        config,
        tls,
        registry: metrics,
        gossip,
        proxies,
        server,
        memory,
        backupState,
        sites,
        diskState,
        kv,
        recognise,
        logger,
      }),
  };
}
