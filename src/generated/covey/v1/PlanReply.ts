// Original file: proto/covey/v1/cluster.proto

import type { Plan as _covey_v1_Plan, Plan__Output as _covey_v1_Plan__Output } from '../../covey/v1/Plan.ts';
import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

export interface PlanReply {
  /**
   * The plan, as the operation would send it in Progress.
   */
  'plan'?: (_covey_v1_Plan | null);
  /**
   * The message and the fix of each of `warning_details`, as one line.
   */
  'warnings'?: (string)[];
  /**
   * Warnings that arose while the plan was computed, for example that the master cannot reach the
   * repository. The plan has further ones. Peers before 0.3.0 set only `warnings`.
   */
  'warningDetails'?: (_covey_v1_Problem)[];
}

export interface PlanReply__Output {
  /**
   * The plan, as the operation would send it in Progress.
   */
  'plan': (_covey_v1_Plan__Output | null);
  /**
   * The message and the fix of each of `warning_details`, as one line.
   */
  'warnings': (string)[];
  /**
   * Warnings that arose while the plan was computed, for example that the master cannot reach the
   * repository. The plan has further ones. Peers before 0.3.0 set only `warnings`.
   */
  'warningDetails': (_covey_v1_Problem__Output)[];
}
