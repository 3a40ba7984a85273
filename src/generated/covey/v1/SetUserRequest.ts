// Original file: proto/covey/v1/cluster.proto

import type { User as _covey_v1_User, User__Output as _covey_v1_User__Output } from '../../covey/v1/User.ts';

export interface SetUserRequest {
  /**
   * The complete user. `by`, `since`, `apps`, `tokens`, `error`, `use` and `login` are ignored.
   * `generation` must be the user's current generation, or 0 to create a new user.
   */
  'user'?: (_covey_v1_User | null);
}

export interface SetUserRequest__Output {
  /**
   * The complete user. `by`, `since`, `apps`, `tokens`, `error`, `use` and `login` are ignored.
   * `generation` must be the user's current generation, or 0 to create a new user.
   */
  'user': (_covey_v1_User__Output | null);
}
