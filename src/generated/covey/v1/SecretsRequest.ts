// Original file: proto/covey/v1/cluster.proto


export interface SecretsRequest {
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
}

export interface SecretsRequest__Output {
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
}
