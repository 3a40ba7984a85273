// A failover starts the recorded release, as an undo does. The slave may therefore receive exactly the
// data that an undo of the running or interrupted operation would leave.

import { keptDataSchema } from '../../../engine/actions/partial/kept-data.ts';
import { type JournalEntry, startedStepsOf, unfinishedSteps } from '../../../engine/journal.ts';
import type { Action, ActionKind } from '../../../engine/plan.ts';
import { snapshotResult } from '../../../engine/results.ts';

/** The volumes that an undo would remove. If it would restore any, nothing is replicated. */
export type PendingReverts = readonly string[];

/**
 * The steps that replace no existing volume, and whose undo restores none. The containers that they
 * start make lasting writes, unless a `snapshot` step precedes them.
 */
const DATA_KEEPING_STEPS: ReadonlySet<ActionKind> = new Set([
  'admit',
  'balance',
  'baseline',
  'beside',
  'build',
  'certificates',
  'check',
  'clone',
  'command',
  'commit',
  'compare',
  'copy',
  'create',
  'databases',
  'drain',
  'expect',
  'fence',
  'fetch',
  'file-conflicts',
  'files',
  'halt',
  'health',
  'hold',
  'image-volumes',
  'inspect',
  'keep',
  'links',
  'maintenance',
  'pause-clients',
  'prepare',
  'register',
  'rename-prepare',
  'rename-secrets',
  'restart',
  'resume',
  'retain',
  'seed',
  'send',
  'stand-in',
  'start',
  'stop',
  'survey',
  'writes',
] as const);

const partialSnapshotResult = snapshotResult.extend({ keptData: keptDataSchema });

/**
 * Returns what an undo of the operation would revert among an app's `volumes` on its master `node`.
 * Returns null if replication must pause.
 */
export function pendingRevertsOf(
  entry: JournalEntry,
  node: string,
  volumes: readonly string[],
): PendingReverts | null {
  // A promotion would make older data the newest set.
  if (entry.committed)
    return unfinishedSteps(entry).some(({ action }) => action.kind === 'promote') ? null : [];
  if (isDataLeaving(entry, node)) return null;
  const reverts = startedStepsOf(entry)
    .filter(({ step }) => step.node === node)
    .map(({ step, result }) => revertsOfStep(step.action, result, volumes));
  if (reverts.includes(null)) return null;
  return volumes.filter((volume) => reverts.flat().includes(volume));
}

/** Whether another node is becoming the master, so that no replica may supersede the data that it adopts. */
export function isDataLeaving(entry: JournalEntry, node: string): boolean {
  if (!entry.steps.some((step) => step.action.kind === 'adopt' && step.node !== node)) return false;
  const stop = entry.steps.find((step) => step.action.kind === 'stop' && step.node === node);
  // The undo of a move restarts the app here even if the new master is down and cannot undo its steps.
  if (stop && entry.begun.includes(stop.id)) return true;
  const isMove = stop?.action.kind === 'stop' && stop.action.movesTo !== undefined;
  return !isMove && startedStepsOf(entry).some(({ step }) => ['fence', 'adopt'].includes(step.action.kind));
}

/**
 * Returns the new master if the operation has moved the app away from `node` and is committed. That
 * node has every write that the app has made here. Returns undefined for a failover, which stops nothing.
 */
export function committedMoveTargetOf(entry: JournalEntry, node: string): string | undefined {
  const stop = entry.steps.find((step) => step.action.kind === 'stop' && step.node === node)?.action;
  return entry.committed && stop?.kind === 'stop' ? stop.movesTo : undefined;
}

function revertsOfStep(action: Action, result: unknown, volumes: readonly string[]): PendingReverts | null {
  const isOwn = (volume: string) => volumes.includes(volume);
  if (action.kind === 'snapshot') return action.volumes.some(isOwn) ? revertsOfSnapshot(result) : [];
  if (action.kind === 'restore')
    return Object.keys({ ...action.snapshots, ...action.of?.volumes }).some(isOwn) ? null : [];
  if (!DATA_KEEPING_STEPS.has(action.kind)) return null;
  return 'newVolumes' in action ? action.newVolumes : [];
}

/** After a snapshot, an undo retains new writes only if they may be those of a kept service. */
function revertsOfSnapshot(result: unknown): PendingReverts | null {
  return partialSnapshotResult.safeParse(result).data?.keptData.reachable.length ? [] : null;
}
