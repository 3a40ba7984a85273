import { MINUTE_MS } from '../../../lib/durations.ts';

/** A node that has joined or returned receives replicas only after it has been up for this long. */
const STABLE_AFTER_MS = 20_000;

/** A node is flapping if it has had this many outages within this time. */
const FLAPPING = { outages: 2, withinMs: 30 * MINUTE_MS };

/** A longer gap between two observations is a time in which this node could not observe others. */
const MAX_OBSERVATION_GAP_MS = 3_000;

/**
 * - `gone`: down for long enough that its replicas are rebuilt.
 * - `down` and `starting`: keeps its replicas, but receives no new ones.
 * - `flapping`: receives new replicas only if no `stable` node can.
 */
export type NodePresence = 'gone' | 'down' | 'starting' | 'flapping' | 'stable';

/** Tracks for how long the nodes have been up or down. */
export interface PresenceTracker {
  /**
   * Records which nodes are up. Call it every second, but only while Consul has a leader, so that
   * this node's own isolation is not mistaken for an outage of all others.
   * @param now milliseconds on a monotonic clock
   */
  observe(nodes: ReadonlyMap<string, boolean>, now: number): void;
  of(node: string): NodePresence;
}

export function createPresenceTracker(goneAfterMs: number): PresenceTracker {
  let states = new Map<string, { isUp: boolean; forMs: number; outages: number[] }>();
  let observedAt: number | undefined;
  return {
    observe(nodes, now) {
      const elapsed = Math.min(now - (observedAt ?? now), MAX_OBSERVATION_GAP_MS);
      observedAt = now;
      const before = states;
      states = new Map();
      for (const [node, isUp] of nodes) {
        const last = before.get(node);
        const outages = (last?.outages ?? []).filter((at) => now - at < FLAPPING.withinMs);
        if (last?.isUp && !isUp) outages.push(now);
        states.set(node, { isUp, forMs: last?.isUp === isUp ? last.forMs + elapsed : 0, outages });
      }
    },
    of(node) {
      const { isUp = false, forMs = 0, outages = [] } = states.get(node) ?? {};
      if (!isUp) return forMs >= goneAfterMs ? 'gone' : 'down';
      if (forMs < STABLE_AFTER_MS) return 'starting';
      return outages.length >= FLAPPING.outages ? 'flapping' : 'stable';
    },
  };
}
