// Original file: proto/covey/v1/cluster.proto


/**
 * The account of the OpenID Connect provider that a name is bound to.
 */
export interface LoginBinding {
  /**
   * The account's `iss` claim. Empty if the account has not signed in since an admin bound it.
   */
  'issuer'?: (string);
  /**
   * The account's `sub` claim.
   */
  'subject'?: (string);
  /**
   * True if no account may sign in under the name.
   */
  'disabled'?: (boolean);
}

/**
 * The account of the OpenID Connect provider that a name is bound to.
 */
export interface LoginBinding__Output {
  /**
   * The account's `iss` claim. Empty if the account has not signed in since an admin bound it.
   */
  'issuer': (string);
  /**
   * The account's `sub` claim.
   */
  'subject': (string);
  /**
   * True if no account may sign in under the name.
   */
  'disabled': (boolean);
}
