// Original file: proto/covey/v1/cluster.proto

import type { Secret as _covey_v1_Secret, Secret__Output as _covey_v1_Secret__Output } from '../../covey/v1/Secret.ts';

export interface SecretsReply {
  /**
   * Name of the app.
   */
  'app'?: (string);
  /**
   * The secrets, sorted by name.
   */
  'secrets'?: (_covey_v1_Secret)[];
}

export interface SecretsReply__Output {
  /**
   * Name of the app.
   */
  'app': (string);
  /**
   * The secrets, sorted by name.
   */
  'secrets': (_covey_v1_Secret__Output)[];
}
