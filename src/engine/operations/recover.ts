import { withSettled } from '../../app/history.ts';
import { APP_PREFIX, JOURNAL_PREFIX, lockKey } from '../../app/keys.ts';
import { parseRecord } from '../../app/record.ts';
import { liveNames } from '../../cluster/view.ts';
import type { Lock, Locks } from '../../consul/lock.ts';
import type { Member } from '../../consul/members.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { problemText } from '../../lib/problem.ts';
import { sleepOrThrow } from '../../lib/sleep.ts';
import { kindOf } from '../actions/table.ts';
import type { EngineContext } from '../context.ts';
import { begunOf, journalOf, readJournal, unfinished } from '../journal.ts';
import type { Step } from '../plan.ts';
import { finishStep, isUndoneAlone, type Performer, type StepChange, undoAll } from '../runner.ts';
import { coordinate } from './coordinate.ts';
import { isOfBackup, loadKnown } from './known-record.ts';
import { noteOperation } from './log.ts';

interface Recovery {
  app: string;
  lock: Lock;
  /**
   * What is left waits for all nodes. Before a new operation it waits for the master alone: the
   * others leave the app to it by themselves when they are back.
   */
  isAll: boolean;
  /** Not even for the master: another node takes over from its replica. */
  isMasterLost: boolean;
  performer: Performer;
  onChange: (change: StepChange) => void;
  logger: Logger;
}

/**
 * Under the app's lock, before anything new: undoes what an earlier operation had begun, or
 * finishes what it had committed. Errors: `unavailable` where not all could be; it is tried again.
 */
export async function recover(
  deps: EngineContext,
  { app, lock, isAll, isMasterLost, performer, onChange, logger }: Recovery,
): Promise<void> {
  const left = await readJournal(deps.kv, app, lock.signal);
  if (!left) return;
  const { entry } = left;
  const journal = journalOf(deps.kv, lock.guard, app, left);
  const { requestId, coordinator, committed } = entry;
  // First, since it has what this node knows told where Consul does not know it yet.
  const stored = await deps.kv.get(`${APP_PREFIX}${app}`, { signal: lock.signal, consistent: true });
  if (!entry.anew && isOfBackup(await loadKnown(deps, app, lock.signal))) {
    // What it had begun was ended before the app was deployed as it runs now.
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
  const hasGone = goneFrom(app, stored?.value, members);
  const context = { app, requestId, lock, existing: undefined, change: null, performer, journal, generation };
  const options = {
    performer: coordinate(deps, context).performer,
    onChange,
    undoTimeoutMs: deps.bounds.undo,
    journal,
    signal: lock.signal,
  };
  let told: string[] = [];
  if (committed) {
    let isFinished = true;
    const results = new Map(Object.entries(entry.results));
    for (const step of unfinished(entry).filter((each) => isOurs(each) || !hasGone(each.node))) {
      const { failed, warnings } = await finishStep(step, options, results);
      for (const warning of warnings) logger.warn(problemText(warning));
      if (failed) isFinished = false;
    }
    if (!isFinished && isAll)
      throw new CoveyError('unavailable', `An earlier ${entry.operation} of ${app} is not finished yet.`, {
        hint: "Check this peer's log for the remaining steps and their nodes. covey retries them automatically.",
      });
  } else {
    const live = liveNames(members);
    const master = stored && masterOf(app, stored.value);
    const isAwaited = (node: string) =>
      !hasGone(node) &&
      (isAll || live.includes(node) || (!isMasterLost && (master === undefined || node === master)));
    const begun = begunOf(entry).filter(({ step }) => isOurs(step) || isAwaited(step.node));
    const { problems, remarks } = await undoAll(begun, options);
    for (const remark of remarks) logger.warn(remark);
    told = remarks;
    if (problems.length > 0) {
      const message = `An earlier ${entry.operation} of ${app} is not fully undone yet. ${joinSentences(problems)}`;
      const hint = 'Bring these nodes back, or fix the cause on them. covey retries the undo automatically.';
      throw new CoveyError('unavailable', message, { hint });
    }
  }
  // Before the journal goes: who dies in between leaves it to the next, who says the same.
  const { operation, draft = null } = entry;
  const ended = { id: requestId, coordinator, committed, operation, draft, remarks: told };
  await noteOperation({ kv: deps.kv, logger, app, guard: lock.guard }, (history) =>
    withSettled(history, { ...ended, endedBy: deps.node, at: Date.now() }),
  );
  await journal.close();
}

/**
 * What the coordinator did for a node, as a hold, is ended here though the node is given up: nobody
 * else would. Where the node is awaited, `undoAll` says what waits with it.
 */
function isOurs({ action }: Step): boolean {
  const { by, undo } = kindOf(action);
  return by === 'coordinator' && undo !== null;
}

/**
 * Which nodes have left the cluster: nobody waits for them, since they do not come back, or with
 * nothing. Never the app's master, nor any node while that is not known: it would have the data.
 */
function goneFrom(
  app: string,
  record: string | undefined,
  members: readonly Member[],
): (node: string) => boolean {
  const master = record === undefined ? '' : masterOf(app, record);
  const left = members.filter(({ state }) => state === 'left').map(({ name }) => name);
  return (node) => master !== undefined && node !== master && left.includes(node);
}

/** Undefined for a record that cannot be read: then its nodes are not known either. */
function masterOf(app: string, value: string): string | undefined {
  try {
    return parseRecord(app, value).master;
  } catch {
    return undefined; // whoever deploys it next is told
  }
}

/**
 * Between two looks, and between two tries to end one, in milliseconds: visitors may wait for what
 * a dead coordinator left, but what cannot be ended yet is not tried all the time.
 */
const PACE = { look: 1_000, again: 5_000 };

/**
 * Ends, again and again, what dead coordinators left. All peers do so, and the lock decides.
 * @param pace changed by tests
 */
export async function recoverAbandoned(
  deps: Pick<EngineContext, 'kv' | 'members' | 'logger'> & { locks: Pick<Locks, 'holder'> },
  operate: (app: string, signal: AbortSignal) => Promise<void>,
  signal: AbortSignal,
  pace = PACE,
): Promise<void> {
  /** When this node has tried an app last, on the clock of `performance.now()`. */
  const tried = new Map<string, number>();
  while (!signal.aborted) {
    await sleepOrThrow(pace.look, signal);
    const entries = await deps.kv.list(JOURNAL_PREFIX, { signal });
    const apps = entries.map(({ key }) => key.slice(JOURNAL_PREFIX.length));
    for (const app of tried.keys()) if (!apps.includes(app)) tried.delete(app);
    for (const app of apps) {
      const last = tried.get(app);
      if (last !== undefined && performance.now() - last < pace.again) continue;
      try {
        if ((await deps.locks.holder(lockKey(app), signal)) !== undefined) continue;
        if (!(await canGoOn(deps, app, signal))) continue;
        tried.set(app, performance.now());
        await operate(app, signal);
        tried.delete(app);
      } catch (thrown) {
        const error = asCoveyError(thrown);
        // Another peer was faster.
        if (error.code !== 'locked') deps.logger.warn({ app }, error.message);
      }
    }
  }
}

/**
 * Whether a node is there that has something to do, or none is needed: else others may take over.
 */
async function canGoOn(
  deps: Pick<EngineContext, 'kv' | 'members'>,
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  const left = await readJournal(deps.kv, app, signal);
  if (!left) return false;
  const { entry } = left;
  const steps = entry.committed ? unfinished(entry) : begunOf(entry).map(({ step }) => step);
  const members = await deps.members();
  const live = liveNames(members);
  const stored = await deps.kv.get(`${APP_PREFIX}${app}`, { signal, consistent: true });
  const hasGone = goneFrom(app, stored?.value, members);
  return (
    steps.every(({ node }) => hasGone(node)) ||
    steps.some((step) => isUndoneAlone(step) || live.includes(step.node))
  );
}
