import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { AppsReply__Output as AppsReply } from '../generated/covey/v1/AppsReply.ts';
import type { DeployRequest } from '../generated/covey/v1/DeployRequest.ts';
import type { NodesReply__Output as NodesReply } from '../generated/covey/v1/NodesReply.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning, readProgressWarning } from '../lib/warnings.ts';
import type { ClusterCalls } from './calls.ts';
import type { DrainMove } from './drain-plan.ts';
import { planDrainWithReadySlaves } from './drain-slaves.ts';
import { warningAsProgress, workflowPlan } from './warnings.ts';
import { withdrawTraffic } from './withdraw-traffic.ts';

interface DrainOptions {
  node: string;
  /** Added to each Deploy request. */
  deployOptions: { sameCommit: boolean; wait?: boolean };
  listApps(): Promise<AppsReply>;
  /** Runs a Deploy. A caller that displays the progress itself resolves to an empty list. */
  deploy(request: DeployRequest, app: string): AsyncIterable<Progress> | Promise<Progress[]>;
  signal: AbortSignal;
}

/** Each move yields `started`, any number of `progress` events, and then `moved` or `failed`. */
export type DrainEvent = { move: DrainMove } & (
  | { kind: 'started' | 'moved' }
  | { kind: 'progress'; progress: Progress }
  | { kind: 'failed'; error: CoveyError }
);

/**
 * Cordons the node and removes it from DNS. This precedes the moves, so that no rebuild chooses the
 * node meanwhile.
 * @param waits whether to wait for the DNS update and the TTL
 */
export async function* prepareDrain(
  calls: Pick<ClusterCalls, 'call'>,
  { node, waits }: { node: string; waits: boolean },
  signal: AbortSignal,
): AsyncGenerator<{ message: string; isAboutCordon?: true } | { warning: Problem }> {
  await calls.call('Cordon', { node, cordon: 'drained' }, signal);
  yield {
    message: `${node} is cordoned until you run \`covey node uncordon ${node}\`.`,
    isAboutCordon: true,
  };
  yield* withdrawTraffic(calls, { node, waits }, signal);
}

/** The step of `prepareDrain`. No app can have its ID. */
const preparationStep = (node: string) => ({
  id: `cordon@${node}`,
  node,
  title: 'cordon the node and withdraw its traffic',
});

async function* preparationProgress(
  calls: ClusterCalls,
  node: string,
  signal: AbortSignal,
): AsyncGenerator<Progress> {
  const update = (state: StepProgress['state'], detail = '') =>
    ({ step: { ...preparationStep(node), state, detail } }) as Progress;
  yield update('RUNNING');
  try {
    for await (const event of prepareDrain(calls, { node, waits: true }, signal))
      yield 'warning' in event ? warningAsProgress('', event.warning) : update('RUNNING', event.message);
  } catch (thrown) {
    yield update('FAILED', asCoveyError(thrown).message);
    throw thrown;
  }
  yield update('DONE');
}

/** Moves the apps one at a time. Continues after a failed move, and throws only after an abort. */
export async function* runDrain(
  moves: readonly DrainMove[],
  { node, deployOptions, listApps, deploy, signal }: DrainOptions,
): AsyncGenerator<DrainEvent> {
  for (const move of moves) {
    const { app, repo, branch, from, to } = move;
    yield { move, kind: 'started' };
    try {
      // The earlier moves may have taken hours, and another user may have moved this app since.
      const role = from.master === node ? 'master' : 'slave';
      const current = (await listApps()).apps.find(({ name }) => name === app);
      if (current?.[role] === node) {
        if (current.master !== from.master)
          throw new CoveyError(
            'conflict',
            `${app} has moved to ${current.master} since the drain was planned.`,
            {
              hint: `Drain ${node} again.`,
            },
          );
        // With the same commit, a change of only the replica does not restart the app.
        const sameCommit = deployOptions.sameCommit || role === 'slave';
        const request = { repo, branch, ...to, ...deployOptions, sameCommit, requestId: randomUUID() };
        for await (const progress of await deploy(request, app)) yield { move, kind: 'progress', progress };
      }
      yield { move, kind: 'moved' };
    } catch (thrown) {
      if (signal.aborted) throw thrown;
      yield { move, kind: 'failed', error: asCoveyError(thrown) };
    }
  }
}

/** The request of the web UI. The fields correspond to the options of `covey node drain`. */
const drainRequestSchema = z.object({
  node: z.string().min(1),
  to: z.string().default(''),
  replicas: z.boolean().default(false),
});

/**
 * Plans a drain in the form of an operation, with one step per app.
 * @throws CoveyError as `planDrain`
 */
export async function planDrainOperation(
  { call }: Pick<ClusterCalls, 'call'>,
  request: object,
  signal: AbortSignal,
): Promise<{ plan: Plan; moves: readonly DrainMove[]; unplaced: string[] }> {
  const { node, ...options } = drainRequestSchema.parse(request);
  const [{ apps }, { nodes }] = await Promise.all([
    call<AppsReply>('Apps', {}, signal),
    call<NodesReply>('Nodes', {}, signal),
  ]);
  const {
    moves,
    replicas,
    services,
    unreadable,
    unplaced,
    warnings: separations,
  } = await planDrainWithReadySlaves({ call }, { node, ...options }, { apps, nodes }, signal);
  const notDrained = (subject: string, apps: readonly string[], reason: string) =>
    apps.length === 0
      ? []
      : [
          createWarning('node-not-drained', {
            node,
            subject,
            message: `${node} ${reason}: ${apps.join(', ')}.`,
          }),
        ];
  const warnings = [
    ...separations,
    ...notDrained('replicas', replicas, 'keeps the replicas of these apps'),
    ...notDrained('services', services, 'keeps running services of these apps, because of `covey.nodes`'),
    ...[...unreadable, ...unplaced].map(({ app, error }) =>
      createWarning('app-not-moved', {
        app,
        node,
        message: joinSentences([`${app} is not moved: ${error}`]),
      }),
    ),
  ];
  const steps = moves.map((move) => ({
    id: move.app,
    node: move.to.master,
    title: stepTitle(move),
    afterCommit: false,
  }));
  const preparation = { ...preparationStep(node), afterCommit: false };
  const plan = workflowPlan({ app: node, operation: 'drain', steps: [preparation, ...steps] }, warnings);
  return { plan, moves, unplaced: unplaced.map(({ app }) => app) };
}

const stepTitle = ({ app, from, to }: DrainMove): string =>
  from.master === to.master
    ? to.slave
      ? `move the replica of ${app} to ${to.slave}`
      : `stop replicating ${app}`
    : `move ${app} from ${from.master}${to.slave ? `, replica on ${to.slave}` : ''}`;

/**
 * Plans and runs a drain, and reports it as the progress of one operation. The apps keep their
 * running commits.
 * @throws CoveyError `failed` after the last move if any move failed
 */
export async function* runDrainOperation(
  calls: ClusterCalls,
  request: object,
  signal: AbortSignal,
): AsyncGenerator<Progress> {
  const { plan, moves, unplaced } = await planDrainOperation(calls, request, signal);
  const node = plan.app;
  yield { plan } as Progress;
  yield* preparationProgress(calls, node, signal);
  const failed = [...unplaced];
  for await (const event of runDrain(moves, {
    node,
    deployOptions: { sameCommit: true },
    listApps: () => calls.call('Apps', {}, signal),
    deploy: (deploy) => calls.deploy(deploy, signal),
    signal,
  })) {
    if (event.kind === 'failed') failed.push(event.move.app);
    yield* toProgress(event, node);
  }
  if (failed.length === 0) return;
  throw new CoveyError(
    'failed',
    `${failed.length} of ${moves.length + unplaced.length} apps are still on ${node}.`,
    {
      hint: `Fix the errors of ${failed.join(', ')}, then drain ${node} again to move the remaining apps.`,
    },
  );
}

function* toProgress(event: DrainEvent, node: string): Generator<Progress> {
  const { app, to } = event.move;
  const update = (state: StepProgress['state'], detail = '') =>
    ({ step: { id: app, node: to.master, title: stepTitle(event.move), state, detail } }) as Progress;
  if (event.kind === 'progress') {
    const { step } = event.progress;
    const warning = readProgressWarning(event.progress);
    if (step) yield update('RUNNING', `${step.title} on ${step.node}`);
    if (warning) yield warningAsProgress(app, { ...warning, message: `${app}: ${warning.message}` });
  } else if (event.kind === 'failed') {
    const { message, hint } = event.error;
    yield update('FAILED', message);
    yield warningAsProgress(
      app,
      createWarning('app-not-moved', {
        node,
        message: joinSentences([`${app} is not moved: ${message}`]),
        ...(hint && { fix: hint }),
      }),
    );
  } else yield update(event.kind === 'started' ? 'RUNNING' : 'DONE');
}
