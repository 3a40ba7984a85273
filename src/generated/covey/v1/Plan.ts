// Original file: proto/covey/v1/cluster.proto

import type { PlanStep as _covey_v1_PlanStep, PlanStep__Output as _covey_v1_PlanStep__Output } from '../../covey/v1/PlanStep.ts';
import type { Expected as _covey_v1_Expected, Expected__Output as _covey_v1_Expected__Output } from '../../covey/v1/Expected.ts';
import type { Problem as _covey_v1_Problem, Problem__Output as _covey_v1_Problem__Output } from '../../covey/v1/Problem.ts';

/**
 * The steps that an operation will run.
 */
export interface Plan {
  /**
   * Name of the app, for example "foobar_master.ddb14".
   */
  'app'?: (string);
  /**
   * Type of the operation: "deploy", "destroy", "snapshot", "restore", "clone", "migrate",
   * "rollback", or "prove" for a test restore.
   */
  'operation'?: (string);
  /**
   * The steps, in the order in which they start.
   */
  'steps'?: (_covey_v1_PlanStep)[];
  /**
   * The message and the fix of each of `warning_details`, as one line.
   */
  'warnings'?: (string)[];
  /**
   * For a restore, the snapshots that will be restored. Pass them in `RestoreRequest.snapshots` to
   * restore exactly these.
   */
  'snapshots'?: (string)[];
  /**
   * For a rollback, the deploy ID of the release to roll back to. Pass it in `RollbackRequest.to`
   * to select exactly this release.
   */
  'target'?: (string);
  /**
   * For a rollback, the deploy ID of the release that was running when the plan was computed.
   */
  'from'?: (string);
  /**
   * Estimated cost of a move. It is set only if the request has `plan_only`.
   */
  'expected'?: (_covey_v1_Expected | null);
  /**
   * Warnings about the effects of the plan, for example volumes that it deletes.
   * docs/reference/warnings.md lists the reasons. Peers before 0.3.0 set only `warnings`.
   */
  'warningDetails'?: (_covey_v1_Problem)[];
}

/**
 * The steps that an operation will run.
 */
export interface Plan__Output {
  /**
   * Name of the app, for example "foobar_master.ddb14".
   */
  'app': (string);
  /**
   * Type of the operation: "deploy", "destroy", "snapshot", "restore", "clone", "migrate",
   * "rollback", or "prove" for a test restore.
   */
  'operation': (string);
  /**
   * The steps, in the order in which they start.
   */
  'steps': (_covey_v1_PlanStep__Output)[];
  /**
   * The message and the fix of each of `warning_details`, as one line.
   */
  'warnings': (string)[];
  /**
   * For a restore, the snapshots that will be restored. Pass them in `RestoreRequest.snapshots` to
   * restore exactly these.
   */
  'snapshots': (string)[];
  /**
   * For a rollback, the deploy ID of the release to roll back to. Pass it in `RollbackRequest.to`
   * to select exactly this release.
   */
  'target': (string);
  /**
   * For a rollback, the deploy ID of the release that was running when the plan was computed.
   */
  'from': (string);
  /**
   * Estimated cost of a move. It is set only if the request has `plan_only`.
   */
  'expected': (_covey_v1_Expected__Output | null);
  /**
   * Warnings about the effects of the plan, for example volumes that it deletes.
   * docs/reference/warnings.md lists the reasons. Peers before 0.3.0 set only `warnings`.
   */
  'warningDetails': (_covey_v1_Problem__Output)[];
}
