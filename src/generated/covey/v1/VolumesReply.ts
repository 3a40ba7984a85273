// Original file: proto/covey/v1/cluster.proto

import type { Volume as _covey_v1_Volume, Volume__Output as _covey_v1_Volume__Output } from '../../covey/v1/Volume.ts';
import type { Retention as _covey_v1_Retention, Retention__Output as _covey_v1_Retention__Output } from '../../covey/v1/Retention.ts';

export interface VolumesReply {
  /**
   * The volumes, sorted by app and volume.
   */
  'volumes'?: (_covey_v1_Volume)[];
  /**
   * The retention state on each master and slave, sorted by app, volume and node. Empty unless the
   * request set `retention`.
   */
  'retention'?: (_covey_v1_Retention)[];
}

export interface VolumesReply__Output {
  /**
   * The volumes, sorted by app and volume.
   */
  'volumes': (_covey_v1_Volume__Output)[];
  /**
   * The retention state on each master and slave, sorted by app, volume and node. Empty unless the
   * request set `retention`.
   */
  'retention': (_covey_v1_Retention__Output)[];
}
