import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { Problem__Output as ProblemMessage } from '../generated/covey/v1/Problem.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import { type Problem, problemText } from '../lib/problem.ts';

// No peer runs a drain or a drill, so their warnings need the defaults that gRPC would fill in.

const withDefaults = (warning: Problem): ProblemMessage => ({
  app: '',
  node: '',
  volume: '',
  subject: '',
  since: 0,
  fix: '',
  ...warning,
});

export const planWarningFields = (
  warnings: readonly Problem[],
): Pick<Plan, 'warnings' | 'warningDetails' | 'acceptedWarnings'> => ({
  warnings: warnings.map(problemText),
  warningDetails: warnings.map(withDefaults),
  acceptedWarnings: [],
});

/** Returns the plan of a drain or a drill. */
export const workflowPlan = (
  { app, operation, steps }: Pick<Plan, 'app' | 'operation' | 'steps'>,
  warnings: readonly Problem[],
): Plan => ({
  app,
  operation,
  purpose: '',
  newMaster: '',
  commit: '',
  runningCommit: '',
  snapshots: [],
  target: '',
  from: '',
  expected: null,
  summary: null,
  services: [],
  changes: [],
  restoresData: false,
  entrances: null,
  steps,
  ...planWarningFields(warnings),
});

export const warningAsProgress = (app: string, warning: Problem): Progress => ({
  plan: null,
  step: null,
  outcome: null,
  failure: null,
  warning: problemText(warning),
  warningDetail: withDefaults({ app, ...warning }),
});
