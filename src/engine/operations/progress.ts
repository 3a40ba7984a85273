import type { Progress } from '../../generated/covey/v1/Progress.ts';
import { warningFields } from '../../lib/warnings.ts';
import { createWatched } from '../../lib/watched.ts';
import type { Plan } from '../plan.ts';
import type { StepChange } from '../runner.ts';

/** Takes what an operation says of itself. */
export type Emit = (progress: Progress) => void;

export const emitPlan = (emit: Emit, plan: Plan): void =>
  emit({
    plan: {
      app: plan.app,
      operation: plan.operation,
      ...warningFields(plan.warnings.map((warning) => ({ app: plan.app, ...warning }))),
      snapshots: [...(plan.restores ?? [])],
      target: plan.target ?? '',
      from: plan.current ?? '',
      ...(plan.expected && {
        expected: { bytes: plan.expected.bytes ?? -1, holdMs: plan.expected.hold ?? -1 },
      }),
      steps: plan.steps.map(({ id, node, title, afterCommit }) => ({ id, node, title, afterCommit })),
    },
  });

export const emitStep =
  (emit: Emit) =>
  ({ step, state, percent, detail, elapsedMs }: StepChange): void =>
    emit({ step: { id: step.id, node: step.node, title: step.title, state, percent, detail, elapsedMs } });

/** A callback's messages as a stream. It is the signal that ends the operation, not who reads. */
export async function* streamed<T>(
  operation: (emit: (message: T) => void) => Promise<void>,
): AsyncGenerator<T> {
  const waiting: T[] = [];
  const said = createWatched<void>(undefined);
  const over = new AbortController();
  const ended = operation((message) => {
    waiting.push(message);
    said.set();
  }).finally(() => over.abort());
  ended.catch(() => {}); // thrown below to who reads on; for who does not, the operation itself logs it
  for await (const _ of said.changes(over.signal)) yield* waiting.splice(0);
  yield* waiting;
  await ended;
}

/** From one sign of life to the next, in milliseconds: who listens gives up after 15 minutes. */
const BEAT = 5 * 60_000;

/**
 * Does `work`, and calls `say` when it has been silent for long: a script may be so for hours.
 * @param work is given what it calls when it has said something itself
 */
export async function heard<T>(say: () => void, work: (said: () => void) => Promise<T>): Promise<T> {
  const timer = setInterval(say, BEAT);
  try {
    return await work(() => timer.refresh());
  } finally {
    clearInterval(timer);
  }
}
