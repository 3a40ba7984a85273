// Original file: proto/covey/v1/cluster.proto


/**
 * Exactly one of `subject`, `next` and `disable` must be set.
 */
export interface BindUserRequest {
  /**
   * Name of a user, or of a person who has signed in with the role of their groups. Required.
   */
  'name'?: (string);
  /**
   * Binds the account whose `sub` claim has this value.
   */
  'subject'?: (string);
  /**
   * If true, the next account that signs in under the name is bound to it.
   */
  'next'?: (boolean);
  /**
   * If true, no account may sign in under the name. Tokens and certificates stay valid.
   */
  'disable'?: (boolean);
}

/**
 * Exactly one of `subject`, `next` and `disable` must be set.
 */
export interface BindUserRequest__Output {
  /**
   * Name of a user, or of a person who has signed in with the role of their groups. Required.
   */
  'name': (string);
  /**
   * Binds the account whose `sub` claim has this value.
   */
  'subject': (string);
  /**
   * If true, the next account that signs in under the name is bound to it.
   */
  'next': (boolean);
  /**
   * If true, no account may sign in under the name. Tokens and certificates stay valid.
   */
  'disable': (boolean);
}
