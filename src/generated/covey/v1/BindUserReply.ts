// Original file: proto/covey/v1/cluster.proto

import type { LoginBinding as _covey_v1_LoginBinding, LoginBinding__Output as _covey_v1_LoginBinding__Output } from '../../covey/v1/LoginBinding.ts';

export interface BindUserReply {
  /**
   * The name, spelled as it is stored in the cluster.
   */
  'name'?: (string);
  /**
   * The new binding. Not set if the request set `next`.
   */
  'login'?: (_covey_v1_LoginBinding | null);
  /**
   * IDs of the session tokens that were revoked.
   */
  'sessions'?: (string)[];
}

export interface BindUserReply__Output {
  /**
   * The name, spelled as it is stored in the cluster.
   */
  'name': (string);
  /**
   * The new binding. Not set if the request set `next`.
   */
  'login': (_covey_v1_LoginBinding__Output | null);
  /**
   * IDs of the session tokens that were revoked.
   */
  'sessions': (string)[];
}
