// Original file: proto/covey/v1/cluster.proto

import type { PastRelease as _covey_v1_PastRelease, PastRelease__Output as _covey_v1_PastRelease__Output } from '../../covey/v1/PastRelease.ts';

export interface ReleasesReply {
  /**
   * The releases, grouped by app, oldest first.
   */
  'releases'?: (_covey_v1_PastRelease)[];
  /**
   * Reason why the app's master could not report which snapshots and images it has. Empty if it
   * could.
   */
  'problem'?: (string);
}

export interface ReleasesReply__Output {
  /**
   * The releases, grouped by app, oldest first.
   */
  'releases': (_covey_v1_PastRelease__Output)[];
  /**
   * Reason why the app's master could not report which snapshots and images it has. Empty if it
   * could.
   */
  'problem': (string);
}
