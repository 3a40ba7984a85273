import { failoverLimits } from '../app/definition/takeover.ts';
import { automaticFailoverOf } from '../app/protection-goal.ts';
import type { Config } from '../config/schema.ts';
import type { ConsulClient } from '../consul/client.ts';
import type { Kv } from '../consul/kv.ts';
import type { Engine } from '../docker/engine.ts';
import type { RequestConfirmation } from '../lease/confirmations.ts';
import type { LeaseInterruption } from '../lease/enforcer.ts';
import { openLeaseFile } from '../lease/file.ts';
import { createLeaseKeeper, type LeaseKeeper, type LeaseRecords } from '../lease/keeper.ts';
import { createLeaseObserver, type LeaseObserver } from '../lease/observer.ts';
import { createPeerFreezer } from '../lease/peer-freezer.ts';
import { createRenewalThread } from '../lease/renewal-thread.ts';
import { createAppStopper } from '../lease/stopping.ts';
import { type HostWatchdog, openWatchdog } from '../lease/watchdog.ts';
import { bootId, type Clock, sinceBootClock, whileAwakeClock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { createWatched, type Watched } from '../lib/watched.ts';
import { createNodeQuery } from './app-queries.ts';
import { type ClusterView, recordOf } from './view.ts';

/**
 * If the previous peer has crashed within this time of its start, this one renews the lease only once it
 * has run for that long. A peer that keeps crashing therefore loses its apps to their slaves.
 */
const STABLE_AFTER_MS = 10_000;

const HEARTBEAT_INTERVAL_MS = 1_000;

export interface NodeLease {
  keeper: LeaseKeeper;
  watchdog: HostWatchdog;
  /** Observes the leases of the other nodes, using the clock `time`. */
  signs: LeaseObserver;
  time: Clock;
  /** The current or last interruption of each app on this node. */
  interruptions: Pick<Watched<ReadonlyMap<string, LeaseInterruption>>, 'changes'>;
  /** Call once the records are available. */
  follow(view: () => ClusterView | undefined, records: Omit<LeaseRecords, 'apps' | 'failoverOf'>): void;
  /** Call when the peer stops, before the connection to Consul is closed. */
  close(): Promise<void>;
}

/**
 * Starts the lease keeper immediately, because apps may have to pause even if Consul is unreachable.
 */
export async function startLease(deps: {
  config: Pick<Config, 'node' | 'state' | 'run'>;
  kv: Pick<Kv, 'get' | 'transaction'>;
  consul: Pick<ConsulClient, 'address' | 'token'>;
  confirm: RequestConfirmation;
  engine: Engine;
  logger: Logger;
}): Promise<NodeLease> {
  const { config, kv, confirm, engine, logger } = deps;
  const { node } = config;
  const watchdog = openWatchdog(config.run, sinceBootClock, logger);
  const file = await openLeaseFile(config.state, logger);
  const hasCrashedEarly = watchdog.isStarting();
  watchdog.setStarting(true);
  setTimeout(() => watchdog.setStarting(false), STABLE_AFTER_MS).unref();
  setInterval(watchdog.heartbeat, HEARTBEAT_INTERVAL_MS).unref();
  const isWatched = watchdog.appliedAt() !== undefined && Boolean(file.value()?.watched?.length);
  const delayMs = isWatched && hasCrashedEarly ? STABLE_AFTER_MS : 0;
  if (delayMs > 0)
    logger.warn(`Not renewing the failover lease for ${delayMs / 1000} s, because the peer keeps crashing`);
  const thread = createRenewalThread(deps.consul, config.run, logger);
  const interruptions = createWatched<ReadonlyMap<string, LeaseInterruption>>(new Map());
  const keeper = createLeaseKeeper({
    watchdog,
    delayMs,
    node,
    kv,
    confirm,
    onRenewed: thread.follow,
    freeze: createPeerFreezer({ engine, watchdog, logger }),
    stop: createAppStopper(engine, logger),
    onInterruption: (app, interruption) =>
      interruptions.set(new Map(interruptions.get()).set(app, interruption)),
    time: sinceBootClock,
    logger,
    file,
    boot: await bootId(),
  });
  const running = keeper.run();
  return {
    keeper,
    watchdog,
    signs: createLeaseObserver(whileAwakeClock.now),
    time: whileAwakeClock,
    interruptions,
    follow: (view, records) =>
      keeper.trackApps({
        ...records,
        apps: () => leasedAppsOf(node, view()),
        failoverOf: (app) => {
          const record = recordOf(view(), app);
          const limits = record && failoverLimits({ takeover: automaticFailoverOf(record) });
          return limits && record.slave !== null ? { slave: record.slave, afterMs: limits.after } : undefined;
        },
      }),
    close: async () => {
      watchdog.setStarting(false);
      await thread.close();
      // When Docker restarts after a crash, it stops all containers, and it may crash again.
      await keeper.close({ isFailure: watchdog.dockerState() === 'crashed' });
      await running;
    },
  };
}

/** Returns this master's apps that have automatic failover and a slave to fail over to. */
export function leasedAppsOf(node: string, view: ClusterView | undefined): readonly string[] | undefined {
  return view && leasedAppNames(node, view);
}

const leasedAppNames = createNodeQuery(({ name, record }, node) =>
  record.master === node && record.slave !== null && automaticFailoverOf(record) ? [name] : [],
);
