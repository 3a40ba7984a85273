import { failedUpdateIn } from '../app/cron-runs.ts';
import { CRON_PREFIX } from '../app/keys.ts';
import { recordedIn, recordOf, type View } from '../cluster/view.ts';
import type { Config } from '../config/schema.ts';
import type { Kv } from '../consul/kv.ts';
import { type NodeState, unknown } from '../gossip/node-state.ts';
import { ifHeard } from '../handlers/status/happen.ts';
import type { Memory } from '../handlers/status/memory.ts';
import { hasLostSlave } from '../handlers/status/outages.ts';
import { backupHealth, memberHealth } from '../handlers/status/protection.ts';
import { servicesHere } from '../handlers/status/services.ts';
import type { Logger } from '../lib/logger.ts';
import { poll } from '../lib/retry.ts';
import { createMetrics, type Metrics } from '../monitoring/metrics.ts';
import type { Picture } from '../monitoring/node.ts';
import { checksOf, type MonitoringServer, serveMonitoring } from '../monitoring/server.ts';
import { toldBy } from '../observed/told.ts';
import type { Recognise } from '../rpc/handler.ts';
import type { Served } from '../rpc/server.ts';
import type { TlsMaterial } from '../rpc/tls.ts';
import { servedCertificate } from './certificates/served.ts';
import { createSiteMonitor } from './certificates/site-monitor.ts';
import type { NodeGossip } from './gossip/gossip.ts';
import type { Proxies } from './proxies/proxies.ts';
import { pathsOf } from './proxies/settings.ts';

/** What is looked at of a peer. It comes after what counts, so it is given later. */
interface Parts {
  gossip: Pick<NodeGossip, 'states' | 'consulAnswers' | 'tell'>;
  proxies: Pick<Proxies, 'view' | 'progress'>;
  server: Pick<Served, 'isServing'>;
  memory: Pick<Memory, 'nodes' | 'backups' | 'consulHasLeader'>;
  kv: Pick<Kv, 'get'>;
  recognise?: Recognise;
}

export interface Monitoring extends Omit<Metrics, 'registry'> {
  /** Also starts the periodic checks of site certificates and updates, which `close` stops. */
  serve(parts: Parts): Promise<MonitoringServer>;
}

const NOTHING: NodeState = { stamp: unknown(''), entries: [] };

const SCAN_INTERVAL_MS = 60_000;

export function createMonitoring(deps: {
  config: Pick<Config, 'node' | 'metrics' | 'insecure' | 'state' | 'run'>;
  tls: TlsMaterial | undefined;
  version: string;
  logger: Logger;
}): Monitoring {
  const { config, tls, version, logger } = deps;
  let parts: Parts | undefined;
  let siteCertificates: Picture['siteCertificates'] = [];
  let updates: Picture['updates'] = [];
  const sockets = { directory: config.run, link: pathsOf(config).haproxy.caddyHttps };
  const checkSites = createSiteMonitor({
    node: config.node,
    probe: (host, signal) => servedCertificate(sockets, host, signal),
    logger,
  });
  const ownApps = (view: View | undefined) =>
    view ? recordedIn(view).filter(({ record }) => record.master === config.node) : [];

  async function scan({ gossip, proxies, kv }: Parts, signal: AbortSignal): Promise<void> {
    const view = proxies.view();
    // Until the proxies have their configuration, Caddy serves no certificate.
    if (view && proxies.progress().hasApplied) {
      siteCertificates = await checkSites(view, signal);
      const faulty = siteCertificates.filter(({ isFaulty }) => isFaulty);
      gossip.tell('certificate', new Map(faulty.map((each) => [`${each.app}/${each.host}`, each])));
    }
    const updated = ownApps(view).filter(({ record }) => record.update);
    updates = await Promise.all(
      updated.map(async ({ name: app }) => {
        const runs = await kv.get(`${CRON_PREFIX}${app}`, { signal });
        return { app, hasFailed: runs !== undefined && failedUpdateIn(runs.value) !== undefined };
      }),
    );
  }

  async function keepScanning(given: Parts, signal: AbortSignal): Promise<void> {
    await poll(
      () => scan(given, signal),
      {
        intervalMs: SCAN_INTERVAL_MS,
        reportRepeats: true,
        onError: ({ message }) => logger.warn(`Some metrics are stale: ${message}`),
      },
      signal,
    );
  }

  function look(): Picture {
    const now = Date.now();
    const state = parts?.gossip.states().get(config.node);
    const view = parts?.proxies.view();
    const progress = parts?.proxies.progress();
    const behindSince = progress?.behindSince;
    const told = toldBy(state ?? NOTHING);
    const backups = parts?.memory.backups();
    return {
      now,
      told,
      siteCertificates,
      updates,
      consulHasLeader: parts?.memory.consulHasLeader(),
      repositoryTasks: Object.entries(backups?.upkeep ?? {}).map(([task, { failed }]) => ({
        task,
        hasFailed: Boolean(failed),
      })),
      // These are getters because each gauge of a scrape builds a picture and reads one field.
      get backups() {
        return backupHealth(backups, ownApps(view), now);
      },
      get quorumMembers() {
        const nodes = ifHeard(() => parts?.memory.nodes());
        return view && nodes ? memberHealth(recordedIn(view), nodes) : [];
      },
      get appsWithLostSlave() {
        return ownApps(view).flatMap(({ name, record }) => (hasLostSlave(record) ? [name] : []));
      },
      // Before that its containers are not known.
      services: told.serving && view ? servicesHere(config.node, view.apps, told.containers) : [],
      proofs: [...(backups?.proofs ?? [])].flatMap(([app, { good, failed }]) =>
        recordOf(view, app)?.master === config.node ? [{ app, good, isFailing: Boolean(failed) }] : [],
      ),
      newestRecord: view && Math.max(0, ...view.apps.map(({ index }) => index)),
      behindSince,
      certificateEnds: tls?.notAfter.getTime(),
      checks: checksOf({
        now,
        isServing: parts?.server.isServing() ?? false,
        hasRecords: view !== undefined,
        hasApplied: progress?.hasApplied ?? false,
        behindSince,
        consulAnswers: parts?.gossip.consulAnswers() ?? false,
      }),
    };
  }

  const { registry, ...counters } = createMetrics(version, look);
  return {
    ...counters,
    serve: async (given) => {
      parts = given;
      const { recognise } = given;
      const checks = () => look().checks;
      const server = await serveMonitoring({ config, tls, registry, checks, logger, recognise });
      const closing = new AbortController();
      const scanning = keepScanning(given, closing.signal);
      const close = async () => {
        closing.abort();
        await Promise.all([scanning, server.close()]);
      };
      return { ...server, close };
    },
  };
}
