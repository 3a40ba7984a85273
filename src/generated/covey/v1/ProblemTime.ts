// Original file: proto/covey/v1/cluster.proto

import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';
import type { Long } from '@grpc/proto-loader';

/**
 * The start and end of a problem, as observed by the responding peer. It checks every 30 seconds.
 */
export interface ProblemTime {
  /**
   * The problem's latest text in `StatusReply.problems`.
   */
  'text'?: (string);
  /**
   * When the problem started, in Unix milliseconds.
   */
  'since'?: (number | string | Long);
  /**
   * When the problem was resolved, in Unix milliseconds. 0 while it lasts.
   */
  'until'?: (number | string | Long);
  /**
   * True if the problem already existed when the peer started, so it may be older than `since`.
   */
  'orEarlier'?: (boolean);
  /**
   * The problem's latest fields. Not set by an older peer.
   */
  'problem'?: (_covey_v1_Problem | null);
}

/**
 * The start and end of a problem, as observed by the responding peer. It checks every 30 seconds.
 */
export interface ProblemTime__Output {
  /**
   * The problem's latest text in `StatusReply.problems`.
   */
  'text': (string);
  /**
   * When the problem started, in Unix milliseconds.
   */
  'since': (number);
  /**
   * When the problem was resolved, in Unix milliseconds. 0 while it lasts.
   */
  'until': (number);
  /**
   * True if the problem already existed when the peer started, so it may be older than `since`.
   */
  'orEarlier': (boolean);
  /**
   * The problem's latest fields. Not set by an older peer.
   */
  'problem': (_covey_v1_Problem__Output | null);
}
