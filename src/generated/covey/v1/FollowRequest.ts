// Original file: proto/covey/v1/cluster.proto


export interface FollowRequest {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * If true, automatic deploys are turned off and the app's webhook is revoked.
   */
  'off'?: (boolean);
  /**
   * Hours during which automatic deploys are blocked, such as "08:00-18:00" or "22:00-06:00".
   * "none" removes the restriction. If empty, the setting is unchanged.
   */
  'notBetween'?: (string);
  /**
   * Time zone of `not_between`, such as "Europe/Berlin". Defaults to UTC.
   */
  'zone'?: (string);
  /**
   * If true, a new secret for the git server's webhooks is generated, and the previous one is
   * revoked.
   */
  'webhook'?: (boolean);
  /**
   * URL of the git server's API, to which covey reports the deploy status of each commit. It ends
   * with "/api/v4" for GitLab and "/api/v1" for Gitea and Forgejo, and is "https://api.github.com"
   * for GitHub. "none" turns reporting off. If empty, the setting is unchanged. Fails with
   * FAILED_PRECONDITION if the app has no secret named "git-server-token".
   */
  'report'?: (string);
  /**
   * If true, the settings from earlier calls are discarded, and `x-covey.follow` in the compose
   * file applies. The other options must not be set. Fails with FAILED_PRECONDITION if the compose
   * file does not contain that key.
   */
  'asDeclared'?: (boolean);
  /**
   * Lifetime of merge request previews, such as "7d". A preview is created when a webhook reports
   * an open merge request from a branch of the app's own repository. "none" turns previews off. If
   * empty, the setting is unchanged.
   */
  'trials'?: (string);
  /**
   * If true, the `report` URL may be on a different host than the repository. Fails with
   * PERMISSION_DENIED for tenants.
   */
  'reportOtherHost'?: (boolean);
}

export interface FollowRequest__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * If true, automatic deploys are turned off and the app's webhook is revoked.
   */
  'off': (boolean);
  /**
   * Hours during which automatic deploys are blocked, such as "08:00-18:00" or "22:00-06:00".
   * "none" removes the restriction. If empty, the setting is unchanged.
   */
  'notBetween': (string);
  /**
   * Time zone of `not_between`, such as "Europe/Berlin". Defaults to UTC.
   */
  'zone': (string);
  /**
   * If true, a new secret for the git server's webhooks is generated, and the previous one is
   * revoked.
   */
  'webhook': (boolean);
  /**
   * URL of the git server's API, to which covey reports the deploy status of each commit. It ends
   * with "/api/v4" for GitLab and "/api/v1" for Gitea and Forgejo, and is "https://api.github.com"
   * for GitHub. "none" turns reporting off. If empty, the setting is unchanged. Fails with
   * FAILED_PRECONDITION if the app has no secret named "git-server-token".
   */
  'report': (string);
  /**
   * If true, the settings from earlier calls are discarded, and `x-covey.follow` in the compose
   * file applies. The other options must not be set. Fails with FAILED_PRECONDITION if the compose
   * file does not contain that key.
   */
  'asDeclared': (boolean);
  /**
   * Lifetime of merge request previews, such as "7d". A preview is created when a webhook reports
   * an open merge request from a branch of the app's own repository. "none" turns previews off. If
   * empty, the setting is unchanged.
   */
  'trials': (string);
  /**
   * If true, the `report` URL may be on a different host than the repository. Fails with
   * PERMISSION_DENIED for tenants.
   */
  'reportOtherHost': (boolean);
}
