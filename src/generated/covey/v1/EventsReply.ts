// Original file: proto/covey/v1/cluster.proto

import type { FiredEvent as _covey_v1_FiredEvent, FiredEvent__Output as _covey_v1_FiredEvent__Output } from '../../covey/v1/FiredEvent.ts';

export interface EventsReply {
  /**
   * The events, with the most recently changed one last.
   */
  'events'?: (_covey_v1_FiredEvent)[];
  /**
   * True if the responding peer handles Consul events. If its `events` setting is off, it leaves
   * them to the other peers.
   */
  'enabled'?: (boolean);
}

export interface EventsReply__Output {
  /**
   * The events, with the most recently changed one last.
   */
  'events': (_covey_v1_FiredEvent__Output)[];
  /**
   * True if the responding peer handles Consul events. If its `events` setting is off, it leaves
   * them to the other peers.
   */
  'enabled': (boolean);
}
