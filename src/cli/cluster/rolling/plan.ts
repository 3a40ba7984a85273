import { asCoveyError } from '../../../lib/errors.ts';
import { unsupportedNodeProblems } from '../../../lib/peer-versions.ts';
import type { ClusterCalls } from '../../../workflows/calls.ts';
import { type Evacuation, planEvacuation } from '../../../workflows/rolling/evacuation.ts';
import { findClusterObstacles } from '../../../workflows/rolling/readiness.ts';
import type { RollingJob, RollingNode } from './job.ts';

/** `--json` prints this object. */
export interface RollingPlan {
  /** In the order of the work. */
  nodes: ({ node: string; work: string } & Evacuation)[];
  /** The reasons why the command cannot start. */
  problems: string[];
}

const MIN_VOTERS = 3;

/**
 * Plans a rolling command. A resumed run has no complete plan, because its node may still be down.
 * It makes the same checks when it reaches each node.
 */
export async function planRolling(
  job: RollingJob,
  {
    calls,
    all,
    pending,
    allowsDowntime,
    isResumed,
  }: {
    calls: ClusterCalls;
    all: readonly RollingNode[];
    pending: readonly RollingNode[];
    allowsDowntime: boolean;
    isResumed: boolean;
  },
  signal: AbortSignal,
): Promise<RollingPlan> {
  const nodes: RollingPlan['nodes'] = pending.map((target) => ({
    node: target.node.name,
    work: job.describe(target),
    moves: [],
    staying: [],
  }));
  const unsupported = unsupportedNodeProblems(
    all.map(({ node, facts }) => ({ name: node.name, version: node.version || facts.version })),
  );
  if (unsupported.length > 0) return { nodes, problems: unsupported };
  const problems = pending.flatMap((target) => job.problem(target) ?? []);
  if (isResumed || pending.length === 0) return { nodes, problems };
  problems.push(...(await findClusterObstacles(calls, signal)));
  for (const entry of problems.length === 0 ? nodes : []) {
    try {
      Object.assign(entry, await planEvacuation(calls, entry.node, signal));
    } catch (thrown) {
      if (asCoveyError(thrown).code !== 'refused') throw thrown;
      problems.push(asCoveyError(thrown).message);
    }
  }
  const voters = all.filter(({ node }) => node.voter).length;
  const downtime = [
    ...(voters < MIN_VOTERS
      ? ['Consul has fewer than three voters, so it has no majority while one restarts.']
      : []),
    ...nodes.flatMap(({ node, staying }) =>
      staying.map(({ app }) => `${app} cannot move off ${node}, so it would be interrupted.`),
    ),
  ];
  if (!allowsDowntime)
    problems.push(...downtime.map((text) => `${text} To accept that, pass \`--allow-downtime\`.`));
  return { nodes, problems };
}

export const rollingPlanLines = ({ nodes }: RollingPlan): string[] =>
  nodes.flatMap(({ node, work, moves, staying }) => [
    `${node}: ${work}`,
    ...moves.map(({ app, to }) => `  ${app} moves to ${to.master} and back`),
    ...staying.map(({ app, reason }) => `  ${app} stays: ${reason}`),
  ]);
