// Original file: proto/covey/v1/cluster.proto

import type { User as _covey_v1_User, User__Output as _covey_v1_User__Output } from '../../covey/v1/User.ts';

export interface SetUserReply {
  /**
   * The user after the change.
   */
  'user'?: (_covey_v1_User | null);
}

export interface SetUserReply__Output {
  /**
   * The user after the change.
   */
  'user': (_covey_v1_User__Output | null);
}
