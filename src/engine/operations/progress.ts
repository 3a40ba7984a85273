import { planEntrancesMessageOf } from '../../app/entrances/messages.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { StepEvent } from '../../generated/covey/v1/StepEvent.ts';
import type { Problem } from '../../lib/problem.ts';
import { warningFields } from '../../lib/warnings.ts';
import { createWatched } from '../../lib/watched.ts';
import type { Plan } from '../plan.ts';
import type { StepChange } from '../runner.ts';

/** Receives the progress messages of an operation. */
export type EmitProgress = (progress: Progress) => void;

/** @param accepted the warnings that were removed from the plan because a user has accepted them */
export const emitPlan = (emit: EmitProgress, plan: Plan, accepted: readonly Problem[] = []): void =>
  emit({
    plan: {
      app: plan.app,
      operation: plan.operation,
      ...(plan.purpose && { purpose: plan.purpose, newMaster: plan.newMaster ?? '' }),
      ...(plan.commit && { commit: plan.commit, runningCommit: plan.runningCommit ?? '' }),
      ...warningFields(plan.warnings.map((warning) => ({ app: plan.app, ...warning }))),
      acceptedWarnings: accepted.map((warning) => ({ app: plan.app, ...warning })),
      snapshots: [...(plan.restores ?? [])],
      target: plan.target ?? '',
      from: plan.current ?? '',
      ...(plan.expected && {
        expected: { bytes: plan.expected.bytes ?? -1, holdMs: plan.expected.hold ?? -1 },
      }),
      ...(plan.summary && {
        summary: {
          services: plan.summary.services,
          sites: plan.summary.sites,
          ports: plan.summary.ports,
          paths: plan.summary.paths,
          needs: plan.summary.needs,
          differences: plan.summary.differences,
          suggestedDomains: plan.summary.suggestedDomains,
          master: plan.summary.master,
          slave: plan.summary.slave ?? '',
          failover: plan.summary.failover,
          problems: plan.summary.problems,
          missingVariables: plan.summary.missingVariables,
          upstreamChoices: plan.summary.questions.flatMap((question) =>
            question.kind === 'upstream'
              ? question.candidates.map((upstream) => ({ url: `https://${question.domain}`, ...upstream }))
              : [],
          ),
          dns: plan.summary.dns ?? [],
          undecidedLabels: plan.summary.undecidedLabels ?? [],
        },
      }),
      services: [...(plan.services ?? [])],
      ...(plan.changes?.length && { changes: [...plan.changes] }),
      ...(plan.restoresData && { restoresData: true }),
      ...(plan.entrances && { entrances: planEntrancesMessageOf(plan.entrances) }),
      steps: plan.steps.map(({ id, node, title, afterCommit }) => ({ id, node, title, afterCommit })),
    },
  });

export const emitStep =
  (emit: EmitProgress) =>
  ({ step, state, percent, detail, elapsedMs }: StepChange): void =>
    emit({ step: { id: step.id, node: step.node, title: step.title, state, percent, detail, elapsedMs } });

/**
 * Turns a callback's messages into a stream. If the reader stops, the operation continues: only its
 * signal aborts it.
 */
export async function* streamMessages<T>(
  operation: (emit: (message: T) => void) => Promise<void>,
): AsyncGenerator<T> {
  const queue: T[] = [];
  const queued = createWatched<void>(undefined);
  const finished = new AbortController();
  const outcome = operation((message) => {
    queue.push(message);
    queued.set();
  }).finally(() => finished.abort());
  outcome.catch(() => {}); // rethrown below; if the reader has stopped, the operation logs the error itself
  for await (const _ of queued.changes(finished.signal)) yield* queue.splice(0);
  yield* queue;
  await outcome;
}

/** Clients give up after 15 minutes without a message. */
const HEARTBEAT_INTERVAL_MS = 5 * 60_000;

/**
 * Runs `work`, and calls `sendHeartbeat` whenever it has been quiet for too long. A script may
 * print nothing for hours.
 * @param work receives a function to call whenever it has sent a message itself
 */
export async function withHeartbeat<T>(
  sendHeartbeat: () => void,
  work: (resetHeartbeat: () => void) => Promise<T>,
): Promise<T> {
  const timer = setInterval(sendHeartbeat, HEARTBEAT_INTERVAL_MS);
  try {
    return await work(() => timer.refresh());
  } finally {
    clearInterval(timer);
  }
}

/** Streams the progress events of `work`, and then its result. */
export const streamStepEvents = (
  work: (send: (event: StepEvent) => void) => Promise<unknown>,
): AsyncGenerator<StepEvent> =>
  streamMessages(async (emit) => {
    // The heartbeat needs a text, because events with an empty detail are not forwarded.
    let last: StepEvent = { percent: -1, detail: 'still in progress' };
    const result = await withHeartbeat(
      () => emit(last),
      (resetHeartbeat) =>
        work((event) => {
          last = event;
          resetHeartbeat();
          emit(last);
        }),
    );
    emit({ percent: 100, result: JSON.stringify(result) });
  });
