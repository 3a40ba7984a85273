// Original file: proto/covey/v1/cluster.proto

import type { User as _covey_v1_User, User__Output as _covey_v1_User__Output } from '../../covey/v1/User.ts';

export interface UsersReply {
  /**
   * The users, sorted by name.
   */
  'users'?: (_covey_v1_User)[];
}

export interface UsersReply__Output {
  /**
   * The users, sorted by name.
   */
  'users': (_covey_v1_User__Output)[];
}
