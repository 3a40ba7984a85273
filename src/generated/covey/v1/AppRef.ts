// Original file: proto/covey/v1/cluster.proto


/**
 * Identifies an app by its name, or by its repository and branch.
 */
export interface AppRef {
  /**
   * Name of the app, for example "foobar_master.ddb14". If empty, `repo` and `branch` identify the
   * app.
   */
  'name'?: (string);
  /**
   * URL of the app's git repository, as in DeployRequest.
   */
  'repo'?: (string);
  /**
   * Branch or tag of the app.
   */
  'branch'?: (string);
}

/**
 * Identifies an app by its name, or by its repository and branch.
 */
export interface AppRef__Output {
  /**
   * Name of the app, for example "foobar_master.ddb14". If empty, `repo` and `branch` identify the
   * app.
   */
  'name': (string);
  /**
   * URL of the app's git repository, as in DeployRequest.
   */
  'repo': (string);
  /**
   * Branch or tag of the app.
   */
  'branch': (string);
}
