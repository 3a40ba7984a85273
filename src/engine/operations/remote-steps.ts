import type { StepEvent__Output } from '../../generated/covey/v1/StepEvent.ts';
import type { PeerClients } from '../../rpc/peer-client.ts';
import type { ReportStepProgress } from '../actions/action.ts';
import type { Step } from '../plan.ts';
import type { Performer } from '../runner.ts';

/** How long a step may send nothing. */
export const STEP_IDLE_TIMEOUT_MS = 30 * 60_000;

/** An operation, and the fencing number of its app's lock. */
export interface FencedOperation {
  app: string;
  id: string;
  fence: number;
}

/** Returns a performer that runs an operation's steps on their nodes, under its lock's fence. */
export function remotePerformer(peer: PeerClients, { app, id, fence }: FencedOperation): Performer {
  const call = (
    method: 'RunStep' | 'UndoStep',
    { node, action }: Step,
    result: unknown,
    { signal, report }: { signal: AbortSignal; report: ReportStepProgress },
  ) => {
    const request = {
      app,
      fence,
      operationId: id,
      action: JSON.stringify(action),
      result: result === undefined ? '' : JSON.stringify(result),
    };
    return readStepResult(peer(node)[method](request, { signal, idle: STEP_IDLE_TIMEOUT_MS }), report);
  };
  return {
    run: async (step, options) => call('RunStep', step, undefined, options),
    undo: async (step, result, options) => call('UndoStep', step, result, options),
  };
}

/** Reports the progress in a stream of step events, and returns the last result in it. */
export async function readStepResult(
  events: AsyncIterable<StepEvent__Output>,
  report: ReportStepProgress,
): Promise<unknown> {
  let result: unknown;
  for await (const event of events) {
    if (event.result !== '') result = JSON.parse(event.result);
    else if (event.detail !== '') report(event.detail, event.percent);
  }
  return result;
}
