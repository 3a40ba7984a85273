// Original file: proto/covey/v1/cluster.proto

import type { PlanStep as _covey_v1_PlanStep, PlanStep__Output as _covey_v1_PlanStep__Output } from '../../covey/v1/PlanStep.ts';
import type { Expected as _covey_v1_Expected, Expected__Output as _covey_v1_Expected__Output } from '../../covey/v1/Expected.ts';
import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

/**
 * What an operation will do, in order.
 */
export interface Plan {
  /**
   * Name of the app, for example "foobar_master.ddb14".
   */
  'app'?: (string);
  /**
   * "deploy", "destroy", "snapshot", "restore", "clone", "migrate" or "rollback".
   */
  'operation'?: (string);
  /**
   * In the order in which they begin.
   */
  'steps'?: (_covey_v1_PlanStep)[];
  /**
   * The message and the fix of each of `warning_details`, as one line.
   */
  'warnings'?: (string)[];
  /**
   * Of a restore: the snapshots that are put in place, to ask for just these.
   */
  'snapshots'?: (string)[];
  /**
   * Of a rollback: deploy id of the release that it goes back to, to ask for just this one.
   */
  'target'?: (string);
  /**
   * Of a rollback: deploy id of the release that runs, which the plan is made for.
   */
  'from'?: (string);
  /**
   * Of a move that is only planned.
   */
  'expected'?: (_covey_v1_Expected | null);
  /**
   * Warnings about the effects of the plan, for example volumes that it deletes.
   * docs/reference/warnings.md lists the reasons. Peers before 0.3.0 set only `warnings`.
   */
  'warningDetails'?: (_covey_v1_Problem)[];
}

/**
 * What an operation will do, in order.
 */
export interface Plan__Output {
  /**
   * Name of the app, for example "foobar_master.ddb14".
   */
  'app': (string);
  /**
   * "deploy", "destroy", "snapshot", "restore", "clone", "migrate" or "rollback".
   */
  'operation': (string);
  /**
   * In the order in which they begin.
   */
  'steps': (_covey_v1_PlanStep__Output)[];
  /**
   * The message and the fix of each of `warning_details`, as one line.
   */
  'warnings': (string)[];
  /**
   * Of a restore: the snapshots that are put in place, to ask for just these.
   */
  'snapshots': (string)[];
  /**
   * Of a rollback: deploy id of the release that it goes back to, to ask for just this one.
   */
  'target': (string);
  /**
   * Of a rollback: deploy id of the release that runs, which the plan is made for.
   */
  'from': (string);
  /**
   * Of a move that is only planned.
   */
  'expected': (_covey_v1_Expected__Output | null);
  /**
   * Warnings about the effects of the plan, for example volumes that it deletes.
   * docs/reference/warnings.md lists the reasons. Peers before 0.3.0 set only `warnings`.
   */
  'warningDetails': (_covey_v1_Problem__Output)[];
}
