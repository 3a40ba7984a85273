import { join } from 'node:path';
import { recordOf } from '../../../cluster/view.ts';
import { publishedFactsOf } from '../../../observed/node-facts.ts';
import { type CertificatesFeature, createCertificateLister } from '../../certificates/index.ts';
import type { Core, Feature } from '../../feature.ts';
import { ownerIn, reconcileUsageKeys } from './app-keys.ts';
import { createAppUsageHistory } from './app-usage-history.ts';
import { openUsageHistoryFile } from './history-file.ts';
import { createLoadHistory } from './load-history.ts';
import { parseUsageRange, sampleEachBucket, timeAxisOf } from './ranges.ts';
import { nodeUsageHandler, usageHandler } from './request-summaries.ts';
import { type AppHistoryReader, nodeTrafficHandler, trafficHandler } from './traffic.ts';
import { createTrafficCounter } from './traffic-counter.ts';

/** The last week of requests, resource usage and node load, for the charts of the web UI. */
export async function openUsageHistory(
  { config, docker, gossip, watched, cluster }: Core,
  { storage }: CertificatesFeature,
): Promise<Feature> {
  const { node, logger } = cluster;
  const { containers, view } = watched;
  const loads = createLoadHistory({ node, states: gossip.states, contacts: gossip.contacts });
  const apps = createAppUsageHistory({
    node,
    engine: docker,
    containers: containers.get,
    view: view.get,
    volumes: () => {
      const own = gossip.states().get(node);
      return own ? publishedFactsOf(own).volumes : [];
    },
  });
  const traffic = createTrafficCounter({
    caddy: () => containers.get().find(({ name }) => name === config.caddyContainer),
    engine: docker,
    view: view.get,
    onRequests: apps.markActive,
  });
  const stores = { nodes: loads.store, apps: apps.store, sites: traffic.sites, polls: traffic.polls };
  const file = await openUsageHistoryFile(join(config.state, 'usage'), stores, logger);
  view.subscribe((current) => {
    if (current) for (const store of [stores.apps, stores.sites]) reconcileUsageKeys(store, current);
  });

  const history: AppHistoryReader = ({ app, owner, range: rangeName }) => {
    const owned = { app, owner: owner || ownerIn(recordOf(view.get(), app)) };
    const [range, at] = [parseUsageRange(rangeName), Date.now()];
    if (rangeName === 'hour') apps.markActive(app);
    const past = apps.of(owned, range, at).map((use) => (rangeName ? use : { ...use, cpuHundredths: [] }));
    return { ...timeAxisOf(rangeName, at), sites: traffic.of(owned, range, at), past };
  };
  const held = createCertificateLister({ view: view.get, storage });
  const sampler = (action: string, sample: (signal: AbortSignal) => unknown) => (signal: AbortSignal) =>
    sampleEachBucket(
      () => sample(signal),
      ({ message }) => logger.warn(`Cannot ${action}: ${message}`),
      signal,
    );

  return {
    handlers: {
      Cluster: {
        Traffic: trafficHandler(cluster),
        Usage: usageHandler(cluster),
        Loads: async (request) => loads.reply(request),
      },
      Peer: {
        Traffic: nodeTrafficHandler({ node, engine: docker, history, held }),
        Usage: nodeUsageHandler(traffic.sites),
      },
    },
    tasks: {
      'load history': sampler('record the load of nodes', loads.sample),
      'traffic history': sampler('count the requests to sites', traffic.readLog),
      'app usage history': sampler('measure the resource usage of apps', apps.sample),
      'usage history file': file.run,
    },
    close: file.save,
  };
}
