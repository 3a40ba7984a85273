// Original file: proto/covey/v1/cluster.proto

import type { HeldSnapshot as _covey_v1_HeldSnapshot, HeldSnapshot__Output as _covey_v1_HeldSnapshot__Output } from '../../covey/v1/HeldSnapshot.ts';

export interface SnapshotsReply {
  /**
   * The snapshots, oldest first.
   */
  'snapshots'?: (_covey_v1_HeldSnapshot)[];
  /**
   * One line for each node that could not be queried, with the reason.
   */
  'problems'?: (string)[];
}

export interface SnapshotsReply__Output {
  /**
   * The snapshots, oldest first.
   */
  'snapshots': (_covey_v1_HeldSnapshot__Output)[];
  /**
   * One line for each node that could not be queried, with the reason.
   */
  'problems': (string)[];
}
