// Original file: proto/covey/v1/cluster.proto

import type { Long } from '@grpc/proto-loader';

// Original file: proto/covey/v1/cluster.proto

export const _covey_v1_StepProgress_State = {
  /**
   * Never sent.
   */
  STATE_UNSPECIFIED: 'STATE_UNSPECIFIED',
  /**
   * The step has started or has made progress.
   */
  RUNNING: 'RUNNING',
  /**
   * The step succeeded.
   */
  DONE: 'DONE',
  /**
   * The step or its undo failed. `detail` contains the reason.
   */
  FAILED: 'FAILED',
  /**
   * The step is being undone because the operation failed.
   */
  UNDOING: 'UNDOING',
  /**
   * The step has been completely undone.
   */
  UNDONE: 'UNDONE',
} as const;

export type _covey_v1_StepProgress_State =
  /**
   * Never sent.
   */
  | 'STATE_UNSPECIFIED'
  | 0
  /**
   * The step has started or has made progress.
   */
  | 'RUNNING'
  | 1
  /**
   * The step succeeded.
   */
  | 'DONE'
  | 2
  /**
   * The step or its undo failed. `detail` contains the reason.
   */
  | 'FAILED'
  | 3
  /**
   * The step is being undone because the operation failed.
   */
  | 'UNDOING'
  | 4
  /**
   * The step has been completely undone.
   */
  | 'UNDONE'
  | 5

export type _covey_v1_StepProgress_State__Output = typeof _covey_v1_StepProgress_State[keyof typeof _covey_v1_StepProgress_State]

/**
 * The current state of a step.
 */
export interface StepProgress {
  /**
   * ID of the step in the plan.
   */
  'id'?: (string);
  /**
   * Node that runs the step.
   */
  'node'?: (string);
  /**
   * One-line description of the step, for display.
   */
  'title'?: (string);
  /**
   * The step's new state.
   */
  'state'?: (_covey_v1_StepProgress_State);
  /**
   * Percentage completed, from 0 to 100. -1 if unknown.
   */
  'percent'?: (number);
  /**
   * The step's latest line of output, for example a line of the build log.
   */
  'detail'?: (string);
  /**
   * Time spent on the step so far, in milliseconds.
   */
  'elapsedMs'?: (number | string | Long);
}

/**
 * The current state of a step.
 */
export interface StepProgress__Output {
  /**
   * ID of the step in the plan.
   */
  'id': (string);
  /**
   * Node that runs the step.
   */
  'node': (string);
  /**
   * One-line description of the step, for display.
   */
  'title': (string);
  /**
   * The step's new state.
   */
  'state': (_covey_v1_StepProgress_State__Output);
  /**
   * Percentage completed, from 0 to 100. -1 if unknown.
   */
  'percent': (number);
  /**
   * The step's latest line of output, for example a line of the build log.
   */
  'detail': (string);
  /**
   * Time spent on the step so far, in milliseconds.
   */
  'elapsedMs': (number);
}
