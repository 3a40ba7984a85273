// Original file: proto/covey/v1/peer.proto

import type { GossipDigest as _covey_v1_GossipDigest, GossipDigest__Output as _covey_v1_GossipDigest__Output } from '../../covey/v1/GossipDigest.ts';
import type { GossipDeltas as _covey_v1_GossipDeltas, GossipDeltas__Output as _covey_v1_GossipDeltas__Output } from '../../covey/v1/GossipDeltas.ts';

/**
 * A gossip message. Exactly one field is set.
 */
export interface GossipRequest {
  /**
   * Starts an exchange with a digest of the sender's state.
   */
  'syn'?: (_covey_v1_GossipDigest | null);
  /**
   * Finishes an exchange with the entries that the reply requested.
   */
  'deltas'?: (_covey_v1_GossipDeltas | null);
  /**
   * Recent changes, which the receiver forwards to other nodes.
   */
  'news'?: (_covey_v1_GossipDeltas | null);
  'kind'?: "syn"|"deltas"|"news";
}

/**
 * A gossip message. Exactly one field is set.
 */
export interface GossipRequest__Output {
  /**
   * Starts an exchange with a digest of the sender's state.
   */
  'syn'?: (_covey_v1_GossipDigest__Output | null);
  /**
   * Finishes an exchange with the entries that the reply requested.
   */
  'deltas'?: (_covey_v1_GossipDeltas__Output | null);
  /**
   * Recent changes, which the receiver forwards to other nodes.
   */
  'news'?: (_covey_v1_GossipDeltas__Output | null);
  'kind'?: "syn"|"deltas"|"news";
}
