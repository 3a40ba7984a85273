import { CLOCK_ERROR_MS } from '../../handlers/doctor/checks/peers.ts';
import { type Clock, sinceBootClock } from '../../lib/clock.ts';
import { formatDuration } from '../../lib/durations.ts';
import { memoizeUntilAwait } from '../../lib/memoize.ts';
import type { ClockComparison } from '../../volumes/purge.ts';

/** Tracks the clocks of the other nodes, which include their time in each gossip reply. */
export interface PeerClocks {
  /**
   * Records a reply. `time` is in Unix milliseconds, or 0 if the reply has none. `roundTripMs` is
   * the duration of the exchange.
   */
  recordReply(node: string, time: number, roundTripMs: number): void;
  /**
   * Converts a timestamp from `node`'s clock to this node's clock, in Unix milliseconds. The
   * event's age is fixed at the first call and then grows with the uptime, even if either clock is
   * set. Returns 0 if the timestamp was in the future by the node's own clock.
   * @param eventKey identifies the event. A different `at` makes it a new event.
   */
  toLocalTime(node: string, eventKey: string, at: number): number;
  /**
   * Compares this node's clock with the others. It is considered wrong if at least as many nodes
   * disagree as agree, counting this one. With two nodes, either one could be wrong.
   */
  compare(): Omit<ClockComparison, 'hasOthers'>;
  retainOnly(nodes: ReadonlySet<string>): void;
}

/**
 * A timestamp that is off by less than this is left unchanged, because that is measurement error.
 */
const TOLERANCE_MS = 2_000;

/** Extrapolates other clocks with the uptime, so that a jump of this node's clock shows at once. */
export function createPeerClocks({
  node: self,
  now = Date.now,
  // The uptime is read from a file, which is too slow to repeat for each volume of the cluster.
  time = { now: memoizeUntilAwait(sinceBootClock.now) },
}: {
  node: string;
  now?: () => number;
  time?: Pick<Clock, 'now'>;
}): PeerClocks {
  /**
   * For each node, the time on its clock when this machine booted, and the margin of error in ms.
   */
  const clocks = new Map<string, { atBoot: number; error: number }>();
  /** For each event, this machine's uptime when it happened, or null if that is unknown. */
  const events = new Map<string, { node: string; at: number; atBoot: number | null }>();

  function clockOf(node: string, uptime: number): number | undefined {
    const clock = clocks.get(node);
    return node === self ? now() : clock && clock.atBoot + uptime;
  }

  return {
    recordReply: (node, reportedTime, roundTripMs) => {
      if (reportedTime === 0) return;
      clocks.set(node, { atBoot: reportedTime + roundTripMs / 2 - time.now(), error: roundTripMs / 2 });
    },
    toLocalTime: (node, eventKey, at) => {
      if (at === 0) return at;
      const uptime = time.now();
      const clock = clockOf(node, uptime);
      // The node's clock is unknown so far. Store nothing, because it may be reported soon.
      if (clock === undefined) return at;
      let event = events.get(eventKey);
      if (event?.node !== node || event.at !== at) {
        const atBoot = clock + TOLERANCE_MS < at ? null : uptime - Math.max(0, clock - at);
        event = { node, at, atBoot };
        events.set(eventKey, event);
      }
      if (event.atBoot === null) return 0;
      const localTime = now() - (uptime - event.atBoot);
      return Math.abs(localTime - at) > TOLERANCE_MS ? localTime : at;
    },
    compare: () => {
      const all = [...clocks].map(([node, { atBoot, error }]) => ({
        node,
        error,
        behind: atBoot + time.now() - now(),
      }));
      const disagreeing = all.filter(({ behind, error }) => Math.abs(behind) - error > CLOCK_ERROR_MS);
      const isContradicted = disagreeing.length > 0 && disagreeing.length > all.length - disagreeing.length;
      return { wrong: isContradicted ? describe(disagreeing) : null, witnesses: all.length };
    },
    retainOnly: (nodes) => {
      for (const node of clocks.keys()) if (!nodes.has(node)) clocks.delete(node);
      for (const [eventKey, { node }] of events) if (!nodes.has(node)) events.delete(eventKey);
    },
  };
}

/** Rounds to minutes, because measurements vary slightly and each change is sent to all nodes. */
function describe(disagreeing: readonly { node: string; behind: number }[]): string {
  const parts = disagreeing.map(({ node, behind }) => {
    const span = formatDuration(Math.round(Math.abs(behind) / 60_000) * 60_000);
    return `${span} ${behind > 0 ? 'behind' : 'ahead of'} ${node}`;
  });
  return `its clock is ${parts.join(' and ')}`;
}
