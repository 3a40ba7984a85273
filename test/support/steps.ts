import {
  certificateSteps,
  checkoutSteps,
  cleanupSteps,
  containerSteps,
  createActions,
  databaseSteps,
  imageSteps,
  lifecycleSteps,
  linkSteps,
  type NodeActions,
  proxySteps,
  registrationSteps,
  renameSteps,
  surveySteps,
  tenantSteps,
  transferSteps,
  volumeSteps,
} from '../../src/engine/actions/table.ts';

const groups = [
  checkoutSteps,
  surveySteps,
  imageSteps,
  databaseSteps,
  containerSteps,
  proxySteps,
  certificateSteps,
  registrationSteps,
  tenantSteps,
  lifecycleSteps,
  linkSteps,
  volumeSteps,
  transferSteps,
  cleanupSteps,
  renameSteps,
];

/** The dependencies of all groups of steps. A test fakes those that its steps use. */
export type StepFakes = (typeof groups)[number] extends { bind: (deps: infer Deps) => unknown }
  ? Deps
  : never;

/** Returns the real steps of a node, with the same fakes for every group. */
export function actionsWith(fakes: StepFakes): NodeActions {
  return createActions(groups.map((group) => group.bind(fakes)));
}
