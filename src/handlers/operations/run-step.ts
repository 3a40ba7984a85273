import type { ActionOptions } from '../../engine/actions/action.ts';
import { type AppInterruption, withInterruptionWatch } from '../../engine/actions/interruptions.ts';
import { actionSchema, type NodeActions, usesContainers } from '../../engine/actions/table.ts';
import type { Fences } from '../../engine/guards/fences.ts';
import type { StepTurns } from '../../engine/guards/turns.ts';
import { streamMessages, withHeartbeat } from '../../engine/operations/progress.ts';
import type { Action } from '../../engine/plan.ts';
import type { StepEvent } from '../../generated/covey/v1/StepEvent.ts';
import type { StepRequest__Output } from '../../generated/covey/v1/StepRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Faults } from '../../lib/faults.ts';
import { tolerateStalls } from '../../lib/stalls.ts';
import type { StreamHandler } from '../../rpc/handler.ts';

export interface StepDeps {
  actions: NodeActions;
  fences: Pick<Fences, 'pass'>;
  faults: Faults;
  turns: StepTurns;
  /** Returns the latest time that covey has frozen or killed the app on this node. */
  interruptionOf(app: string): AppInterruption | undefined;
  /** Called before each step is run or undone. `by` is the name of the caller. */
  watch(app: string, by: string, action: Action, undoes: boolean): void;
  /** Awaited before each step is run or undone. An error fails the step. */
  prepare?(app: string, action: Action, signal: AbortSignal): Promise<unknown>;
}

/** Handles the Peer call `RunStep`, which runs one action of an operation on this node. */
export function runStepHandler(deps: StepDeps): StreamHandler<StepRequest__Output, StepEvent> {
  /** When each app's last step other than `health` started. */
  const startTimes = new Map<string, number>();
  function run(action: Action, options: ActionOptions): Promise<unknown> {
    const work = () => deps.actions.run(action, options);
    if (!usesContainers(action)) return work();
    const { app } = options.mandate;
    // The `health` step finds the containers that were killed during the previous step.
    if (action.kind !== 'health') startTimes.set(app, Date.now());
    const relevantSince = startTimes.get(app) ?? Date.now();
    return withInterruptionWatch(
      { ...options, relevantSince, interruption: () => deps.interruptionOf(app) },
      work,
    );
  }
  return createStepHandler(deps, false, async (action, _result, options) => {
    await deps.faults.reach(`run:${action.kind}`, options.signal);
    const result = await tolerateStalls(options.signal, () => run(action, options));
    await deps.faults.reach(`ran:${action.kind}`, options.signal);
    return result;
  });
}

/** Handles the Peer call `UndoStep`, which undoes one action on this node. */
export function undoStepHandler(deps: StepDeps): StreamHandler<StepRequest__Output, StepEvent> {
  return createStepHandler(deps, true, async (action, result, options) => {
    await deps.faults.reach(`undo:${action.kind}`, options.signal);
    return deps.actions.undo(action, result, options);
  });
}

function createStepHandler(
  { fences, turns, watch, prepare }: StepDeps,
  undoes: boolean,
  work: (action: Action, result: unknown, options: ActionOptions) => Promise<unknown>,
): StreamHandler<StepRequest__Output, StepEvent> {
  return (request, context) =>
    streamMessages(async (emit) => {
      const { app, fence, operationId: operation } = request;
      const action = readAction(request.action);
      await fences.pass(app, fence);
      const earlierResult = request.result === '' ? undefined : JSON.parse(request.result);
      // The heartbeat needs a text, because events with an empty detail are not forwarded.
      let last = { percent: -1, detail: 'still in progress' };
      const emitLast = () => emit({ ...last, result: '' });
      const result = await withHeartbeat(emitLast, (resetHeartbeat) =>
        turns.take({ app, fence, undoes }, context.signal, async (signal) => {
          await prepare?.(app, action, signal);
          watch(app, context.caller.name, action, undoes);
          return work(action, earlierResult, {
            signal,
            report: (detail, percent = -1) => {
              last = { percent, detail };
              resetHeartbeat();
              emitLast();
            },
            mandate: { app, fence, operation },
          });
        }),
      );
      emit({ percent: 100, detail: '', result: result === undefined ? '' : JSON.stringify(result) });
    });
}

function readAction(text: string): Action {
  const parsed = actionSchema.safeParse(JSON.parse(text));
  if (parsed.success) return parsed.data;
  throw new CoveyError('invalid', 'The coordinator requested a step that this peer does not support.', {
    hint: 'Upgrade all nodes to the same version of covey.',
  });
}
