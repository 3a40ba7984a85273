import {
  compareStamps,
  deletionHorizon,
  deltaBytes,
  emptyStamp,
  entryBytes,
  type GossipEntry,
  type GossipStamp,
  type NodeState,
  replaceGossipEntries,
  withoutTombstones,
} from './node-state.ts';

/**
 * The part of one node's state that a receiver may be missing: the entries with versions above
 * `from`, up to and including `to`.
 */
export interface NodeDelta {
  /** The sender's stamp. If the delta was truncated, `to` is below the stamp's version. */
  readonly stamp: GossipStamp;
  readonly from: number;
  readonly to: number;
  /** The entries in version order. */
  readonly entries: readonly GossipEntry[];
}

/**
 * The result of a merge: the new state, `old` if the delta has nothing new, or `gap` if earlier
 * entries are missing.
 */
export type DeltaMergeResult = 'old' | 'gap' | NodeState;

/**
 * Returns the entries of `state` that a copy with the stamp `theirs` is missing, truncated to
 * `budget` bytes. The state must be ahead of that copy. Returns undefined if no entry fits.
 */
export function deltaFor(state: NodeState, theirs: GossipStamp, budget: number): NodeDelta | undefined {
  const { stamp } = state;
  const from = baseOf(theirs, stamp);
  let remainingBytes = budget - deltaBytes(stamp);
  if (remainingBytes < 0) return undefined;
  const start = from === 0 ? 0 : state.entries.findIndex(({ version }) => version > from);
  if (start < 0) return { stamp, from, to: stamp.version, entries: [] };
  let end = start;
  for (; end < state.entries.length; end++) {
    remainingBytes -= entryBytes(state.entries[end] as GossipEntry);
    if (remainingBytes < 0) break;
  }
  const isComplete = end === state.entries.length;
  if (isComplete && start === 0) return { stamp, from, to: stamp.version, entries: state.entries };
  const entries = state.entries.slice(start, end);
  if (isComplete) return { stamp, from, to: stamp.version, entries };
  const last = entries.at(-1);
  return last && { stamp, from, to: last.version, entries };
}

/**
 * Merges a delta into the local copy of its node. If the sender has collected tombstones that this
 * copy has not seen, the delta replaces the complete state.
 */
export function mergeDelta(local: NodeState | undefined, delta: NodeDelta): DeltaMergeResult {
  const { stamp, to } = delta;
  const own = local?.stamp ?? emptyStamp(stamp.node);
  if (compareStamps(stamp, own) <= 0) return 'old';
  if (stamp.goneAt > 0) return { stamp, entries: [] };
  const base = baseOf(own, stamp);
  if (delta.from > base) return 'gap';
  const floor = Math.max(base === 0 ? 0 : own.floor, stamp.floor);
  const next = to === stamp.version && floor === stamp.floor ? stamp : { ...stamp, version: to, floor };
  // Another sender has delivered more in the meantime.
  if (compareStamps(next, own) <= 0) return 'old';
  const fresh = delta.from === base ? delta.entries : delta.entries.filter(({ version }) => version > base);
  const entries = base === 0 ? fresh : replaceGossipEntries(local?.entries ?? [], fresh);
  return { stamp: next, entries: withoutTombstones(entries, floor) };
}

/**
 * Returns the version after which a delta for `theirs` starts. Returns 0, which replaces the copy,
 * if the copy is from another incarnation or may have a key whose tombstone was already collected.
 */
function baseOf(theirs: GossipStamp, ahead: GossipStamp): number {
  const sameRun = theirs.incarnation === ahead.incarnation && ahead.goneAt === 0;
  return sameRun && deletionHorizon(theirs) >= ahead.floor ? theirs.version : 0;
}
