// Original file: proto/covey/v1/peer.proto

import type { GossipDelta as _covey_v1_GossipDelta, GossipDelta__Output as _covey_v1_GossipDelta__Output } from '../../covey/v1/GossipDelta.ts';

export interface GossipDeltas {
  /**
   * At most one delta for each node.
   */
  'deltas'?: (_covey_v1_GossipDelta)[];
}

export interface GossipDeltas__Output {
  /**
   * At most one delta for each node.
   */
  'deltas': (_covey_v1_GossipDelta__Output)[];
}
