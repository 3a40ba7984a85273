import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { AppsReply__Output as AppsReply } from '../generated/covey/v1/AppsReply.ts';
import type { NodesReply__Output as NodesReply } from '../generated/covey/v1/NodesReply.ts';
import type { Plan__Output as Plan } from '../generated/covey/v1/Plan.ts';
import type { Progress__Output as Progress } from '../generated/covey/v1/Progress.ts';
import type { StepProgress__Output as StepProgress } from '../generated/covey/v1/StepProgress.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { createWarning, readProgressWarning } from '../lib/warnings.ts';
import { type Move, planDrain } from './drain-plan.ts';
import { planWarnings, warned } from './warnings.ts';

/** What the pages ask for; as options of `covey drain`. */
const wanted = z.object({
  node: z.string().min(1),
  to: z.string().default(''),
  replicas: z.boolean().default(false),
});

/** The cluster, as what is made of several operations works with it. */
export interface Calls {
  /** The one answer of a call. */
  ask<Reply>(method: string, request: object, signal: AbortSignal): Promise<Reply>;
  deploy(request: object, signal: AbortSignal): AsyncIterable<Progress>;
}

/**
 * What `covey drain` does, as an operation whose steps are the apps.
 * @throws CoveyError as `planDrain`
 */
export async function drainSteps(
  { ask }: Pick<Calls, 'ask'>,
  request: object,
  signal: AbortSignal,
): Promise<{ plan: Plan; moves: readonly Move[] }> {
  const { node, ...options } = wanted.parse(request);
  const [{ apps }, { nodes }] = await Promise.all([
    ask<AppsReply>('Apps', {}, signal),
    ask<NodesReply>('Nodes', {}, signal),
  ]);
  const { moves, replicas, services, unreadable } = planDrain({ node, ...options }, { apps, nodes });
  const stays = (subject: string, apps: readonly string[], what: string) =>
    apps.length === 0
      ? []
      : [
          createWarning('node-not-drained', {
            node,
            subject,
            message: `${node} ${what}: ${apps.join(', ')}.`,
          }),
        ];
  const warnings = [
    ...stays('replicas', replicas, 'keeps the replicas of these apps'),
    ...stays('services', services, 'keeps running services of these apps, because of `covey.nodes`'),
    ...unreadable.map(({ app, error }) =>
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
    title: titleOf(move),
    afterCommit: false,
  }));
  const about = { app: node, operation: 'drain', snapshots: [], target: '', from: '', expected: null };
  return { plan: { ...about, steps, ...planWarnings(warnings) }, moves };
}

const titleOf = ({ app, from, to }: Move): string =>
  from.master === to.master
    ? to.slave
      ? `move the replica of ${app} to ${to.slave}`
      : `stop replicating ${app}`
    : `move ${app} from ${from.master}${to.slave ? `, replica on ${to.slave}` : ''}`;

/**
 * Moves one app after the other. Where one fails the others are moved all the same, and the end
 * says so.
 */
export async function* drain(calls: Calls, request: object, signal: AbortSignal): AsyncGenerator<Progress> {
  const { plan, moves } = await drainSteps(calls, request, signal);
  const said = (progress: Partial<Progress>) => progress as Progress;
  yield said({ plan });
  const failed: string[] = [];
  for (const move of moves) {
    const about = { id: move.app, node: move.to.master, title: titleOf(move) };
    const step = (state: 'RUNNING' | 'DONE' | 'FAILED', detail = '') =>
      said({ step: { ...about, state, detail } as StepProgress });
    yield step('RUNNING');
    try {
      if (await isThere(calls, move, plan.app, signal)) {
        const { repo, branch, to } = move;
        const deploy = { repo, branch, ...to, sameCommit: true, requestId: randomUUID() };
        for await (const progress of calls.deploy(deploy, signal)) {
          const { step: its } = progress;
          const warning = readProgressWarning(progress);
          if (its) yield step('RUNNING', `${its.title} on ${its.node}`);
          if (warning) yield warned(move.app, { ...warning, message: `${move.app}: ${warning.message}` });
        }
      }
      yield step('DONE');
    } catch (thrown) {
      if (signal.aborted) throw thrown;
      failed.push(move.app);
      const { message, hint } = asCoveyError(thrown);
      yield step('FAILED', message);
      const text = {
        message: joinSentences([`${move.app} is not moved: ${message}`]),
        ...(hint && { fix: hint }),
      };
      yield warned(move.app, createWarning('app-not-moved', { node: plan.app, ...text }));
    }
  }
  if (failed.length === 0) return;
  throw new CoveyError('failed', `${failed.length} of ${moves.length} apps are still on ${plan.app}.`, {
    hint: `Fix the errors of ${failed.join(', ')}, then drain ${plan.app} again to move the remaining apps.`,
  });
}

/** The moves before may have taken hours, and somebody else may have moved the app. */
async function isThere(
  { ask }: Calls,
  { app, from }: Move,
  node: string,
  signal: AbortSignal,
): Promise<boolean> {
  const { apps } = await ask<AppsReply>('Apps', {}, signal);
  const role = from.master === node ? 'master' : 'slave';
  return apps.some((each) => each.name === app && each[role] === node);
}
