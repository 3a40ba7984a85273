import type { LoadsReply } from '../../generated/covey/v1/LoadsReply.ts';
import type { NodeLoad } from '../../generated/covey/v1/NodeLoad.ts';
import { sleep } from '../../lib/sleep.ts';
import { toldBy } from '../../observed/told.ts';
import type { NodeGossip } from './gossip.ts';
import { createHeights } from './heights.ts';

/** Between two looks, in milliseconds. */
const PAUSE = 30_000;

/** How busy the nodes were in the last day. */
export interface PastLoads {
  reply(): LoadsReply;
  run(signal: AbortSignal): Promise<void>;
}

export function createPastLoads(
  { node, states, contacts }: { node: string } & Pick<NodeGossip, 'states' | 'contacts'>,
  now: () => number = Date.now,
): PastLoads {
  const heights = createHeights(['cpu', 'memory', 'store', 'networkKb'], now);

  function look(): void {
    for (const [name, state] of states()) {
      const { load } = toldBy(state);
      // What a node told before it was lost is no news.
      if (load && (name === node || contacts().get(name)?.reached)) heights.note(name, heightsOf(load));
    }
  }

  return {
    reply: () => {
      look();
      const nodes = heights.names().map((name) => ({ name, ...heights.lines(name) }));
      return { since: heights.since(), nodes };
    },
    run: async (signal) => {
      while (!signal.aborted) {
        look();
        await sleep(PAUSE, signal);
      }
    },
  };
}

function heightsOf(load: NodeLoad) {
  const { cpus = 1, memoryBytes, memoryAvailableBytes, storeBytes, storeFreeBytes, networkBytes } = load;
  const used = (all: unknown, free: unknown) => percent(Number(all) - Number(free), Number(all));
  return {
    cpu: percent(Number(load.load), cpus),
    memory: used(memoryBytes, memoryAvailableBytes),
    store: used(storeBytes, storeFreeBytes),
    networkKb: Math.round(Number(networkBytes ?? 0) / 1_000),
  };
}

const percent = (part: number, whole: number): number =>
  whole > 0 ? Math.min(100, Math.max(0, Math.round((part / whole) * 100))) : 0;
