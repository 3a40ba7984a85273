import { describe, expect, it } from 'vitest';
import type { GossipReplyMessage, GossipRequestMessage } from '../../../src/gossip/gossip.ts';
import {
  encodeGossipReply,
  encodeGossipRequest,
  parseGossipReply,
  parseGossipRequest,
} from '../../../src/gossip/wire.ts';
import { peerMethods } from '../../../src/rpc/proto.ts';
import { replyBytes, requestBytes } from '../../support/gossip-bytes.ts';

const stamp = { node: 'node1', incarnation: 1_790_000_000_000, version: 300, floor: 3, goneAt: 0 };
const delta = {
  stamp,
  from: 4,
  to: 300,
  entries: [
    { key: 'container/shop_master.ddb14/web', version: 9, value: '{"health":"gesund ✓"}' },
    { key: 'volume/x', version: 300, value: undefined },
  ],
};
const gone = { stamp: { ...stamp, goneAt: 1_790_000_000_001 }, from: 0, to: 0, entries: [] };

const requests: GossipRequestMessage[] = [
  { kind: 'syn', digest: { stamps: [stamp, gone.stamp], whole: true } },
  { kind: 'syn', digest: { stamps: [], whole: false } },
  { kind: 'deltas', deltas: [delta, gone] },
  { kind: 'news', deltas: [delta] },
];
const replies: GossipReplyMessage[] = [
  { want: [stamp], deltas: [delta] },
  { want: [], deltas: [] },
];

/** The tag and length of the enclosing message. */
const FRAME_BYTES = 5;

describe('a gossip message', () => {
  it.each(requests)(
    'survives gRPC serialization as a $kind request, and has about the estimated size',
    (request) => {
      const bytes = peerMethods.Gossip.requestSerialize(encodeGossipRequest(request));
      expect(parseGossipRequest(peerMethods.Gossip.requestDeserialize(bytes))).toEqual(request);
      expect(bytes.length).toBeLessThanOrEqual(requestBytes(request) + FRAME_BYTES);
      expect(requestBytes(request)).toBeLessThanOrEqual(bytes.length + 12);
    },
  );

  it.each(replies)('survives gRPC serialization as a reply, and has about the estimated size', (reply) => {
    const bytes = peerMethods.Gossip.responseSerialize(encodeGossipReply(reply));
    expect(parseGossipReply(peerMethods.Gossip.responseDeserialize(bytes))).toEqual(reply);
    expect(bytes.length).toBeLessThanOrEqual(replyBytes(reply));
    expect(replyBytes(reply)).toBeLessThanOrEqual(bytes.length + 12);
  });

  const [entry] = delta.entries;
  it.each<[string, object]>([
    ['incarnation 0', { ...delta, stamp: { ...stamp, incarnation: 0 } }],
    ["a range that ends above the sender's version", { ...delta, to: 301 }],
    ['a range that ends before it starts', { ...delta, from: 5, to: 4, entries: [] }],
    ['an entry below its range', { ...delta, from: 9 }],
    ['an entry above its range', { ...delta, to: 299 }],
    ['entries out of order', { ...delta, entries: delta.entries.toReversed() }],
    ['a duplicate key', { ...delta, entries: [entry, { ...entry, version: 10 }] }],
    ['entries of a node that has left', { ...delta, stamp: { ...stamp, goneAt: 1 } }],
    ['a version that is not an integer', { ...delta, stamp: { ...stamp, version: 300.5 } }],
    ['a node without a name', { ...delta, stamp: { ...stamp, node: '' } }],
    ['no stamp', { ...delta, stamp: null }],
  ])('is rejected with %s', (_, bad) => {
    expect(() => parseGossipRequest({ kind: 'news', news: { deltas: [bad] } })).toThrow(
      'Received a malformed gossip message: ',
    );
    expect(() => parseGossipReply({ want: [], deltas: [bad] })).toThrow(
      'Received a malformed gossip message: ',
    );
  });

  it('is rejected if it is empty', () => {
    expect(() => parseGossipRequest({})).toThrow('Received a malformed gossip message: ');
  });
});
