import { CoveyError } from '../lib/errors.ts';
import { mergeDelta, type NodeDelta } from './delta.ts';
import {
  compareStamps,
  departedState,
  emptyStamp,
  entryBytes,
  type GossipEntry,
  type GossipStamp,
  type NodeState,
  withCollectedTombstones,
  withGossipEntry,
  withNewIncarnation,
} from './node-state.ts';

/** Every entry must fit into a delta, so that none blocks the entries after it. */
export const MAX_GOSSIP_ENTRY_BYTES = 8 * 1024;

const INCARNATION_STEP = 1_000;

export interface GossipReplicaOptions {
  node: string;
  /** The node's start time, in unix ms. */
  incarnation: number;
  /** Returns the time in unix ms. */
  now: () => number;
  random: () => number;
  /** How long the tombstone of a deleted key is retained, in ms. */
  keepTombstones: number;
  /**
   * How long a departure is retained, in ms. A node that was partitioned for longer may reintroduce
   * the departed node.
   */
  keepGone: number;
}

/**
 * `ahead` has the other node's stamps where this node is ahead. `behind` has this node's stamps
 * where the other node is ahead.
 */
interface Difference {
  ahead: GossipStamp[];
  behind: GossipStamp[];
}

/** One node's copies of all node states. Only this node writes its own entries, through `write`. */
export interface GossipReplica {
  readonly node: string;
  states(): ReadonlyMap<string, NodeState>;
  /** Returns a counter that increases with each change of the states. */
  revision(): number;
  /**
   * Sets one of this node's entries, or deletes it for undefined. Errors: `invalid` if too long.
   */
  write(key: string, value: string | undefined): void;
  /** Marks this node as permanently gone. It then no longer refutes what others report about it. */
  leave(): void;
  /** Marks another node as gone. If it is still running, it refutes that with a new incarnation. */
  remove(node: string): void;
  /** @param isComplete true if the other node has no state for nodes missing from `stamps` */
  compare(stamps: readonly GossipStamp[], isComplete: boolean): Difference;
  /**
   * Merges the deltas. With `news`, `drainChanges` also returns the changes. Returns the local stamps
   * of the nodes whose delta would leave a gap.
   */
  apply(deltas: readonly NodeDelta[], options: { news: boolean }): GossipStamp[];
  /**
   * Returns the nodes changed locally or by news since the last call, with their earlier stamps.
   */
  drainChanges(): Map<string, GossipStamp>;
  /** Garbage-collects expired tombstones and departed nodes. */
  collect(): void;
}

export function createGossipReplica(options: GossipReplicaOptions): GossipReplica {
  const { node: self, now } = options;
  const states = new Map<string, NodeState>();
  let own: NodeState = { stamp: { ...emptyStamp(self), incarnation: options.incarnation }, entries: [] };
  states.set(self, own);
  /** This node's tombstones, oldest first. */
  let tombstones: { version: number; at: number }[] = [];
  let news = new Map<string, GossipStamp>();
  let revision = 0;

  function store(state: NodeState): void {
    states.set(state.stamp.node, state);
    revision += 1;
  }

  function markAsNews(node: string): void {
    if (!news.has(node)) news.set(node, states.get(node)?.stamp ?? emptyStamp(node));
  }

  function setOwnState(state: NodeState): void {
    markAsNews(self);
    own = state;
    store(state);
  }

  /**
   * Starts a new incarnation if another node has a stamp for this node that is ahead of its own: an
   * earlier run, or a departure.
   */
  function refute(stamp: GossipStamp): void {
    if (own.stamp.goneAt > 0 || compareStamps(stamp, own.stamp) <= 0) return;
    // Add a random step, because a run that this node has not seen may have used the next number.
    setOwnState(
      withNewIncarnation(own, stamp.incarnation + 1 + Math.floor(options.random() * INCARNATION_STEP)),
    );
    tombstones = [];
  }

  const isExpired = ({ goneAt }: GossipStamp) => goneAt > 0 && goneAt + options.keepGone <= now();

  function compare(stamps: readonly GossipStamp[], isComplete: boolean): Difference {
    const difference: Difference = { ahead: [], behind: [] };
    let matched = 0;
    for (const theirs of stamps) {
      if (theirs.node === self) refute(theirs);
      const mine = states.get(theirs.node)?.stamp;
      if (mine) matched += 1;
      if (isExpired(theirs)) continue;
      const order = compareStamps(mine ?? emptyStamp(theirs.node), theirs);
      if (order > 0) difference.ahead.push(theirs);
      if (order < 0 && theirs.node !== self) difference.behind.push(mine ?? emptyStamp(theirs.node));
    }
    if (isComplete && matched < states.size) {
      const named = new Set(stamps.map(({ node }) => node));
      for (const node of states.keys()) if (!named.has(node)) difference.ahead.push(emptyStamp(node));
    }
    return difference;
  }

  function apply(deltas: readonly NodeDelta[], { news: isNews }: { news: boolean }): GossipStamp[] {
    const gaps: GossipStamp[] = [];
    for (const delta of deltas) {
      const { node } = delta.stamp;
      if (node === self) {
        refute(delta.stamp);
        continue;
      }
      if (isExpired(delta.stamp)) continue;
      const local = states.get(node);
      const merged = mergeDelta(local, delta);
      if (merged === 'old') continue;
      if (merged === 'gap') {
        gaps.push(local?.stamp ?? emptyStamp(node));
        continue;
      }
      if (isNews) markAsNews(node);
      store(merged);
    }
    return gaps;
  }

  return {
    node: self,
    states: () => states,
    revision: () => revision,
    write: (key, value) => {
      // A node that has left publishes nothing.
      if (own.stamp.goneAt > 0) return;
      const next = withGossipEntry(own, key, value);
      if (next === own) return;
      assertFits({ key, version: next.stamp.version, value });
      setOwnState(next);
      if (value === undefined) tombstones.push({ version: next.stamp.version, at: now() });
    },
    leave: () => {
      if (own.stamp.goneAt === 0) setOwnState(departedState(own, now()));
    },
    remove: (node) => {
      const state = states.get(node);
      if (node === self || state === undefined || state.stamp.goneAt > 0) return;
      markAsNews(node);
      store(departedState(state, now()));
    },
    compare,
    apply,
    drainChanges: () => {
      const pending = news;
      news = new Map();
      return pending;
    },
    collect: () => {
      for (const [node, { stamp }] of states)
        if (node !== self && isExpired(stamp) && states.delete(node)) revision += 1;
      const last = tombstones.findLastIndex(({ at }) => at + options.keepTombstones <= now());
      const floor = tombstones[last]?.version;
      if (floor === undefined) return;
      tombstones = tombstones.slice(last + 1);
      if (own.stamp.goneAt > 0) return;
      // This is not urgent, so it is left to the next exchange instead of being pushed as news.
      own = withCollectedTombstones(own, floor);
      store(own);
    },
  };
}

function assertFits(entry: GossipEntry): void {
  const bytes = entryBytes(entry);
  if (bytes <= MAX_GOSSIP_ENTRY_BYTES) return;
  const message = `The gossip entry ${entry.key} has ${bytes} bytes, but the limit is ${MAX_GOSSIP_ENTRY_BYTES}.`;
  throw new CoveyError('invalid', message, { hint: 'Split it into several keys.' });
}
