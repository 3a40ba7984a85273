// Moves apps off a node without an operator's review, and therefore only if all their data moves too.
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { AppsReply__Output as AppsReply } from '../../generated/covey/v1/AppsReply.ts';
import type { NodesReply__Output as NodesReply } from '../../generated/covey/v1/NodesReply.ts';
import type { PlanReply__Output as PlanReply } from '../../generated/covey/v1/PlanReply.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import { readProgressWarning, readWarnings } from '../../lib/warnings.ts';
import { dependsOn, providersFirst, sharingGroups } from '../../placement/sharing.ts';
import type { ClusterCalls } from '../calls.ts';
import { runDrain } from '../drain.ts';
import { assertQuorumSurvives, type DrainMove } from '../drain-plan.ts';
import { planDrainWithReadySlaves } from '../drain-slaves.ts';

export interface Evacuation {
  moves: DrainMove[];
  /** The running apps that cannot leave the node. */
  staying: { app: string; reason: string }[];
}

/**
 * Plans the moves of a node's running apps.
 * @throws CoveyError `refused` if a quorum service needs the node
 */
export async function planEvacuation(
  calls: ClusterCalls,
  node: string,
  signal: AbortSignal,
): Promise<Evacuation> {
  const { apps } = await calls.call<AppsReply>('Apps', {}, signal);
  const { nodes } = await calls.call<NodesReply>('Nodes', {}, signal);
  assertQuorumSurvives(node, { apps, nodes });
  const running = apps.filter(({ state }) => state !== 'stopped');
  const own = running.filter(({ master, even }) => master === node && !even);
  const hasTarget = nodes.some(({ name, state, witness }) => name !== node && state === 'alive' && !witness);
  const drain = hasTarget
    ? await planDrainWithReadySlaves(
        calls,
        { node, to: '', replicas: false },
        { apps: running, nodes },
        signal,
      )
    : undefined;
  const evacuation: Evacuation = { moves: [], staying: [] };
  for (const app of providersFirst(own)) {
    const move = drain?.moves.find((each) => each.app === app.name);
    const unplaced = drain?.unplaced.find((each) => each.app === app.name)?.error;
    const followsProvider = own.some((other) => dependsOn(app, other));
    const reason = move
      ? await moveObstacle(calls, app, move, signal, followsProvider)
      : (unplaced ?? (app.error || 'No other node can run it.'));
    if (reason !== undefined) evacuation.staying.push({ app: app.name, reason });
    else if (move) evacuation.moves.push(move);
  }
  for (const group of sharingGroups(own)) keepTogether(group, evacuation);
  return evacuation;
}

/** Apps that share a resource move only if all of them move to the same node. */
function keepTogether(group: readonly App[], evacuation: Evacuation): void {
  const names = group.map(({ name }) => name);
  const moves = evacuation.moves.filter(({ app }) => names.includes(app));
  if (moves.length === group.length && new Set(moves.map(({ to }) => to.master)).size === 1) return;
  evacuation.moves = evacuation.moves.filter((move) => !moves.includes(move));
  for (const { app } of moves) {
    const others = names.filter((name) => name !== app).join(', ');
    const reason = `It shares a network, a volume or a container with ${others}, and they cannot move together.`;
    evacuation.staying.push({ app, reason });
  }
}

/**
 * Returns why the app cannot move with all its data, or undefined if it can.
 * @param followsProvider an app whose resources it uses will have moved by then
 */
export async function moveObstacle(
  calls: ClusterCalls,
  { unreplicated }: Pick<App, 'unreplicated'>,
  { repo, branch, to }: DrainMove,
  signal: AbortSignal,
  followsProvider = false,
): Promise<string | undefined> {
  if (unreplicated.length > 0) return `Its data in ${unreplicated.join(', ')} is not replicated.`;
  try {
    // Records of older versions do not list unreplicated data, but a plan finds it.
    const deploy = { repo, branch, ...to, sameCommit: true, wait: true };
    const reply = await calls.call<PlanReply>('Plan', { deploy }, signal);
    const warning = [...readWarnings(reply), ...readWarnings(reply.plan ?? {})].find(leavesDataBehind);
    return warning && `A move would not include all its data. ${warning.message}`;
  } catch (thrown) {
    const { code, message, reason } = asCoveyError(thrown);
    if (followsProvider && reason === 'provider-elsewhere') return undefined;
    if (code === 'refused' || code === 'invalid') return singleLine(message);
    throw thrown;
  }
}

const DATA_WARNINGS = [
  'data-not-replicated',
  'volume-not-moved',
  'release-directory-writable',
  'unprotected-writes',
];

const leavesDataBehind = ({ reason }: Problem): boolean => DATA_WARNINGS.includes(reason);

/** Moves an app at its running commit, unless it has already left the move's source. */
export async function moveApp(
  calls: ClusterCalls,
  move: DrainMove,
  report: (message: string) => void,
  signal: AbortSignal,
): Promise<void> {
  report(`Moving ${move.app} to ${move.to.master}.`);
  for await (const event of runDrain([move], {
    node: move.from.master,
    deployOptions: { sameCommit: true, wait: true },
    listApps: () => calls.call('Apps', {}, signal),
    deploy: (request) => calls.deploy(request, signal),
    signal,
  })) {
    if (event.kind === 'failed') throw event.error;
    const warning = event.kind === 'progress' && readProgressWarning(event.progress);
    if (warning) report(`warning: ${problemText(warning)}`);
  }
}
