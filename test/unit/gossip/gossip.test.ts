import { describe, expect, it } from 'vitest';
import {
  createGossip,
  exchangeRound,
  type GossipRequestMessage,
  newsFanout,
  newsRound,
  randomSample,
} from '../../../src/gossip/gossip.ts';
import { replyBytes, requestBytes } from '../../support/gossip-bytes.ts';
import { seededRandom } from '../../support/gossip-simulation.ts';
import { entriesOf, makeReplica, sendState } from './replicas.ts';

function makeNode(name: string, limit?: number) {
  const { replica } = makeReplica(name);
  const gossip = createGossip({ replica, random: seededRandom(1), ...(limit !== undefined && { limit }) });
  return { replica, gossip };
}

describe('an exchange', () => {
  it('synchronizes both nodes in three messages', () => {
    const a = makeNode('a');
    const b = makeNode('b');
    a.replica.write('k', '1');
    b.replica.write('l', '2');
    const reply = b.gossip.receive(a.gossip.syn());
    expect(reply.want).toMatchObject([{ node: 'a', incarnation: 0 }]);
    const followUp = a.gossip.handleReply(reply);
    expect(entriesOf(a.replica, 'b')).toEqual({ l: '2' });
    expect(followUp?.kind).toBe('deltas');
    expect(b.gossip.receive(followUp as GossipRequestMessage)).toEqual({ want: [], deltas: [] });
    expect(entriesOf(b.replica, 'a')).toEqual({ k: '1' });
  });

  it('finishes after the reply if both nodes have the same state', () => {
    const a = makeNode('a');
    const b = makeNode('b');
    sendState(a.replica, b.replica);
    sendState(b.replica, a.replica);
    const reply = b.gossip.receive(a.gossip.syn());
    expect(reply).toEqual({ want: [], deltas: [] });
    expect(a.gossip.handleReply(reply)).toBeUndefined();
  });

  it('keeps each message within the limit, and converges over several rounds', () => {
    const limit = 400;
    const [a, b] = [makeNode('a', limit), makeNode('b', limit)];
    for (let index = 0; index < 40; index++) {
      const { replica } = makeReplica(`other${index}`);
      for (const key of ['k', 'l', 'm']) replica.write(key, `"${'x'.repeat(index)}"`);
      sendState(replica, index % 2 === 0 ? a.replica : b.replica);
    }
    let rounds = 0;
    for (; a.replica.states().size < 42 || b.replica.states().size < 42; rounds++) {
      expect(rounds).toBeLessThan(100);
      const [from, to] = rounds % 2 === 0 ? [a, b] : [b, a];
      const syn = from.gossip.syn();
      expect(requestBytes(syn)).toBeLessThanOrEqual(limit + 2);
      const reply = to.gossip.receive(syn);
      expect(replyBytes(reply)).toBeLessThanOrEqual(2 * limit);
      const followUp = from.gossip.handleReply(reply);
      if (!followUp) continue;
      expect(requestBytes(followUp)).toBeLessThanOrEqual(limit);
      to.gossip.receive(followUp);
    }
    expect(rounds).toBeGreaterThan(5);
  });
});

describe('news', () => {
  it('is forwarded only by a node for which it is new', () => {
    const [a, b] = [makeNode('a'), makeNode('b')];
    expect(a.gossip.news()).toBeUndefined();
    a.replica.write('k', '1');
    const news = a.gossip.news() as GossipRequestMessage;
    expect(news.kind).toBe('news');
    b.gossip.receive(news);
    expect(b.gossip.news()).toEqual(news);
    b.gossip.receive(news);
    expect(b.gossip.news()).toBeUndefined();
  });

  it('does not include state that was received in an exchange', () => {
    const [a, b] = [makeNode('a'), makeNode('b')];
    a.replica.write('k', '1');
    b.gossip.handleReply(a.gossip.receive(b.gossip.syn()));
    expect(entriesOf(b.replica, 'a')).toEqual({ k: '1' });
    expect(b.gossip.news()).toBeUndefined();
  });

  it('with a gap makes the sender deliver the missing entries', () => {
    const [a, b] = [makeNode('a'), makeNode('b')];
    a.replica.write('k', '1');
    a.gossip.news();
    a.replica.write('l', '2');
    const reply = b.gossip.receive(a.gossip.news() as GossipRequestMessage);
    expect(entriesOf(b.replica, 'a')).toEqual({});
    b.gossip.receive(a.gossip.handleReply(reply) as GossipRequestMessage);
    expect(entriesOf(b.replica, 'a')).toEqual({ k: '1', l: '2' });
  });
});

describe('a round', () => {
  const { signal } = new AbortController();

  it('contacts random nodes, and reports those that did not respond', async () => {
    const { gossip, replica } = makeNode('a');
    const sent: string[] = [];
    const transport = {
      send: async (node: string, { kind }: GossipRequestMessage) => {
        sent.push(`${kind} to ${node}`);
        if (node === 'c') throw new Error('refused');
        return { want: [], deltas: [] };
      },
    };
    const deps = { gossip, transport, random: seededRandom(2) };
    expect(await newsRound(deps, ['b', 'c'], signal)).toEqual([]);
    replica.write('k', '1');
    const contacts = await newsRound(deps, ['b', 'c'], signal);
    expect(contacts.toSorted((x, y) => (x.node < y.node ? -1 : 1))).toEqual([
      { node: 'b' },
      { node: 'c', error: new Error('refused') },
    ]);
    expect(await exchangeRound(deps, ['b'], signal)).toEqual([{ node: 'b' }]);
    expect(await exchangeRound(deps, [], signal)).toEqual([]);
    expect(sent.toSorted()).toEqual(['news to b', 'news to c', 'syn to b']);
  });

  it.each([
    [1, 2],
    [3, 4],
    [50, 6],
    [1000, 9],
  ])('in a cluster of %i nodes sends news to %i nodes', (nodes, others) => {
    expect(newsFanout(nodes)).toBe(others);
  });

  it('samples all nodes with equal probability', () => {
    const random = seededRandom(3);
    const counts = new Map<string, number>();
    for (let draw = 0; draw < 3_000; draw++)
      for (const item of randomSample(['a', 'b', 'c'], 2, random))
        counts.set(item, (counts.get(item) ?? 0) + 1);
    for (const count of counts.values()) expect(Math.abs(count - 2_000)).toBeLessThan(120);
    expect(randomSample(['a'], 5, random)).toEqual(['a']);
  });
});
