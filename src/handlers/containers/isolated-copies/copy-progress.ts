import { type EmitProgress, streamStepEvents } from '../../../engine/operations/progress.ts';
import type { Plan } from '../../../engine/plan.ts';
import type { StepEvent__Output as StepEvent } from '../../../generated/covey/v1/StepEvent.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { readWarnings, warningProgress } from '../../../lib/warnings.ts';
import { COPY_PHASES, type CopyOptions, type CopyPhase, type CopyResult, copyResultSchema } from './copy.ts';

const PHASE_TITLES = {
  start: 'start the copy in isolation',
  ask: 'wait until the copy responds',
  clear: 'remove the copy',
} as const;

/** Streams the phases and the result of a copy on this node to the peer that has requested it. */
export const streamCopyEvents = (
  run: (report: CopyOptions['report']) => Promise<CopyResult>,
): ReturnType<typeof streamStepEvents> =>
  streamStepEvents((send) => run((part, detail) => send({ percent: -1, part, detail })));

/** Reports the phases of a copy that runs on another node, and returns its result. */
export async function readCopyEvents(
  events: AsyncIterable<StepEvent>,
  report: CopyOptions['report'],
): Promise<CopyResult> {
  let result = '';
  for await (const event of events) {
    const phase = COPY_PHASES.find((each) => each === event.part);
    if (phase) report(phase, event.detail);
    else result = event.result || result;
  }
  return copyResultSchema.parse(JSON.parse(result));
}

interface CopyDisplay extends Pick<Plan, 'app' | 'services'> {
  operation: string;
  node: string;
  loadTitle: string;
}

/** Shows a copy to a client as the plan, the steps and the warnings of an operation. */
export async function withCopyProgress(
  { app, operation, node, loadTitle, services = [] }: CopyDisplay,
  emit: EmitProgress,
  run: (report: CopyOptions['report']) => Promise<CopyResult>,
): Promise<CopyResult> {
  const titles = { load: loadTitle, ...PHASE_TITLES };
  const stepOf = (phase: CopyPhase) => ({ id: `${phase}@${node}`, node, title: titles[phase] });
  emit({ plan: { app, operation, steps: COPY_PHASES.map(stepOf), services: [...services] } });
  let current: { phase: CopyPhase; startedAt: number; detail: string } | undefined;
  const emitStep = (state: 'RUNNING' | 'DONE' | 'FAILED' | 'UNDONE', detail = current?.detail ?? '') => {
    if (current === undefined) return;
    const elapsedMs = Date.now() - current.startedAt;
    emit({ step: { ...stepOf(current.phase), state, percent: -1, detail, elapsedMs } });
  };
  try {
    const result = await run((phase, detail) => {
      if (current?.phase !== phase) {
        // A copy that loads again was interrupted and removed.
        emitStep(phase === 'load' ? 'UNDONE' : 'DONE');
        current = { phase, startedAt: Date.now(), detail };
      }
      current.detail = detail;
      emitStep('RUNNING');
    });
    emitStep('DONE');
    for (const warning of readWarnings(result)) emit(warningProgress(app, warning));
    return result;
  } catch (thrown) {
    emitStep('FAILED', asCoveyError(thrown).message);
    throw thrown;
  }
}
