// Original file: proto/covey/v1/cluster.proto


export interface SetSecretReply {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Services of the running release that use the secret. They receive the new value the next time
   * that covey starts them.
   */
  'services'?: (string)[];
  /**
   * Repository URL of the running release. Empty if the app has never been deployed.
   */
  'repo'?: (string);
  /**
   * Branch or tag of the running release.
   */
  'branch'?: (string);
}

export interface SetSecretReply__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Services of the running release that use the secret. They receive the new value the next time
   * that covey starts them.
   */
  'services': (string)[];
  /**
   * Repository URL of the running release. Empty if the app has never been deployed.
   */
  'repo': (string);
  /**
   * Branch or tag of the running release.
   */
  'branch': (string);
}
