/** One key that a node publishes about itself. */
export interface GossipEntry {
  readonly key: string;
  /** The number of the change that wrote the entry. A node counts from 1 in each incarnation. */
  readonly version: number;
  /** The value as JSON. Undefined marks a tombstone: the key is deleted. */
  readonly value: string | undefined;
}

/** A copy of one node's state. It is immutable, so each change creates a new object. */
export interface NodeState {
  readonly stamp: GossipStamp;
  /** One entry per key, in version order. */
  readonly entries: readonly GossipEntry[];
}

/** Returns the state with one key changed, or the same object if the key already has that value. */
export function withGossipEntry(state: NodeState, key: string, value: string | undefined): NodeState {
  if (state.entries.find((entry) => entry.key === key)?.value === value) return state;
  const version = state.stamp.version + 1;
  return {
    stamp: { ...state.stamp, version },
    entries: replaceGossipEntries(state.entries, [{ key, version, value }]),
  };
}

/** Returns the state without the tombstones up to `floor`. */
export function withCollectedTombstones(state: NodeState, floor: number): NodeState {
  return { stamp: { ...state.stamp, floor }, entries: withoutTombstones(state.entries, floor) };
}

/** Returns the live entries as a new incarnation of the node, with versions renumbered from 1. */
export function withNewIncarnation({ stamp, entries }: NodeState, incarnation: number): NodeState {
  const live = entries.filter(({ value }) => value !== undefined);
  return {
    stamp: { node: stamp.node, incarnation, version: live.length, floor: 0, goneAt: 0 },
    entries: live.map((entry, index) => ({ ...entry, version: index + 1 })),
  };
}

/** Returns the state of an incarnation that has left, which has no entries. */
export function departedState({ stamp: { node, incarnation } }: NodeState, goneAt: number): NodeState {
  return { stamp: { node, incarnation, version: 0, floor: 0, goneAt }, entries: [] };
}

/** Adds or replaces entries. Every version in `later` must be above those in `entries`. */
export function replaceGossipEntries(
  entries: readonly GossipEntry[],
  later: readonly GossipEntry[],
): readonly GossipEntry[] {
  if (entries.length === 0) return later;
  const keys = new Set(later.map(({ key }) => key));
  return [...entries.filter(({ key }) => !keys.has(key)), ...later];
}

export function withoutTombstones(entries: readonly GossipEntry[], floor: number): readonly GossipEntry[] {
  const stays = ({ version, value }: GossipEntry) => value !== undefined || version > floor;
  return entries.every(stays) ? entries : entries.filter(stays);
}

/** Describes how much of a node's state a copy has. A digest is a list of stamps. */
export interface GossipStamp {
  readonly node: string;
  /** The run of the node: its start time in unix ms, or higher. 0 if the node is unknown. */
  readonly incarnation: number;
  /** The copy has all entries up to this version, except those that a later entry replaced. */
  readonly version: number;
  /** Tombstones up to this version are collected. The copy has neither them nor their keys. */
  readonly floor: number;
  /** When this incarnation left permanently, in unix ms. 0 if it has not left. */
  readonly goneAt: number;
}

export function emptyStamp(node: string): GossipStamp {
  return { node, incarnation: 0, version: 0, floor: 0, goneAt: 0 };
}

/**
 * Returns the version up to which the copy reflects all deletions. It is above `version` while a
 * complete state arrives in chunks, because the chunks come from a state with those deletions
 * applied.
 */
export function deletionHorizon({ version, floor }: GossipStamp): number {
  return Math.max(version, floor);
}

/**
 * Compares two stamps of one node. The result is positive if `a` is ahead. The order is total, so
 * all copies converge. A departure is ahead of everything else in its incarnation, and behind the
 * next incarnation.
 */
export function compareStamps(a: GossipStamp, b: GossipStamp): number {
  return (
    a.incarnation - b.incarnation ||
    a.goneAt - b.goneAt ||
    deletionHorizon(a) - deletionHorizon(b) ||
    a.version - b.version ||
    a.floor - b.floor
  );
}

/** Returns the size of an integer in a protobuf message, including its tag. */
function numberBytes(value: number): number {
  let bytes = 2;
  for (let rest = value; rest >= 128; rest /= 128) bytes += 1;
  return bytes;
}

const lengthBytes = (length: number) => numberBytes(length) + length;

const textBytes = (text: string) => lengthBytes(Buffer.byteLength(text));

/** Returns the size of a stamp in a message (proto/covey/v1/peer.proto). */
export function stampBytes({ node, incarnation, version, floor, goneAt }: GossipStamp): number {
  return lengthBytes(
    textBytes(node) +
      numberBytes(incarnation) +
      numberBytes(version) +
      numberBytes(floor) +
      numberBytes(goneAt),
  );
}

export function entryBytes({ key, version, value }: GossipEntry): number {
  return lengthBytes(textBytes(key) + numberBytes(version) + (value === undefined ? 0 : textBytes(value)));
}

/** Returns the maximum size of a delta without its entries, assuming that it is under 2 MiB. */
export function deltaBytes(stamp: GossipStamp): number {
  return 4 + stampBytes(stamp) + 2 * numberBytes(stamp.version);
}
