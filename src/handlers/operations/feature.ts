import type { ActionOptions } from '../../engine/actions/action.ts';
import { createStepTurns } from '../../engine/guards/turns.ts';
import { runAutomaticOperation } from '../../engine/operations/operation.ts';
import { recoverAbandonedOperations } from '../../engine/operations/recover.ts';
import type { Action } from '../../engine/plan.ts';
import type { Core, Feature } from '../feature.ts';
import { recordProblemSource, recordsHandler, settleRecordsHandler } from './disputes.ts';
import { historyHandler } from './history.ts';
import { openProgressFiles } from './progress-files.ts';
import { createProgressLog, type ProgressLog, stepsHandler } from './progress-log.ts';
import { OPERATION_ACCESS_RULES } from './rules.ts';
import { runStepHandler, type StepDeps, undoStepHandler } from './run-step.ts';

export type OperationsFeature = Feature & Pick<ProgressLog, 'withProgressLog'> & Pick<StepDeps, 'turns'>;

/**
 * Runs the steps of operations on this node, reports their progress and history, and recovers them.
 * Also resolves conflicts between Consul's records and the last known ones.
 */
export function operationsFeature({ config, consul, guards, engine, assembled }: Core): OperationsFeature {
  const progressLog = createProgressLog(openProgressFiles(config.state, engine.logger));
  function withStepHooks<T>(
    action: Action,
    { mandate: { app, operation } }: ActionOptions,
    undoes: boolean,
    work: () => Promise<T>,
  ): Promise<T> {
    const step = { app, operation, action, undoes };
    const hooks = assembled().features.flatMap(({ aroundStep }) => aroundStep ?? []);
    return hooks.reduce<() => Promise<T>>((inner, hook) => () => hook(step, inner), work)();
  }
  const stepDeps: StepDeps = {
    actions: {
      run: (action, options) =>
        withStepHooks(action, options, false, () => assembled().actions.run(action, options)),
      undo: (action, result, options) =>
        withStepHooks(action, options, true, () => assembled().actions.undo(action, result, options)),
    },
    fences: guards.fences,
    faults: engine.faults,
    turns: createStepTurns(),
    interruptionOf: (app) => guards.uncommittedStopOf(app) ?? guards.lease.keeper.interruptionOf(app),
    watch: guards.onStep,
    prepare: (...args) => Promise.all(assembled().features.map(({ beforeStep }) => beforeStep?.(...args))),
  };
  const recordsDeps = { ...engine, consulKv: consul.kv };
  const recover = (app: string, signal: AbortSignal) =>
    runAutomaticOperation(engine, { app, kind: 'recover', signal }, async () => undefined);
  return {
    withProgressLog: progressLog.withProgressLog,
    turns: stepDeps.turns,
    rules: OPERATION_ACCESS_RULES,
    handlers: {
      Cluster: {
        Steps: stepsHandler(engine),
        History: historyHandler(engine),
        Records: recordsHandler(recordsDeps),
        SettleRecords: settleRecordsHandler(recordsDeps),
      },
      Peer: {
        RunStep: runStepHandler(stepDeps),
        UndoStep: undoStepHandler(stepDeps),
        Steps: ({ app, id, inlineFailure }, { signal }) => progressLog.follow(app, id, signal, inlineFailure),
      },
    },
    problems: recordProblemSource,
    tasks: {
      'recovery of abandoned operations': (signal) =>
        recoverAbandonedOperations({ ...engine, locks: consul.locks }, recover, signal),
    },
  };
}
