import { CLOCK_ERROR } from '../../doctor/peers.ts';
import { type Clock, sinceBoot } from '../../lib/clock.ts';
import { formatDuration } from '../../lib/durations.ts';
import type { ClockStanding } from '../../volumes/purge.ts';

/** The clocks of the other nodes, as they tell the time with each answer of gossip. */
export interface Clocks {
  /** `time`: in unix ms, 0: it does not tell. `took`: the round trip, in ms. */
  heard(node: string, time: number, took: number): void;
  /** Whether the node has told the time, or may yet: it has not answered without. */
  tells(node: string): boolean;
  /**
   * When something was that a node has dated, in unix ms by this node's clock. Its age is taken
   * when it is first asked for, and goes on from there, whatever clock is set. 0: it was not yet by
   * the node's own clock.
   * @param what names it; with another `at` it is another event
   */
  dated(node: string, what: string, at: number): number;
  /** It is wrong where as many others contradict it as agree: of two nobody knows which. */
  standing(): Omit<ClockStanding, 'hasOthers'>;
  keep(nodes: ReadonlySet<string>): void;
}

/** A date that is off by less, in milliseconds, is taken as it is: so much is measuring. */
const SLACK = 2_000;

/** What was heard goes on by the time since boot: a jump of this node's clock shows at once. */
export function createClocks({
  node: self,
  now = Date.now,
  time = sinceBoot,
}: {
  node: string;
  now?: () => number;
  time?: Pick<Clock, 'now'>;
}): Clocks {
  /** What each clock said when this machine was up for 0 ms, and how wrong that may be. */
  const known = new Map<string, { atBoot: number; error: number }>();
  /** Those that answer, and do not tell the time. */
  const mute = new Set<string>();
  /** When events were by the time since boot; null: that is not known. */
  const events = new Map<string, { node: string; at: number; atBoot: number | null }>();

  function clockOf(node: string): number | undefined {
    const clock = known.get(node);
    return node === self ? now() : clock && clock.atBoot + time.now();
  }

  return {
    heard: (node, told, took) => {
      if (told === 0) {
        mute.add(node);
        known.delete(node);
        return;
      }
      mute.delete(node);
      known.set(node, { atBoot: told + took / 2 - time.now(), error: took / 2 });
    },
    tells: (node) => !mute.has(node),
    dated: (node, what, at) => {
      const clock = clockOf(node);
      // Nothing to compare with: it may be told soon.
      if (at === 0 || clock === undefined) return at;
      let event = events.get(what);
      if (event?.node !== node || event.at !== at) {
        const atBoot = clock + SLACK < at ? null : time.now() - Math.max(0, clock - at);
        event = { node, at, atBoot };
        events.set(what, event);
      }
      if (event.atBoot === null) return 0;
      const here = now() - (time.now() - event.atBoot);
      return Math.abs(here - at) > SLACK ? here : at;
    },
    standing: () => {
      const all = [...known].map(([node, { atBoot, error }]) => ({
        node,
        error,
        behind: atBoot + time.now() - now(),
      }));
      const against = all.filter(({ behind, error }) => Math.abs(behind) - error > CLOCK_ERROR);
      const isContradicted = against.length > 0 && against.length > all.length - against.length;
      return { wrong: isContradicted ? describe(against) : null, witnesses: all.length };
    },
    keep: (nodes) => {
      for (const node of known.keys()) if (!nodes.has(node)) known.delete(node);
      for (const node of mute) if (!nodes.has(node)) mute.delete(node);
      for (const [what, { node }] of events) if (!nodes.has(node)) events.delete(what);
    },
  };
}

/** To the minute: each measurement differs a little, and a change is told to all nodes. */
function describe(against: readonly { node: string; behind: number }[]): string {
  const each = against.map(({ node, behind }) => {
    const span = formatDuration(Math.round(Math.abs(behind) / 60_000) * 60_000);
    return `${span} ${behind > 0 ? 'behind' : 'ahead of'} ${node}`;
  });
  return `its clock is ${each.join(' and ')}`;
}
