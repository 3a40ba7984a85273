import type { AccessFeature } from '../handlers/access/feature.ts';
import type { Feature } from '../handlers/feature.ts';
import type { FollowFeature } from '../handlers/follow/feature.ts';
import type { MetricsFeature } from '../handlers/metrics/feature.ts';
import { isLoopback } from '../handlers/metrics/server.ts';
import { rejectExcludedNodes } from '../handlers/nodes/recovery/excluded-nodes.ts';
import { type BackgroundTasks, createBackgroundTasks } from '../lib/background-tasks.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { retry } from '../lib/retry.ts';
import { version } from '../lib/version.ts';
import { serveRpc } from '../rpc/server.ts';
import { assembleFeatures } from './assemble.ts';
import type { PeerCore } from './core.ts';
import { collectGarbageWhileIdle } from './idle-gc.ts';
import { runScheduler } from './scheduler.ts';
import { createWebUiServer } from './web-server.ts';

export interface RunningPeer {
  stop(): Promise<void>;
}

/** All features, and those of them that the peer's servers are built from. */
export interface PeerFeatures {
  all: readonly Feature[];
  access: AccessFeature;
  follow: FollowFeature;
  metrics: MetricsFeature;
}

/** Starts the gRPC server, then the background tasks, and then the metrics server. */
export async function runPeer(
  core: PeerCore,
  { all: features, access, follow, metrics }: PeerFeatures,
): Promise<RunningPeer> {
  const { config, signal, consul, peers, gossip, proxies, watched, guards, cluster } = core;
  const { node, kv, logger } = cluster;
  const { handlers, actions, protocols } = assembleFeatures(features, cluster);
  const webUi = createWebUiServer({
    node,
    logger,
    access: access.admission,
    handleGitWebhook: follow.handleWebhook,
    ca: () => peers.tls?.ca ?? '',
    listens: () => ({ host: config.listen.host ?? '127.0.0.1', port: core.assembled().port }),
    publicEndpoints: access.signIn,
    isOwn: (address) =>
      isLoopback(address) ||
      (watched.view.get()?.members.some((member) => member.address === address) ?? false),
    signOut: access.signOut,
  });
  const server = await serveRpc({
    ...access.admission,
    config,
    tls: peers.tls,
    ...rejectExcludedNodes({ handlers, protocols }, core.recovery.excluded),
    logger,
    onBrowser: webUi.accept,
    acceptsWebhooks: follow.acceptsWebhooks,
    watchCall: core.watchCall,
  });
  const registry = createBackgroundTasks(
    () => gossip.isConsulReachable() && gossip.consulHasLeader() !== false,
  );
  core.setAssembled({
    features: [...features, { periodicChecks: [registry.check] }],
    calls: handlers.Cluster,
    actions,
    port: server.port,
  });
  logger.info({ port: server.port, version }, 'The peer is listening');

  const coreTasks: Feature['tasks'] = {
    gossip: gossip.run,
    'garbage collection': () => collectGarbageWhileIdle(watched.view.get, signal),
    scheduler: async () => {
      await proxies.waitForView(signal);
      const kinds = features.flatMap(({ jobs }) => jobs?.() ?? []);
      await runScheduler({ kinds, view: watched.view, volumes: watched.volumes, kv, logger }, signal);
    },
  };
  const running = [...features.map(({ tasks = {} }) => tasks), coreTasks]
    .flatMap((tasks) => Object.entries(tasks))
    .map(([name, task]) => runTask(name, task, { registry, logger }, signal));
  server.setServing(true);
  const metricsServer = await metrics.serve(server);

  return {
    stop: async () => {
      server.setServing(false);
      for (const { beforeStop } of features) await beforeStop?.();
      await webUi.close();
      await server.stop();
      for (const { streams } of features) await streams?.close();
      await guards.lease.close();
      core.abort();
      await Promise.allSettled(running);
      await closeAll(
        [metricsServer.close, ...features.flatMap(({ close }) => close ?? []), proxies.close],
        logger,
      );
      peers.channels.close();
      consul.client.close();
    },
  };
}

/** Runs a task until it returns or the signal aborts. An error is logged and restarts the task. */
async function runTask(
  name: string,
  task: (signal: AbortSignal) => Promise<unknown>,
  { registry, logger }: { registry: BackgroundTasks; logger: Logger },
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return;
  const shouldRetry = (error: Error): boolean => {
    registry.restarted(name, error);
    logger.warn(`Restarting the background task "${name}" after an error: ${error.message}`);
    return true;
  };
  // It only rejects when the peer shuts down.
  await retry(() => registry.run(name, () => task(signal)), { intervalMs: 1_000, shouldRetry }, signal).catch(
    () => undefined,
  );
}

/** Calls the closers in order. A failure is logged and does not stop the remaining ones. */
async function closeAll(closers: readonly (() => Promise<unknown>)[], logger: Logger): Promise<void> {
  for (const close of closers) {
    try {
      await close();
    } catch (thrown) {
      logger.warn(`Cannot shut down a component cleanly: ${asCoveyError(thrown).message}`);
    }
  }
}
