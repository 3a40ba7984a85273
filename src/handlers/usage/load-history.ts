import type { NodeGossip } from '../../cluster/node-gossip.ts';
import type { LoadsReply } from '../../generated/covey/v1/LoadsReply.ts';
import type { NodeLoad } from '../../generated/covey/v1/NodeLoad.ts';
import { sleep } from '../../lib/sleep.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';
import { createPeakHistory } from './peak-history.ts';

const SAMPLE_INTERVAL_MS = 30_000;

/** The load of all nodes over the last day. */
export interface LoadHistory {
  reply(): LoadsReply;
  run(signal: AbortSignal): Promise<void>;
}

export function createLoadHistory(
  { node, states, contacts }: { node: string } & Pick<NodeGossip, 'states' | 'contacts'>,
  now: () => number = Date.now,
): LoadHistory {
  const peaks = createPeakHistory(['cpu', 'memory', 'store', 'networkKb'], now);

  function sample(): void {
    for (const [name, state] of states()) {
      const { load } = publishedFactsOf(state);
      // The last load that an unreachable node published is outdated.
      if (load && (name === node || contacts().get(name)?.reached)) peaks.record(name, metricsOf(load));
    }
  }

  return {
    reply: () => {
      sample();
      const nodes = peaks.names().map((name) => ({ name, ...peaks.series(name) }));
      return { since: peaks.since(), nodes };
    },
    run: async (signal) => {
      while (!signal.aborted) {
        sample();
        await sleep(SAMPLE_INTERVAL_MS, signal);
      }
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
