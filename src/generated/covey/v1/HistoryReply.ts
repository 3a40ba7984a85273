// Original file: proto/covey/v1/cluster.proto

import type { PastOperation as _covey_v1_PastOperation, PastOperation__Output as _covey_v1_PastOperation__Output } from '../../covey/v1/PastOperation.ts';
import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

export interface HistoryReply {
  /**
   * The operations, oldest first.
   */
  'operations'?: (_covey_v1_PastOperation)[];
  /**
   * Each entry of `details` as one line of text.
   */
  'problems'?: (string)[];
  /**
   * The histories that cannot be read, if the request names no app. An older peer sends only
   * `problems`.
   */
  'details'?: (_covey_v1_Problem)[];
}

export interface HistoryReply__Output {
  /**
   * The operations, oldest first.
   */
  'operations': (_covey_v1_PastOperation__Output)[];
  /**
   * Each entry of `details` as one line of text.
   */
  'problems': (string)[];
  /**
   * The histories that cannot be read, if the request names no app. An older peer sends only
   * `problems`.
   */
  'details': (_covey_v1_Problem__Output)[];
}
