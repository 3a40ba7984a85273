// Original file: proto/covey/v1/cluster.proto

import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

export interface FollowReply {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * Branch that is deployed automatically, or was until this call.
   */
  'branch'?: (string);
  /**
   * Hours during which automatic deploys are blocked, with their time zone. Empty if there are
   * none.
   */
  'notBetween'?: (string);
  /**
   * URL to which the git server should send webhooks. Every other node accepts them too. Empty
   * unless the request set `webhook`.
   */
  'url'?: (string);
  /**
   * Secret with which the git server signs webhooks. It is returned only once.
   */
  'secret'?: (string);
  /**
   * URL of the API that receives commit statuses. Empty if reporting is off.
   */
  'report'?: (string);
  /**
   * Lifetime of merge request previews, such as "7d". Empty if they are off.
   */
  'trials'?: (string);
  /**
   * Warnings, for example that this call overrides `x-covey.follow` in the compose file.
   */
  'warningDetails'?: (_covey_v1_Problem)[];
}

export interface FollowReply__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * Branch that is deployed automatically, or was until this call.
   */
  'branch': (string);
  /**
   * Hours during which automatic deploys are blocked, with their time zone. Empty if there are
   * none.
   */
  'notBetween': (string);
  /**
   * URL to which the git server should send webhooks. Every other node accepts them too. Empty
   * unless the request set `webhook`.
   */
  'url': (string);
  /**
   * Secret with which the git server signs webhooks. It is returned only once.
   */
  'secret': (string);
  /**
   * URL of the API that receives commit statuses. Empty if reporting is off.
   */
  'report': (string);
  /**
   * Lifetime of merge request previews, such as "7d". Empty if they are off.
   */
  'trials': (string);
  /**
   * Warnings, for example that this call overrides `x-covey.follow` in the compose file.
   */
  'warningDetails': (_covey_v1_Problem__Output)[];
}
