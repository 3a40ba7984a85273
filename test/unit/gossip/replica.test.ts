import { describe, expect, it } from 'vitest';
import { emptyStamp } from '../../../src/gossip/node-state.ts';
import { MAX_GOSSIP_ENTRY_BYTES } from '../../../src/gossip/replica.ts';
import { deltaOf, entriesOf, makeReplica, sendState, stampOf } from './replicas.ts';

describe('a write', () => {
  it('increases the version only if the value changes', () => {
    const { replica } = makeReplica('a');
    replica.write('k', '1');
    replica.write('l', '1');
    replica.write('k', '2');
    replica.write('k', '2');
    replica.write('never', undefined);
    expect(stampOf(replica).version).toBe(3);
    expect(entriesOf(replica, 'a')).toEqual({ k: '2', l: '1' });
  });

  it('is rejected if the entry exceeds the size limit', () => {
    const { replica } = makeReplica('a');
    expect(() => replica.write('k', 'x'.repeat(MAX_GOSSIP_ENTRY_BYTES))).toThrow(
      `k has ${MAX_GOSSIP_ENTRY_BYTES + 11} bytes, but the limit is ${MAX_GOSSIP_ENTRY_BYTES}.`,
    );
    expect(stampOf(replica).version).toBe(0);
  });

  it('is reported as news once, with the previous stamp', () => {
    const { replica } = makeReplica('a');
    replica.write('k', '1');
    replica.drainChanges();
    replica.write('k', '2');
    replica.write('k', '3');
    expect([...replica.drainChanges().values()]).toMatchObject([{ node: 'a', version: 1 }]);
    expect(replica.drainChanges().size).toBe(0);
  });

  it('that deletes a key leaves a tombstone until it expires', () => {
    const { replica, clock } = makeReplica('a');
    replica.write('k', '1');
    replica.write('k', undefined);
    clock.now += 50;
    replica.write('l', '1');
    replica.write('l', undefined);
    clock.now += 50;
    replica.collect();
    expect(stampOf(replica)).toMatchObject({ version: 4, floor: 2 });
    expect(replica.states().get('a')?.entries).toEqual([{ key: 'l', version: 4, value: undefined }]);
    clock.now += 50;
    replica.collect();
    expect(stampOf(replica)).toMatchObject({ version: 4, floor: 4 });
    expect(replica.states().get('a')?.entries).toEqual([]);
  });
});

describe('a restart', () => {
  it('replaces the state of the previous incarnation on other nodes', () => {
    const before = makeReplica('a').replica;
    const other = makeReplica('b').replica;
    before.write('old', '1');
    sendState(before, other);
    const after = makeReplica('a', { incarnation: 2_000 }).replica;
    after.write('new', '1');
    sendState(after, other);
    expect(entriesOf(other, 'a')).toEqual({ new: '1' });
    sendState(before, other);
    expect(entriesOf(other, 'a')).toEqual({ new: '1' });
  });

  it('with the clock set back picks a higher incarnation once it learns of the previous one', () => {
    const before = makeReplica('a').replica;
    const other = makeReplica('b').replica;
    before.write('old', '1');
    sendState(before, other);
    const after = makeReplica('a', { incarnation: 10 }).replica;
    after.write('new', '1');
    after.write('gone', '1');
    after.write('gone', undefined);
    after.compare(
      [...other.states().values()].map(({ stamp }) => stamp),
      true,
    );
    expect(stampOf(after)).toMatchObject({ version: 1, floor: 0 });
    expect(stampOf(after).incarnation).toBeGreaterThan(stampOf(before).incarnation);
    sendState(after, other);
    expect(entriesOf(other, 'a')).toEqual({ new: '1' });
  });
});

describe('a node that leaves', () => {
  it('announces its departure, publishes nothing more, and is eventually forgotten', () => {
    const a = makeReplica('a').replica;
    const { replica: b, clock } = makeReplica('b');
    const stale = makeReplica('c').replica;
    a.write('k', '1');
    sendState(a, b);
    sendState(a, stale);
    a.leave();
    a.leave();
    a.write('l', '1');
    sendState(a, b);
    sendState(stale, b, 'a');
    expect(b.states().get('a')).toMatchObject({ stamp: { goneAt: 1_000 }, entries: [] });
    clock.now += 1_000;
    b.collect();
    expect(b.states().has('a')).toBe(false);
  });

  it('is not reintroduced by a node that has not yet collected its expired departure', () => {
    const a = makeReplica('a').replica;
    const b = makeReplica('b');
    const c = makeReplica('c');
    sendState(a, b.replica);
    b.replica.remove('a');
    sendState(b.replica, c.replica, 'a');
    b.clock.now += 1_000;
    b.replica.collect();
    sendState(c.replica, b.replica, 'a');
    const stamps = [...c.replica.states().values()].map(({ stamp }) => stamp);
    expect(b.replica.compare(stamps, true).behind.map(({ node }) => node)).toEqual(['c']);
    expect(b.replica.states().has('a')).toBe(false);
  });

  it('returns as soon as it restarts', () => {
    const a = makeReplica('a').replica;
    const b = makeReplica('b').replica;
    sendState(a, b);
    b.remove('a');
    b.remove('nobody');
    b.remove('b');
    expect([...b.states().keys()]).toEqual(['b', 'a']);
    const again = makeReplica('a', { incarnation: 2_000 }).replica;
    again.write('k', '1');
    sendState(again, b);
    expect(entriesOf(b, 'a')).toEqual({ k: '1' });
  });

  it('refutes its removal if it is still running', () => {
    const a = makeReplica('a').replica;
    const b = makeReplica('b').replica;
    a.write('k', '1');
    sendState(a, b);
    b.remove('a');
    sendState(b, a, 'a');
    sendState(a, b);
    expect(entriesOf(b, 'a')).toEqual({ k: '1' });
  });
});

describe('comparing states', () => {
  it('reports for each node which side is ahead', () => {
    const a = makeReplica('a').replica;
    const b = makeReplica('b').replica;
    const c = makeReplica('c').replica;
    a.write('k', '1');
    sendState(a, b);
    a.write('k', '2');
    sendState(c, b);
    const ofB = [...b.states().values()].map(({ stamp }) => stamp);
    const { ahead, behind } = a.compare(ofB, true);
    expect(ahead).toMatchObject([{ node: 'a', version: 1 }]);
    expect(behind).toEqual([emptyStamp('b'), emptyStamp('c')]);
    expect(b.compare([stampOf(a)], true)).toMatchObject({
      ahead: [emptyStamp('b'), emptyStamp('c')],
      behind: [{ node: 'a', version: 1 }],
    });
    expect(b.compare([stampOf(a)], false).ahead).toEqual([]);
  });

  it('returns the local stamp if a delta would leave a gap', () => {
    const a = makeReplica('a').replica;
    const b = makeReplica('b').replica;
    a.write('k', '1');
    a.write('k', '2');
    const { stamp, entries } = deltaOf(a, 'a');
    expect(b.apply([{ stamp, from: 1, to: 2, entries }], { news: true })).toEqual([emptyStamp('a')]);
    expect(b.drainChanges().size).toBe(0);
  });
});
