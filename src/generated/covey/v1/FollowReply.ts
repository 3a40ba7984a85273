// Original file: proto/covey/v1/cluster.proto

import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

export interface FollowReply {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * The branch that it follows, or has followed.
   */
  'branch'?: (string);
  /**
   * Hours in which nothing is deployed by itself, with their time zone. Empty: none.
   */
  'notBetween'?: (string);
  /**
   * Where the git server sends its webhooks; any other node takes them too. Empty: none was asked
   * for.
   */
  'url'?: (string);
  /**
   * What it signs them with. It is not told again.
   */
  'secret'?: (string);
  /**
   * The API that is told how deploys go. Empty: none.
   */
  'report'?: (string);
  /**
   * How long each open merge request has a try-out, such as "7d". Empty: it gets none.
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
   * The branch that it follows, or has followed.
   */
  'branch': (string);
  /**
   * Hours in which nothing is deployed by itself, with their time zone. Empty: none.
   */
  'notBetween': (string);
  /**
   * Where the git server sends its webhooks; any other node takes them too. Empty: none was asked
   * for.
   */
  'url': (string);
  /**
   * What it signs them with. It is not told again.
   */
  'secret': (string);
  /**
   * The API that is told how deploys go. Empty: none.
   */
  'report': (string);
  /**
   * How long each open merge request has a try-out, such as "7d". Empty: it gets none.
   */
  'trials': (string);
  /**
   * Warnings, for example that this call overrides `x-covey.follow` in the compose file.
   */
  'warningDetails': (_covey_v1_Problem__Output)[];
}
