import { describe, expect, it } from 'vitest';
import { deltaFor, mergeDelta, type NodeDelta } from '../../../src/gossip/delta.ts';
import {
  compareStamps,
  emptyStamp,
  entryBytes,
  type GossipEntry,
  type GossipStamp,
  type NodeState,
  stampBytes,
} from '../../../src/gossip/node-state.ts';

const stamp = (version: number, floor = 0, more: Partial<GossipStamp> = {}): GossipStamp => ({
  node: 'n',
  incarnation: 7,
  version,
  floor,
  goneAt: 0,
  ...more,
});
const live = (key: string, version: number): GossipEntry => ({ key, version, value: `"${key}${version}"` });
const tombstone = (key: string, version: number): GossipEntry => ({ key, version, value: undefined });
const state = (of: GossipStamp, ...entries: GossipEntry[]): NodeState => ({ stamp: of, entries });
const LARGE_BUDGET_BYTES = 100_000;

/** Returns a byte budget that fits exactly these entries in a delta. */
const budgetFor = (...entries: GossipEntry[]) =>
  stampBytes(stamp(9)) + 8 + entries.reduce((sum, entry) => sum + entryBytes(entry), 0);

describe('the order of stamps', () => {
  const inOrder: [string, GossipStamp][] = [
    ['an unknown node', emptyStamp('n')],
    ['an incarnation without entries', stamp(0)],
    ['a low version', stamp(3)],
    ['a higher version', stamp(8)],
    ['a lower version from a state with a higher floor', stamp(3, 10)],
    ['more of the same state', stamp(6, 10)],
    ['a version above that floor', stamp(11)],
    ['the same version with tombstones collected', stamp(11, 10)],
    ['a departure', stamp(0, 0, { goneAt: 1 })],
    ['a later departure', stamp(0, 0, { goneAt: 2 })],
    ['the next incarnation', stamp(0, 0, { incarnation: 8 })],
  ];

  it('ranges from an unknown node to the next incarnation', () => {
    const shuffled = inOrder.toReversed();
    expect(shuffled.toSorted(([, a], [, b]) => compareStamps(a, b)).map(([name]) => name)).toEqual(
      inOrder.map(([name]) => name),
    );
  });
});

describe('a delta', () => {
  const complete = state(stamp(9), live('a', 2), live('b', 5), tombstone('c', 6), live('d', 9));

  it.each<[string, GossipStamp, Partial<NodeDelta>]>([
    [
      'all entries for a receiver that has none',
      emptyStamp('n'),
      { from: 0, to: 9, entries: complete.entries },
    ],
    [
      "the entries above the receiver's version",
      stamp(5),
      { from: 5, to: 9, entries: [tombstone('c', 6), live('d', 9)] },
    ],
    [
      'all entries for a receiver that has an earlier incarnation',
      stamp(30, 0, { incarnation: 6 }),
      { from: 0, entries: complete.entries },
    ],
    [
      'all entries for a receiver that has a departed incarnation',
      stamp(0, 0, { incarnation: 6, goneAt: 5 }),
      { from: 0 },
    ],
  ])('contains %s', (_, theirs, expected) => {
    expect(deltaFor(complete, theirs, LARGE_BUDGET_BYTES)).toMatchObject({
      stamp: complete.stamp,
      ...expected,
    });
  });

  it('is truncated after a complete entry, and states the last version that it covers', () => {
    const [a, b] = complete.entries as [GossipEntry, GossipEntry];
    expect(deltaFor(complete, emptyStamp('n'), budgetFor(a, b))).toMatchObject({ to: 5, entries: [a, b] });
    expect(deltaFor(complete, emptyStamp('n'), budgetFor(a, b) - 1)).toMatchObject({ to: 2, entries: [a] });
    expect(deltaFor(complete, emptyStamp('n'), budgetFor(a) - 1)).toBeUndefined();
    expect(deltaFor(complete, emptyStamp('n'), 5)).toBeUndefined();
  });

  it('contains the complete state if the receiver may have missed a collected deletion', () => {
    const collected = state(stamp(9, 6), live('a', 2), live('b', 5), live('d', 9));
    expect(deltaFor(collected, stamp(5), LARGE_BUDGET_BYTES)).toMatchObject({
      from: 0,
      entries: collected.entries,
    });
    expect(deltaFor(collected, stamp(6), LARGE_BUDGET_BYTES)).toMatchObject({
      from: 6,
      entries: [live('d', 9)],
    });
    // The receiver has a first chunk from a state with the same floor, so the transfer resumes.
    expect(deltaFor(collected, stamp(2, 6), LARGE_BUDGET_BYTES)).toMatchObject({ from: 2 });
  });

  it('has no entries if only the floor has changed', () => {
    expect(deltaFor(state(stamp(9, 6), live('d', 9)), stamp(9), LARGE_BUDGET_BYTES)).toMatchObject({
      from: 9,
      entries: [],
    });
  });

  it('has only the stamp if the node has left', () => {
    const gone = state(stamp(0, 0, { goneAt: 1 }));
    expect(deltaFor(gone, stamp(9), LARGE_BUDGET_BYTES)).toEqual({
      stamp: gone.stamp,
      from: 0,
      to: 0,
      entries: [],
    });
  });
});

describe('mergeDelta', () => {
  const delta = (of: GossipStamp, from: number, to: number, ...entries: GossipEntry[]): NodeDelta => ({
    stamp: of,
    from,
    to,
    entries,
  });

  it('replaces entries by their later versions', () => {
    const merged = mergeDelta(
      state(stamp(2), live('a', 1), live('b', 2)),
      delta(stamp(4), 2, 4, live('a', 4)),
    );
    expect(merged).toEqual(state(stamp(4), live('b', 2), live('a', 4)));
  });

  it('applies only the new entries of a delta', () => {
    const merged = mergeDelta(
      state(stamp(2), live('b', 2)),
      delta(stamp(4), 0, 4, live('b', 2), live('a', 4)),
    );
    expect(merged).toEqual(state(stamp(4), live('b', 2), live('a', 4)));
  });

  it('applies nothing after a gap', () => {
    expect(mergeDelta(state(stamp(2), live('b', 2)), delta(stamp(9), 3, 9, live('a', 9)))).toBe('gap');
    expect(mergeDelta(undefined, delta(stamp(9), 3, 9, live('a', 9)))).toBe('gap');
  });

  it.each<[string, NodeState, NodeDelta]>([
    ['entries that it already has', state(stamp(9), live('a', 9)), delta(stamp(9), 8, 9, live('a', 9))],
    ['an earlier incarnation', state(stamp(0, 0, { incarnation: 8 })), delta(stamp(9), 0, 9, live('a', 9))],
    ['an incarnation that has left', state(stamp(0, 0, { goneAt: 1 })), delta(stamp(9), 0, 9, live('a', 9))],
    ['a first chunk that it already has', state(stamp(5), live('a', 5)), delta(stamp(9), 0, 3, live('b', 3))],
  ])('ignores %s', (_, local, old) => {
    expect(mergeDelta(local, old)).toBe('old');
  });

  it('drops a deleted key whose tombstone the sender has already collected', () => {
    const local = state(stamp(5), live('a', 1), live('k', 5));
    // The sender deleted k in version 9, and has collected that tombstone since.
    const merged = mergeDelta(local, delta(stamp(12, 10), 0, 12, live('a', 1), live('d', 12)));
    expect(merged).toEqual(state(stamp(12, 10), live('a', 1), live('d', 12)));
  });

  it('ignores a sender that is behind the local floor, even if its version is higher', () => {
    const partial = state(stamp(3, 10), live('a', 3));
    expect(mergeDelta(partial, delta(stamp(8), 3, 8, live('k', 5), live('b', 8)))).toBe('old');
  });

  it('resumes a chunked transfer from a sender that has all tombstones, and retains the local floor', () => {
    const partial = state(stamp(3, 10), live('a', 3));
    const rest = delta(stamp(11), 3, 11, tombstone('k', 9), live('b', 11));
    expect(mergeDelta(partial, rest)).toEqual(state(stamp(11, 10), live('a', 3), live('b', 11)));
  });

  it('drops tombstones that their node has collected', () => {
    const local = state(stamp(9), live('a', 2), tombstone('c', 6), tombstone('d', 9));
    expect(mergeDelta(local, delta(stamp(9, 6), 9, 9))).toEqual(
      state(stamp(9, 6), live('a', 2), tombstone('d', 9)),
    );
  });

  it('drops all entries of a node that has left', () => {
    const gone = stamp(0, 0, { goneAt: 1 });
    expect(mergeDelta(state(stamp(9), live('a', 9)), delta(gone, 0, 0))).toEqual(state(gone));
  });
});
