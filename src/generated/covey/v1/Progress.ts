// Original file: proto/covey/v1/cluster.proto

import type { Plan as _covey_v1_Plan, Plan__Output as _covey_v1_Plan__Output } from '../../covey/v1/Plan.ts';
import type { StepProgress as _covey_v1_StepProgress, StepProgress__Output as _covey_v1_StepProgress__Output } from '../../covey/v1/StepProgress.ts';
import type { Outcome as _covey_v1_Outcome, Outcome__Output as _covey_v1_Outcome__Output } from '../../covey/v1/Outcome.ts';
import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

/**
 * A progress update of a running operation.
 */
export interface Progress {
  /**
   * The complete plan. It is sent once, after the release has been fetched and inspected.
   */
  'plan'?: (_covey_v1_Plan | null);
  /**
   * The step that changed.
   */
  'step'?: (_covey_v1_StepProgress | null);
  /**
   * The message and the fix of `warning_detail`, as one line.
   */
  'warning'?: (string);
  /**
   * The result. It is set only in the last message of a successful operation.
   */
  'outcome'?: (_covey_v1_Outcome | null);
  /**
   * A warning, for example that the operation is waiting for the app's lock.
   * docs/reference/warnings.md lists the reasons. Peers before 0.3.0 set only `warning`.
   */
  'warningDetail'?: (_covey_v1_Problem | null);
}

/**
 * A progress update of a running operation.
 */
export interface Progress__Output {
  /**
   * The complete plan. It is sent once, after the release has been fetched and inspected.
   */
  'plan': (_covey_v1_Plan__Output | null);
  /**
   * The step that changed.
   */
  'step': (_covey_v1_StepProgress__Output | null);
  /**
   * The message and the fix of `warning_detail`, as one line.
   */
  'warning': (string);
  /**
   * The result. It is set only in the last message of a successful operation.
   */
  'outcome': (_covey_v1_Outcome__Output | null);
  /**
   * A warning, for example that the operation is waiting for the app's lock.
   * docs/reference/warnings.md lists the reasons. Peers before 0.3.0 set only `warning`.
   */
  'warningDetail': (_covey_v1_Problem__Output | null);
}
