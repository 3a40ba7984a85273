// Original file: proto/covey/v1/cluster.proto


export interface RemoveSecretRequest {
  /**
   * Name of the app. If empty, `repo` and `branch` identify the app.
   */
  'app'?: (string);
  /**
   * URL of the app's git repository, as in DeployRequest.
   */
  'repo'?: (string);
  /**
   * Branch or tag of the app.
   */
  'branch'?: (string);
  /**
   * Name of the secret in the compose file.
   */
  'name'?: (string);
  /**
   * If true, the secret is removed even if the running release uses it. The services that use it
   * can then no longer start.
   */
  'force'?: (boolean);
}

export interface RemoveSecretRequest__Output {
  /**
   * Name of the app. If empty, `repo` and `branch` identify the app.
   */
  'app': (string);
  /**
   * URL of the app's git repository, as in DeployRequest.
   */
  'repo': (string);
  /**
   * Branch or tag of the app.
   */
  'branch': (string);
  /**
   * Name of the secret in the compose file.
   */
  'name': (string);
  /**
   * If true, the secret is removed even if the running release uses it. The services that use it
   * can then no longer start.
   */
  'force': (boolean);
}
