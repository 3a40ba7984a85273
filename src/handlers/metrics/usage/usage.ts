import { join } from 'node:path';
import type { NodeGossip } from '../../../cluster/node-gossip.ts';
import { recordOf } from '../../../cluster/view.ts';
import type { LoadsReply } from '../../../generated/covey/v1/LoadsReply.ts';
import type { LoadsRequest } from '../../../generated/covey/v1/LoadsRequest.ts';
import type { NodeLoad } from '../../../generated/covey/v1/NodeLoad.ts';
import { publishedFactsOf } from '../../../observed/node-facts.ts';
import { type CertificatesFeature, createCertificateLister } from '../../certificates/index.ts';
import type { Core, Feature } from '../../feature.ts';
import type { ResourcesFeature } from '../../resources/index.ts';
import { ownerIn, reconcileUsageKeys } from './app-keys.ts';
import { type AppFigures, nodeFiguresOf } from './app-resources.ts';
import { createAppUsageHistory } from './app-usage-history.ts';
import { openUsageHistoryFile } from './history-file.ts';
import { parseUsageRange, sampleEachBucket, timeAxisOf } from './ranges.ts';
import { nodeUsageHandler, usageHandler } from './request-summaries.ts';
import { createSeriesStore, type SeriesEntries } from './series-store.ts';
import { type AppHistoryReader, nodeTrafficHandler, trafficHandler } from './traffic.ts';
import { createTrafficCounter } from './traffic-counter.ts';

/** The last week of requests, resource usage and node load, for the charts of the web UI. */
export async function openUsageHistory(
  { config, docker, gossip, watched, cluster }: Core,
  { storage }: CertificatesFeature,
  { usage, data }: ResourcesFeature,
): Promise<Feature & { figures(): AppFigures[] }> {
  const { node, logger } = cluster;
  const { containers, view } = watched;
  const loads = createLoadHistory({ node, states: gossip.states, contacts: gossip.contacts });
  const sources = {
    node,
    usage,
    data,
    view: view.get,
    volumes: () => {
      const own = gossip.states().get(node);
      return own ? publishedFactsOf(own).volumes : [];
    },
  };
  const apps = createAppUsageHistory(sources);
  const traffic = createTrafficCounter({
    caddy: () => containers.get().find(({ name }) => name === config.caddyContainer),
    engine: docker,
    view: view.get,
  });
  const figures = () => nodeFiguresOf({ ...sources, sites: traffic.sites }, Date.now());
  const stores = {
    nodes: loads.store,
    apps: apps.store,
    disks: apps.disks,
    sites: traffic.sites,
    polls: traffic.polls,
  };
  const file = await openUsageHistoryFile(join(config.state, 'usage'), stores, logger);
  view.subscribe((current) => {
    if (current)
      for (const store of [stores.apps, stores.disks, stores.sites]) reconcileUsageKeys(store, current);
  });

  const history: AppHistoryReader = ({ app, owner, range: rangeName }) => {
    const owned = { app, owner: owner || ownerIn(recordOf(view.get(), app)) };
    const [range, at] = [parseUsageRange(rangeName), Date.now()];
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
    figures,
    handlers: {
      Cluster: {
        Traffic: trafficHandler(cluster),
        Usage: usageHandler(cluster),
        Loads: async (request) => loads.reply(request),
      },
      Peer: {
        Traffic: nodeTrafficHandler({ node, engine: docker, history, held }),
        Usage: nodeUsageHandler(traffic.sites, figures),
      },
    },
    tasks: {
      'load history': sampler('record the load of nodes', loads.sample),
      'traffic history': sampler('count the requests to sites', traffic.readLog),
      'app usage history': sampler('record the resource usage of apps', apps.sample),
      'usage history file': file.run,
    },
    close: file.save,
  };
}

const MAX_NODES = 200;

/** The load of all nodes, as they publish it through gossip. */
interface LoadHistory {
  store: SeriesEntries;
  sample(): void;
  reply(request?: LoadsRequest): LoadsReply;
}

export function createLoadHistory(
  { node, states, contacts }: { node: string } & Pick<NodeGossip, 'states' | 'contacts'>,
  now: () => number = Date.now,
): LoadHistory {
  const store = createSeriesStore(['cpu', 'memory', 'store', 'networkKb'], MAX_NODES, now);

  function sample(): void {
    for (const [name, state] of states()) {
      const { load } = publishedFactsOf(state);
      // The last load that an unreachable node published is outdated.
      if (load && (name === node || contacts().get(name)?.reached)) store.recordPeaks(name, metricsOf(load));
    }
  }

  return {
    store,
    sample,
    reply: ({ range: rangeName = '', node: selected } = {}) => {
      const [range, at] = [parseUsageRange(rangeName), now()];
      sample();
      const names = store.keys(range).filter((name) => !selected || name === selected);
      const nodes = names.toSorted().map((name) => ({
        name,
        cpu: store.series(name, 'cpu', range, at),
        memory: store.series(name, 'memory', range, at),
        store: store.series(name, 'store', range, at),
        networkKb: store.series(name, 'networkKb', range, at),
      }));
      return { ...timeAxisOf(rangeName, at), nodes };
    },
  };
}

function metricsOf(load: NodeLoad) {
  const { cpus = 1, memoryBytes, memoryAvailableBytes, storeBytes, storeFreeBytes, networkBytes } = load;
  const used = (total: unknown, free: unknown) => percent(Number(total) - Number(free), Number(total));
  return {
    cpu: percent(Number(load.load), cpus),
    memory: used(memoryBytes, memoryAvailableBytes),
    store: used(storeBytes, storeFreeBytes),
    networkKb: Math.round(Number(networkBytes ?? 0) / 1_000),
  };
}

const percent = (part: number, total: number): number =>
  total > 0 ? Math.min(100, Math.max(0, Math.round((part / total) * 100))) : 0;
