import type { Registry } from 'prom-client';
import { failedUpdateIn } from '../../app/cron-runs.ts';
import { CRON_PREFIX } from '../../app/keys.ts';
import { updateScheduleOf } from '../../app/update-schedule.ts';
import { ifAvailable, type Memory } from '../../cluster/memory.ts';
import type { NodeGossip } from '../../cluster/node-gossip.ts';
import { localServiceStates } from '../../cluster/services.ts';
import { type ClusterView, recordedAppsIn, recordOf } from '../../cluster/view.ts';
import type { Config } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import { emptyStamp, type NodeState } from '../../gossip/node-state.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';
import type { NodeProxies } from '../../proxy/node-proxies.ts';
import { proxyPathsOf } from '../../proxy/paths.ts';
import type { AuthenticateCaller } from '../../rpc/handler.ts';
import type { RpcServer } from '../../rpc/server.ts';
import type { TlsMaterial } from '../../rpc/tls.ts';
import type { BackupState } from '../backups/index.ts';
import { createSiteCertificateMonitor, probeServedCertificate } from '../certificates/index.ts';
import { hasLostSlave } from '../status/index.ts';
import { registerNodeGauges, type ScrapeState } from './node-gauges.ts';
import { backupHealth, memberHealth } from './protection.ts';
import { evaluateReadiness, type MonitoringServer, serveMonitoring } from './server.ts';

const EMPTY_NODE_STATE: NodeState = { stamp: emptyStamp(''), entries: [] };

const SCAN_INTERVAL_MS = 60_000;

/**
 * Serves the metrics and the health endpoints. Also starts the periodic checks of site certificates
 * and updates, which `close` stops.
 */
export async function startMetricsExporter(deps: {
  config: Pick<Config, 'node' | 'metrics' | 'insecure' | 'state' | 'run'>;
  tls: TlsMaterial | undefined;
  registry: Registry;
  gossip: Pick<NodeGossip, 'states' | 'isConsulReachable' | 'publish'>;
  proxies: Pick<NodeProxies, 'view' | 'progress'>;
  server: Pick<RpcServer, 'isServing'>;
  memory: Pick<Memory, 'nodes' | 'consulHasLeader'>;
  backupState: () => BackupState | undefined;
  sites: () => ScrapeState['sites'];
  diskState: () => ScrapeState['disks'];
  figures?: () => ScrapeState['apps'];
  kv: Pick<Kv, 'get'>;
  recognise: AuthenticateCaller | undefined;
  logger: Logger;
}): Promise<MonitoringServer> {
  const { config, tls, registry, gossip, proxies, memory, kv, recognise, logger } = deps;
  let siteCertificates: ScrapeState['siteCertificates'] = [];
  let updates: ScrapeState['updates'] = [];
  const sockets = { directory: config.run, link: proxyPathsOf(config).haproxy.caddyHttps };
  const checkSites = createSiteCertificateMonitor({
    node: config.node,
    probe: (host, signal) => probeServedCertificate(sockets, host, signal),
    logger,
  });
  const ownApps = (view: ClusterView | undefined) =>
    view ? recordedAppsIn(view).filter(({ record }) => record.master === config.node) : [];

  async function scan(signal: AbortSignal): Promise<void> {
    const view = proxies.view();
    // Until the proxies have their configuration, Caddy serves no certificate.
    if (view && proxies.progress().hasApplied) {
      siteCertificates = await checkSites(view, signal);
      const faulty = siteCertificates.filter(({ isFaulty }) => isFaulty);
      gossip.publish('certificate', new Map(faulty.map((each) => [`${each.app}/${each.host}`, each])));
    }
    const updated = ownApps(view).filter(({ record }) => updateScheduleOf(record));
    updates = await Promise.all(
      updated.map(async ({ name: app }) => {
        const runs = await kv.get(`${CRON_PREFIX}${app}`, { signal });
        return { app, hasFailed: runs !== undefined && failedUpdateIn(runs.value) !== undefined };
      }),
    );
  }

  function readState(): ScrapeState {
    const now = Date.now();
    const state = gossip.states().get(config.node);
    const view = proxies.view();
    const { hasApplied, behindSince } = proxies.progress();
    const facts = publishedFactsOf(state ?? EMPTY_NODE_STATE);
    const backups = deps.backupState();
    return {
      now,
      facts,
      siteCertificates,
      updates,
      consulHasLeader: memory.consulHasLeader(),
      repositoryTasks: Object.entries(backups?.upkeep ?? {}).map(([task, { failed }]) => ({
        task,
        hasFailed: Boolean(failed),
      })),
      // These are getters because each gauge of a scrape builds this object and reads one field.
      get backups() {
        return backupHealth(backups, ownApps(view), now);
      },
      get sites() {
        return deps.sites();
      },
      get apps() {
        return deps.figures?.();
      },
      get disks() {
        return deps.diskState();
      },
      get quorumMembers() {
        const nodes = ifAvailable(() => memory.nodes());
        return view && nodes ? memberHealth(recordedAppsIn(view), nodes) : [];
      },
      get appsWithLostSlave() {
        return ownApps(view).flatMap(({ name, record }) => (hasLostSlave(record) ? [name] : []));
      },
      // The node's containers are unknown until it has published the generation that it serves.
      services: facts.serving && view ? localServiceStates(config.node, view.apps, facts.containers) : [],
      verifications: [...(backups?.proofs ?? [])].flatMap(([app, { good, failed }]) =>
        recordOf(view, app)?.master === config.node ? [{ app, good, isFailing: Boolean(failed) }] : [],
      ),
      newestRecord: view && Math.max(0, ...view.apps.map(({ index }) => index)),
      behindSince,
      certificateExpiresAt: tls?.notAfter.getTime(),
      checks: evaluateReadiness({
        now,
        isServing: deps.server.isServing(),
        hasRecords: view !== undefined,
        hasApplied,
        behindSince,
        isConsulReachable: gossip.isConsulReachable(),
      }),
    };
  }

  registerNodeGauges(registry, readState);
  const checks = () => readState().checks;
  const server = await serveMonitoring({ config, tls, registry, checks, logger, recognise });
  const closing = new AbortController();
  const scanning = poll(
    () => scan(closing.signal),
    {
      intervalMs: SCAN_INTERVAL_MS,
      reportRepeats: true,
      onError: ({ message }) => logger.warn(`Some metrics are stale: ${message}`),
    },
    closing.signal,
  );
  return {
    ...server,
    close: async () => {
      closing.abort();
      await Promise.all([scanning, server.close()]);
    },
  };
}
