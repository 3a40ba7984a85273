import type { NodeGossip } from '../../../cluster/node-gossip.ts';
import type { LoadsReply } from '../../../generated/covey/v1/LoadsReply.ts';
import type { LoadsRequest } from '../../../generated/covey/v1/LoadsRequest.ts';
import type { NodeLoad } from '../../../generated/covey/v1/NodeLoad.ts';
import { publishedFactsOf } from '../../../observed/node-facts.ts';
import { parseUsageRange, timeAxisOf } from './ranges.ts';
import { createSeriesStore, type SeriesEntries } from './series-store.ts';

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
