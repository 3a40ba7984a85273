// Original file: proto/covey/v1/peer.proto

import type { GossipStamp as _covey_v1_GossipStamp, GossipStamp__Output as _covey_v1_GossipStamp__Output } from '../../covey/v1/GossipStamp.ts';
import type { GossipDelta as _covey_v1_GossipDelta, GossipDelta__Output as _covey_v1_GossipDelta__Output } from '../../covey/v1/GossipDelta.ts';
import type { Long } from '@grpc/proto-loader';

export interface GossipReply {
  /**
   * The responder's stamps for the nodes about which the caller has newer data.
   */
  'want'?: (_covey_v1_GossipStamp)[];
  /**
   * The entries that the caller is missing.
   */
  'deltas'?: (_covey_v1_GossipDelta)[];
  /**
   * Current time according to the responder's clock, in Unix milliseconds. 0 if it is not reported.
   */
  'timeMs'?: (number | string | Long);
}

export interface GossipReply__Output {
  /**
   * The responder's stamps for the nodes about which the caller has newer data.
   */
  'want': (_covey_v1_GossipStamp__Output)[];
  /**
   * The entries that the caller is missing.
   */
  'deltas': (_covey_v1_GossipDelta__Output)[];
  /**
   * Current time according to the responder's clock, in Unix milliseconds. 0 if it is not reported.
   */
  'timeMs': (number);
}
