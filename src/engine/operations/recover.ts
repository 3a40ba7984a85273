import { withRecoveredOperation } from '../../app/history.ts';
import { APP_PREFIX, JOURNAL_PREFIX, lockKey } from '../../app/keys.ts';
import { parseRecord } from '../../app/record.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { untilKeyExists } from '../../consul/kv.ts';
import type { Lock, Locks } from '../../consul/lock.ts';
import type { Member } from '../../consul/members.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { problemText } from '../../lib/problem.ts';
import { poll } from '../../lib/retry.ts';
import { stepKindOf } from '../actions/table.ts';
import type { EngineContext } from '../context.ts';
import { type Journal, openJournal, readJournal, startedStepsOf, unfinishedSteps } from '../journal.ts';
import type { Step } from '../plan.ts';
import {
  isUndoneIndependently,
  type Performer,
  runStepAfterCommit,
  type StepChange,
  undoSteps,
} from '../runner.ts';
import { createCoordinator } from './coordinate.ts';
import { isFromOlderBackup, loadLastKnown } from './known-record.ts';
import { updateHistory } from './log.ts';
import { deferRenameUndo } from './pending-rename.ts';

interface Recovery {
  app: string;
  lock: Lock;
  /**
   * If true, recovery waits for all nodes. Before a new operation, it waits only for the master,
   * because the other nodes clean up automatically when they return.
   */
  waitsForAllNodes: boolean;
  /** If true, recovery does not even wait for the master, since a failover replaces its data. */
  isMasterLost: boolean;
  /**
   * The journal of a failover, which inherits the undos of the nodes that are down. If the failover
   * does not commit, a master that returns must not run the app on half-done steps.
   */
  successor?: Pick<Journal, 'inherit'> | undefined;
  performer: Performer;
  onChange: (change: StepChange) => void;
  logger: Logger;
}

/**
 * Undoes the started steps of an interrupted operation, or finishes it if it was committed. Runs
 * under the app's lock, before any new operation. Errors: `unavailable` if recovery is incomplete,
 * in which case it is retried later.
 */
export async function recoverOperation(
  deps: EngineContext,
  { app, lock, waitsForAllNodes, isMasterLost, successor, performer, onChange, logger }: Recovery,
): Promise<void> {
  const interrupted = await readJournal(deps.kv, app, lock.signal);
  if (!interrupted) return;
  const { entry } = interrupted;
  const journal = openJournal(deps.kv, lock.guard, app, interrupted);
  const { requestId, coordinator, committed } = entry;
  // Read the record first: that read publishes this node's last known record if Consul lacks it.
  const stored = await deps.kv.get(`${APP_PREFIX}${app}`, { signal: lock.signal, consistent: true });
  if (!entry.anew && isFromOlderBackup(await loadLastKnown(deps, app, lock.signal))) {
    // That operation ended before the current release was deployed.
    logger.warn(
      { request: requestId },
      `Discarding the journal of a ${entry.operation}, because it comes from an older backup of Consul`,
    );
    await journal.close();
    return;
  }
  logger.warn(
    { request: requestId, coordinator },
    `${committed ? 'Finishing' : 'Undoing'} an interrupted ${entry.operation}`,
  );
  const generation = stored?.modifyIndex ?? 0;
  const members = await deps.members();
  const hasLeft = departedNodeFilter(app, stored?.value, members);
  const context = { app, requestId, lock, existing: undefined, change: null, performer, journal, generation };
  const options = {
    performer: createCoordinator(deps, context).performer,
    onChange,
    undoTimeoutMs: deps.timeouts.undo,
    journal,
    signal: lock.signal,
  };
  const live = liveMemberNames(members);
  let undoRemarks: string[] = [];
  let owed: Step[] = [];
  const master = stored && masterOf(app, stored.value);
  if (committed) {
    let isFinished = true;
    let awaitsMaster = false;
    const results = new Map(Object.entries(entry.results));
    // A failover must not wait for a connection to the lost master to time out at each step.
    const isSkipped = (node: string) =>
      hasLeft(node) || (isMasterLost && !live.includes(node) && entry.operation !== 'rename');
    for (const step of unfinishedSteps(entry).filter(
      (each) => isUndoneByCoordinator(each) || !isSkipped(each.node),
    )) {
      const { failed, warnings, isUnavailable } = await runStepAfterCommit(step, options, results);
      for (const warning of warnings) logger.warn(problemText(warning));
      if (failed) isFinished = false;
      // Without its steps, the master could go on serving the previous release.
      if (isUnavailable && step.node === master && !isMasterLost) awaitsMaster = true;
    }
    // No node cleans up after a rename automatically, and a new app would inherit the snapshots.
    if (!isFinished && (waitsForAllNodes || awaitsMaster || entry.operation === 'rename'))
      throw new CoveyError('unavailable', `An earlier ${entry.operation} of ${app} is not finished yet.`, {
        hint: "Check this peer's log for the remaining steps and their nodes. covey retries them automatically.",
      });
  } else {
    const isAwaited = (node: string) =>
      !hasLeft(node) &&
      (waitsForAllNodes ||
        live.includes(node) ||
        (!isMasterLost && (master === undefined || node === master)));
    const started = startedStepsOf(entry).filter(
      ({ step }) => isUndoneByCoordinator(step) || isAwaited(step.node),
    );
    const skipped = startedStepsOf(entry)
      .map(({ step }) => step)
      .filter(({ node }) => !isAwaited(node) && !hasLeft(node));
    const { problems, remarks } = await undoSteps(started, options);
    for (const remark of remarks) logger.warn(remark);
    undoRemarks = remarks;
    if (problems.length > 0) {
      const message = `An earlier ${entry.operation} of ${app} is not fully undone yet. ${joinSentences(problems)}`;
      const hint = 'Bring these nodes back, or fix the cause on them. covey retries the undo automatically.';
      throw new CoveyError('unavailable', message, { hint });
    }
    await deferRenameUndo({ kv: deps.kv, logger }, { app, lock, entry }, skipped);
    owed = skipped.filter((step) => !isUndoneByCoordinator(step) && stepKindOf(step.action).undo !== null);
  }
  // Update the history before deleting the journal. After a crash in between, the next recovery
  // writes the same entry.
  const { operation, draft = null } = entry;
  const ended = { id: requestId, coordinator, committed, operation, draft, remarks: undoRemarks };
  await updateHistory({ kv: deps.kv, logger, app, guard: lock.guard }, (history) =>
    withRecoveredOperation(history, { ...ended, endedBy: deps.node, at: Date.now() }),
  );
  if (!successor || owed.length === 0) return journal.close();
  // The undos above have written the journal, so its index has changed.
  await successor.inherit((await readJournal(deps.kv, app, lock.signal)) ?? interrupted, owed);
}

/**
 * Returns whether the coordinator ran the step on a node's behalf and can undo it, such as a hold.
 * Such a step is undone even if recovery skips the node, because nothing else would undo it. If
 * recovery waits for the node, `undoSteps` decides which steps wait with it.
 */
function isUndoneByCoordinator({ action }: Step): boolean {
  const { by, undo } = stepKindOf(action);
  return by === 'coordinator' && undo !== null;
}

/**
 * Returns a predicate for nodes that have left the cluster. Recovery skips them, because they never
 * return, or return empty. The app's master is never skipped, because it has the data. If the
 * master is unknown, no node is skipped.
 */
function departedNodeFilter(
  app: string,
  record: string | undefined,
  members: readonly Member[],
): (node: string) => boolean {
  const master = record === undefined ? '' : masterOf(app, record);
  const departed = members.filter(({ state }) => state === 'left').map(({ name }) => name);
  return (node) => master !== undefined && node !== master && departed.includes(node);
}

/** Returns undefined if the record is unreadable, in which case its nodes are unknown. */
function masterOf(app: string, value: string): string | undefined {
  try {
    return parseRecord(app, value).master;
  } catch {
    return undefined; // the next deploy of the app reports the error
  }
}

/**
 * Polling is frequent, because clients may be waiting on a dead coordinator's operation. An
 * operation that cannot be recovered yet is retried less often.
 */
const RECOVERY_INTERVALS = { pollMs: 1_000, retryMs: 5_000 };

/**
 * Continuously recovers the operations of dead coordinators. Every peer runs this loop, and the
 * app's lock decides which one recovers an operation.
 * @param intervals overridden by tests
 */
export async function recoverAbandonedOperations(
  deps: Pick<EngineContext, 'kv' | 'members' | 'logger'> & { locks: Pick<Locks, 'holder'> },
  recoverApp: (app: string, signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
  intervals = RECOVERY_INTERVALS,
): Promise<void> {
  /** When this node last tried to recover each app, as a `performance.now()` value. */
  const lastAttempts = new Map<string, number>();
  const recoverAll = async () => {
    const entries = await deps.kv.list(JOURNAL_PREFIX, { signal });
    const apps = entries.map(({ key }) => key.slice(JOURNAL_PREFIX.length));
    for (const app of lastAttempts.keys()) if (!apps.includes(app)) lastAttempts.delete(app);
    if (apps.length === 0) await untilKeyExists(deps.kv, JOURNAL_PREFIX, signal);
    for (const app of apps) {
      const last = lastAttempts.get(app);
      if (last !== undefined && performance.now() - last < intervals.retryMs) continue;
      try {
        if ((await deps.locks.holder(lockKey(app), signal)) !== undefined) continue;
        if (!(await canMakeProgress(deps, app, signal))) continue;
        lastAttempts.set(app, performance.now());
        await recoverApp(app, signal);
        lastAttempts.delete(app);
      } catch (thrown) {
        const error = asCoveyError(thrown);
        // `locked` means that another peer was faster.
        if (error.code !== 'locked') deps.logger.warn({ app }, error.message);
      }
    }
  };
  await poll(recoverAll, { intervalMs: intervals.pollMs, waitsFirst: true }, signal);
}

/**
 * Returns whether recovery can make progress: a remaining step's node is alive, or no node is
 * needed. Otherwise the lock stays free, so that a failover can start.
 */
async function canMakeProgress(
  deps: Pick<EngineContext, 'kv' | 'members'>,
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  const interrupted = await readJournal(deps.kv, app, signal);
  if (!interrupted) return false;
  const { entry } = interrupted;
  const steps = entry.committed ? unfinishedSteps(entry) : startedStepsOf(entry).map(({ step }) => step);
  const members = await deps.members();
  const live = liveMemberNames(members);
  const stored = await deps.kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
  const hasLeft = departedNodeFilter(app, stored?.value, members);
  return (
    steps.every(({ node }) => hasLeft(node)) ||
    steps.some((step) => isUndoneIndependently(step) || live.includes(step.node))
  );
}
