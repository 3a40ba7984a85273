// Original file: proto/covey/v1/peer.proto

import type { GossipStamp as _covey_v1_GossipStamp, GossipStamp__Output as _covey_v1_GossipStamp__Output } from '../../covey/v1/GossipStamp.ts';

/**
 * A summary of the gossip state that a node has.
 */
export interface GossipDigest {
  /**
   * One stamp for each known node, as many as fit into the message.
   */
  'stamps'?: (_covey_v1_GossipStamp)[];
  /**
   * True if `stamps` covers all nodes that the sender knows.
   */
  'whole'?: (boolean);
}

/**
 * A summary of the gossip state that a node has.
 */
export interface GossipDigest__Output {
  /**
   * One stamp for each known node, as many as fit into the message.
   */
  'stamps': (_covey_v1_GossipStamp__Output)[];
  /**
   * True if `stamps` covers all nodes that the sender knows.
   */
  'whole': (boolean);
}
