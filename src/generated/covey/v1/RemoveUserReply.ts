// Original file: proto/covey/v1/cluster.proto


export interface RemoveUserReply {
  /**
   * Name of the user who was removed.
   */
  'name'?: (string);
  /**
   * Names of the user's apps. They keep running, and the operators are now responsible for them.
   */
  'apps'?: (string)[];
  /**
   * IDs of the tokens that were revoked.
   */
  'tokens'?: (string)[];
}

export interface RemoveUserReply__Output {
  /**
   * Name of the user who was removed.
   */
  'name': (string);
  /**
   * Names of the user's apps. They keep running, and the operators are now responsible for them.
   */
  'apps': (string)[];
  /**
   * IDs of the tokens that were revoked.
   */
  'tokens': (string)[];
}
