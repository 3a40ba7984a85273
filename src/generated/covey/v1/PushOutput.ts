// Original file: proto/covey/v1/cluster.proto

import type { PushThere as _covey_v1_PushThere, PushThere__Output as _covey_v1_PushThere__Output } from '../../covey/v1/PushThere.ts';
import type { PushEnd as _covey_v1_PushEnd, PushEnd__Output as _covey_v1_PushEnd__Output } from '../../covey/v1/PushEnd.ts';

/**
 * A response message of Cluster.Push. Exactly one field is set.
 */
export interface PushOutput {
  /**
   * The state of the branch before the push. This is the first response.
   */
  'there'?: (_covey_v1_PushThere | null);
  /**
   * The result of the push. This is the last response.
   */
  'end'?: (_covey_v1_PushEnd | null);
  /**
   * The content of this message.
   */
  'output'?: "there"|"end";
}

/**
 * A response message of Cluster.Push. Exactly one field is set.
 */
export interface PushOutput__Output {
  /**
   * The state of the branch before the push. This is the first response.
   */
  'there'?: (_covey_v1_PushThere__Output | null);
  /**
   * The result of the push. This is the last response.
   */
  'end'?: (_covey_v1_PushEnd__Output | null);
  /**
   * The content of this message.
   */
  'output'?: "there"|"end";
}
