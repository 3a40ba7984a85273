import { lockKey } from '../../app/keys.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { ReportStepProgress } from '../actions/action.ts';
import type { EngineContext } from '../context.ts';
import type { Journal } from '../journal.ts';
import type { Step } from '../plan.ts';
import type { Performer } from '../runner.ts';

type ClusterDeps = Pick<EngineContext, 'kv' | 'members'>;

/**
 * Call before a step is undone. If that undo restarts the app on the old master of a move, this stops
 * the containers on the new master first. They still run if an undo on that node has failed.
 *
 * A node that the cluster has lost is skipped, because it is off or stops the containers itself. See
 * `UncommittedGuard`. Errors: `unavailable` if a live node does not stop them.
 */
export async function preventSecondWriter(
  deps: ClusterDeps,
  { app, journal, performer }: { app: string; journal: Pick<Journal, 'started'>; performer: Performer },
  undone: Step,
  options: { signal: AbortSignal; report: ReportStepProgress },
): Promise<void> {
  const { action } = undone;
  if (action.kind !== 'stop' || !action.running || action.services !== undefined) return;
  const started = journal.started();
  // A plan that starts the new master first lets the app run on both nodes.
  const later = started.slice(started.findIndex(({ id }) => id === undone.id) + 1);
  const others = later.filter(({ node }) => node !== undone.node);
  const stop = others.flatMap((step) => stopStepFor(step) ?? []).at(-1);
  if (stop === undefined) return;
  const { node } = stop;
  try {
    await performer.run(stop, { ...options, results: new Map() });
  } catch (thrown) {
    if (await isLost(deps, app, node, options.signal)) return;
    const message = joinSentences([
      `The app stays stopped, because it may still be running on ${node}.`,
      asCoveyError(thrown).message,
      `Repair the peer or Docker on ${node}, or switch that machine off.`,
    ]);
    throw new CoveyError('unavailable', message, { cause: thrown });
  }
}

/**
 * Returns a step that stops the app if the given step starts all of it. Services that run on several
 * nodes do not count, because they have no replicated volume.
 */
function stopStepFor({ node, action }: Step): Step | undefined {
  if (action.kind !== 'script' && (action.kind !== 'start' || action.services !== undefined))
    return undefined;
  const { folder, project } = action;
  const stop = { kind: 'stop', folder, project, images: {}, running: false } as const;
  return { id: `stop@${node}`, node, title: 'stop the containers', afterCommit: false, action: stop };
}

/** Returns whether Consul reports the node as down, and this node is not the one that is cut off. */
async function isLost(deps: ClusterDeps, app: string, node: string, signal: AbortSignal): Promise<boolean> {
  try {
    if (liveMemberNames(await deps.members()).includes(node)) return false;
    await deps.kv.get(lockKey(app), { signal, consistent: true });
    return true;
  } catch {
    return false; // The caller reports why it cannot stop the app, and a peer with Consul retries.
  }
}
