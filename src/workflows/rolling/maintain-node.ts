// One node's part of a rolling upgrade or reboot.
import { z } from 'zod';
import type { AppsReply__Output as AppsReply } from '../../generated/covey/v1/AppsReply.ts';
import type { NodesReply__Output as NodesReply } from '../../generated/covey/v1/NodesReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { problemText } from '../../lib/problem.ts';
import type { ClusterCalls } from '../calls.ts';
import { prepareDrain } from '../drain.ts';
import { moveApp, planEvacuation } from './evacuation.ts';
import {
  findClusterObstacles,
  findFailedChecks,
  listUnavailableNodes,
  type WaitOptions,
  waitUntilClear,
} from './readiness.ts';

const appNodes = z.object({ master: z.string(), slave: z.string() });

/** What a later run needs to finish the node. Each change to the cluster is saved before it is made. */
export const nodeProgressSchema = z.object({
  node: z.string(),
  /** The node's cordon and its failed doctor checks before the maintenance. */
  cordon: z.string(),
  failedChecks: z.array(z.string()),
  moves: z.array(
    z.object({ app: z.string(), repo: z.string(), branch: z.string(), from: appNodes, to: appNodes }),
  ),
  isWorkDone: z.boolean(),
});
type NodeProgress = z.output<typeof nodeProgressSchema>;

type Report = (message: string) => void;

export interface NodeMaintenance extends Omit<WaitOptions, 'report'> {
  node: string;
  calls: ClusterCalls;
  allowsDowntime: boolean;
  /** The progress of an interrupted run on this node. */
  resumed: NodeProgress | undefined;
  save(progress: NodeProgress): Promise<void>;
  /** Runs `work` as a named step of the output. */
  step<T>(name: string, description: string, work: (report: Report) => Promise<T>): Promise<T>;
  /**
   * Upgrades or reboots the node. It may run again after an interruption. It must call
   * `waitForOthers` directly before each disruptive action.
   */
  work(context: { isEmpty: boolean; waitForOthers(report: Report): Promise<void> }): Promise<void>;
}

/** Drains a node, does the work, waits until the node is healthy, and moves its apps back. */
export async function maintainNode(maintenance: NodeMaintenance): Promise<void> {
  const { node, calls, resumed, save, step, signal } = maintenance;
  const progress =
    resumed ??
    (await step('check', 'wait until the cluster is healthy', (report) => begin(maintenance, report)));
  if (!progress.isWorkDone) {
    // An interrupted upgrade can leave a node unavailable until the upgrade is repeated.
    const isUp = !(await listUnavailableNodes(calls, signal)).includes(node);
    const isEmpty =
      isUp &&
      (await step('drain', 'withdraw the traffic and move the apps', (report) =>
        drain(maintenance, progress, report),
      ));
    if (!isUp) await assertAppsHaveLeft(maintenance);
    const findObstacles = async () =>
      isUp
        ? findClusterObstacles(calls, signal)
        : (await listUnavailableNodes(calls, signal))
            .filter((other) => other !== node)
            .map((other) => `${other} is unavailable.`);
    await maintenance.work({
      isEmpty,
      waitForOthers: (report) => waitUntilClear(findObstacles, { ...maintenance, report }),
    });
    await save({ ...progress, isWorkDone: true });
  }
  await step('health', 'wait until the node is healthy and the replicas are current', (report) =>
    waitForNode(maintenance, progress, report),
  );
  await step('return', 'move the apps back', (report) => moveBack(maintenance, progress, report));
}

const waitForCluster = (maintenance: NodeMaintenance, report: Report): Promise<void> =>
  waitUntilClear(() => findClusterObstacles(maintenance.calls, maintenance.signal), {
    ...maintenance,
    report,
  });

async function begin(maintenance: NodeMaintenance, report: Report): Promise<NodeProgress> {
  const { node, calls, signal } = maintenance;
  await waitForCluster(maintenance, report);
  const { nodes } = await calls.call<NodesReply>('Nodes', {}, signal);
  const failedChecks = (await findFailedChecks(calls, node, signal)).map(({ check }) => check);
  const cordon = nodes.find(({ name }) => name === node)?.cordon ?? '';
  const progress = { node, cordon, failedChecks, moves: [], isWorkDone: false };
  await maintenance.save(progress);
  return progress;
}

/** Adds the moves to `progress`. Returns true if no running app is left on the node. */
async function drain(maintenance: NodeMaintenance, progress: NodeProgress, report: Report): Promise<boolean> {
  const { node, calls, allowsDowntime, signal } = maintenance;
  await waitForCluster(maintenance, report);
  for await (const event of prepareDrain(calls, { node, waits: true }, signal))
    if ('warning' in event) report(`warning: ${problemText(event.warning)}`);
    else if (!event.isAboutCordon) report(event.message);
  // The plan is repeated, because a user may deploy to the node while its apps are moving.
  for (;;) {
    const { moves, staying } = await planEvacuation(calls, node, signal);
    if (staying.length > 0 && !allowsDowntime)
      throw new CoveyError(
        'refused',
        `Cannot move all apps off ${node}:\n  ${staying.map(({ app, reason }) => `${app}: ${reason}`).join('\n  ')}`,
        {
          hint: 'Fix these problems, or pass `--allow-downtime`.',
        },
      );
    if (moves.length === 0) return staying.length === 0;
    for (const move of moves) {
      progress.moves = [...progress.moves.filter(({ app }) => app !== move.app), move];
      await maintenance.save(progress);
      await moveApp(calls, move, report, signal);
    }
  }
}

/** A node whose peer is unreachable may still serve the apps that have not been moved. */
async function assertAppsHaveLeft({ node, calls, allowsDowntime, signal }: NodeMaintenance): Promise<void> {
  const { apps } = await calls.call<AppsReply>('Apps', {}, signal);
  const remaining = apps.filter(({ master, even, state }) => master === node && !even && state !== 'stopped');
  if (remaining.length === 0 || allowsDowntime) return;
  throw new CoveyError(
    'unavailable',
    `${node} is unavailable, and is still the master of ${remaining.map(({ name }) => name).join(', ')}.`,
    {
      hint: 'Run the command again when `covey node list` shows the node as alive, or pass `--allow-downtime`.',
    },
  );
}

async function waitForNode(
  maintenance: NodeMaintenance,
  { failedChecks, cordon }: NodeProgress,
  report: Report,
): Promise<void> {
  const { node, calls, signal } = maintenance;
  const findObstacles = async () => {
    const failed = (await findFailedChecks(calls, node, signal)).filter(
      ({ check }) => !failedChecks.includes(check),
    );
    if (failed.length > 0) return failed.map(({ check, found }) => `${node}, ${check}: ${found}`);
    // This precedes the wait for replicas, because a rebuild may need the node. It is retried like the checks.
    await restoreCordon(maintenance, cordon);
    return [];
  };
  await waitUntilClear(findObstacles, { ...maintenance, report });
  await waitForCluster(maintenance, report);
}

/** Returns the node to DNS. An operator's cordon stays, or a replica rebuild could choose the node. */
async function restoreCordon({ node, calls, signal }: NodeMaintenance, cordon: string): Promise<void> {
  if (cordon === 'drained') return;
  const set = (value: string) => calls.call('Cordon', { node, cordon: value }, signal);
  await set(cordon === '' ? 'none' : 'undrained');
  if (cordon !== '') await set(cordon);
}

async function moveBack(
  maintenance: NodeMaintenance,
  { moves }: NodeProgress,
  report: Report,
): Promise<void> {
  const { node, calls, signal } = maintenance;
  for (const move of moves) {
    const app = (await calls.call<AppsReply>('Apps', {}, signal)).apps.find(({ name }) => name === move.app);
    if (app === undefined || app.master === node) continue;
    const { nodes } = await calls.call<NodesReply>('Nodes', {}, signal);
    const isSlaveGone =
      move.from.slave !== '' &&
      !nodes.some(({ name, state }) => name === move.from.slave && state === 'alive');
    const to = { master: node, slave: isSlaveGone ? app.master : move.from.slave };
    // A user may have moved, stopped or redeployed the app in the meantime.
    if (app.master !== move.to.master || app.state === 'stopped' || app.unreplicated.length > 0)
      report(`${app.name} stays on ${app.master}, because it has changed since it left ${node}.`);
    else await moveApp(calls, { ...move, from: move.to, to }, report, signal);
  }
  await waitForCluster(maintenance, report);
}
