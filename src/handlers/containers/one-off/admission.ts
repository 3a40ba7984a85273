import { lockKey } from '../../../app/keys.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../../cluster/records.ts';
import type { Kv } from '../../../consul/kv.ts';
import { describeLockHolder, type LockHolder, parseLockHolder } from '../../../consul/lock-holder.ts';
import { nodesThatStartedApp, readJournal, startedStepsOf } from '../../../engine/journal.ts';
import { CoveyError } from '../../../lib/errors.ts';

export interface RunAdmissionDeps extends Pick<ClusterContext, 'node' | 'kv'> {
  /** Returns true if the app must not run here, because this node does not hold its lease. */
  forbids(app: string): boolean;
}

/** These background operations change neither the containers nor the data on an app's master. */
const HARMLESS_OPERATIONS = ['leave', 'follow'];

/** Returns undefined if the app's lock is free. `holder` is undefined if its format is unknown. */
export async function readAppLock(
  kv: Pick<Kv, 'get'>,
  app: string,
  signal: AbortSignal,
): Promise<{ holder: LockHolder | undefined } | undefined> {
  const entry = await kv.get(lockKey(app), { signal, consistent: true });
  return entry?.session === undefined ? undefined : { holder: parseLockHolder(entry.value) };
}

/**
 * Returns the app's record if a one-off container may start on this node. The run must already be
 * registered: an operation that acquires the lock after this check then finds and terminates it.
 * @throws CoveyError `locked` during an operation, `refused`, or `not-found`
 */
export async function admitRun(
  deps: RunAdmissionDeps,
  app: string,
  signal: AbortSignal,
): Promise<ExistingRecord> {
  const { node, kv } = deps;
  const lock = await readAppLock(kv, app, signal);
  if (lock && !lock.holder?.givesWay && !HARMLESS_OPERATIONS.includes(lock.holder?.operation ?? '')) {
    throw new CoveyError(
      'locked',
      `Cannot run the command, because ${app} is ${describeLockHolder(lock.holder)}.`,
      {
        hint: 'Run the command again when the operation has finished.',
      },
    );
  }
  if (await hasPendingUndo(deps, app, signal)) {
    throw new CoveyError(
      'locked',
      `Cannot run the command, because an operation on ${app} is not undone yet.`,
      {
        hint: `Run \`covey app show ${app}\` to see its state, and run the command again afterwards.`,
      },
    );
  }
  // The record is read last, so that it includes the result of an operation that has just finished.
  const existing = findApp(await loadRecords(kv, signal), app);
  const { master, importing } = existing.record;
  if (master !== node) {
    throw new CoveyError(
      'refused',
      `Cannot run the command on ${node}, because ${app} has moved to ${master}.`,
      {
        hint: 'Run the command again.',
      },
    );
  }
  if (importing) {
    throw new CoveyError(
      'refused',
      `Cannot run the command, because the import of ${app} has not finished and its data is incomplete.`,
      { hint: 'Run the same `covey app import` command again to finish the import.' },
    );
  }
  assertLeaseHeld(deps, app);
  return existing;
}

/** @throws CoveyError `refused` if the app may have failed over to another node */
export function assertLeaseHeld({ node, forbids }: RunAdmissionDeps, app: string): void {
  if (!forbids(app)) return;
  throw new CoveyError(
    'refused',
    `The command cannot run on ${node}, because the node has lost its lease and ${app} may fail over.`,
    { hint: `Run \`covey app show ${app}\` to see where the app runs.` },
  );
}

/**
 * Returns true if an undo may still restore the volumes here, or the app may run on another node.
 */
async function hasPendingUndo(
  { kv, node }: RunAdmissionDeps,
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  const entry = (await readJournal(kv, app, signal))?.entry;
  if (entry === undefined || entry.committed) return false;
  return (
    nodesThatStartedApp(entry).length > 0 || startedStepsOf(entry).some(({ step }) => step.node === node)
  );
}
