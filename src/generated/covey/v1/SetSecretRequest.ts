// Original file: proto/covey/v1/cluster.proto


export interface SetSecretRequest {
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
   * Name of the secret in the compose file: up to 64 letters, digits, ".", "_" and "-".
   */
  'name'?: (string);
  /**
   * Value of the secret: up to 512000 arbitrary bytes.
   */
  'value'?: (Buffer | Uint8Array | string);
  /**
   * Alternative to `value`. If set to NAME, the secret is a new Consul token with which the app can
   * store keys under `service/NAME/` and nowhere else. NAME consists of up to 64 lower-case
   * letters, digits, "_" and "-". Fails with PERMISSION_DENIED for tenants.
   */
  'place'?: (string);
}

export interface SetSecretRequest__Output {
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
   * Name of the secret in the compose file: up to 64 letters, digits, ".", "_" and "-".
   */
  'name': (string);
  /**
   * Value of the secret: up to 512000 arbitrary bytes.
   */
  'value': (Buffer);
  /**
   * Alternative to `value`. If set to NAME, the secret is a new Consul token with which the app can
   * store keys under `service/NAME/` and nowhere else. NAME consists of up to 64 lower-case
   * letters, digits, "_" and "-". Fails with PERMISSION_DENIED for tenants.
   */
  'place': (string);
}
