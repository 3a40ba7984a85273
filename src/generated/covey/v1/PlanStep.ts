// Original file: proto/covey/v1/cluster.proto


/**
 * One step of a plan.
 */
export interface PlanStep {
  /**
   * ID of the step, which is unique within the plan, for example "build@node1".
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
   * True for the commit step and all later steps. Earlier steps are undone if the operation fails.
   */
  'afterCommit'?: (boolean);
}

/**
 * One step of a plan.
 */
export interface PlanStep__Output {
  /**
   * ID of the step, which is unique within the plan, for example "build@node1".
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
   * True for the commit step and all later steps. Earlier steps are undone if the operation fails.
   */
  'afterCommit': (boolean);
}
