// Original file: proto/covey/v1/cluster.proto

import type { PushStart as _covey_v1_PushStart, PushStart__Output as _covey_v1_PushStart__Output } from '../../covey/v1/PushStart.ts';

/**
 * A request message of Cluster.Push. Exactly one field must be set.
 */
export interface PushInput {
  /**
   * The description of the push. It must be set in the first message and in no other.
   */
  'start'?: (_covey_v1_PushStart | null);
  /**
   * The next chunk of a git pack, as created by `git pack-objects --revs --stdout --thin`.
   */
  'pack'?: (Buffer | Uint8Array | string);
  /**
   * The content of this message.
   */
  'input'?: "start"|"pack";
}

/**
 * A request message of Cluster.Push. Exactly one field must be set.
 */
export interface PushInput__Output {
  /**
   * The description of the push. It must be set in the first message and in no other.
   */
  'start'?: (_covey_v1_PushStart__Output | null);
  /**
   * The next chunk of a git pack, as created by `git pack-objects --revs --stdout --thin`.
   */
  'pack'?: (Buffer);
  /**
   * The content of this message.
   */
  'input'?: "start"|"pack";
}
