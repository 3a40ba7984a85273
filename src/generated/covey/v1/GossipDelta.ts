// Original file: proto/covey/v1/peer.proto

import type { GossipStamp as _covey_v1_GossipStamp, GossipStamp__Output as _covey_v1_GossipStamp__Output } from '../../covey/v1/GossipStamp.ts';
import type { GossipEntry as _covey_v1_GossipEntry, GossipEntry__Output as _covey_v1_GossipEntry__Output } from '../../covey/v1/GossipEntry.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The entries of one node whose versions are greater than `from` and at most `to`.
 */
export interface GossipDelta {
  /**
   * The sender's stamp for the node.
   */
  'stamp'?: (_covey_v1_GossipStamp | null);
  /**
   * The receiver must already have all entries up to this version. If 0, the entries replace the
   * receiver's state of the node.
   */
  'from'?: (number | string | Long);
  /**
   * After applying the delta, the receiver has all entries up to this version. It is lower than the
   * stamp's version if the delta was truncated.
   */
  'to'?: (number | string | Long);
  /**
   * The entries, sorted by version.
   */
  'entries'?: (_covey_v1_GossipEntry)[];
}

/**
 * The entries of one node whose versions are greater than `from` and at most `to`.
 */
export interface GossipDelta__Output {
  /**
   * The sender's stamp for the node.
   */
  'stamp': (_covey_v1_GossipStamp__Output | null);
  /**
   * The receiver must already have all entries up to this version. If 0, the entries replace the
   * receiver's state of the node.
   */
  'from': (number);
  /**
   * After applying the delta, the receiver has all entries up to this version. It is lower than the
   * stamp's version if the delta was truncated.
   */
  'to': (number);
  /**
   * The entries, sorted by version.
   */
  'entries': (_covey_v1_GossipEntry__Output)[];
}
