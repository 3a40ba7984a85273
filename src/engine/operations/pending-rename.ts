import { projectOf } from '../../app/identity.ts';
import { JOURNAL_PREFIX } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Lock } from '../../consul/lock.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import {
  type JournalEntry,
  loadJournalEntries,
  lockLostError,
  newJournalEntry,
  readJournal,
} from '../journal.ts';
import type { Action, Step } from '../plan.ts';

/**
 * Checks that no rename from or to the compose project of a name is unfinished. Its remaining steps
 * and undos would remove the containers and volumes of another app with that project.
 * @param requestId the calling operation, whose own journal is ignored
 * @throws CoveyError `unavailable`
 */
export async function assertNoPendingRename(
  kv: Pick<Kv, 'list'>,
  { app, requestId, signal }: { app: string; requestId: string; signal: AbortSignal },
): Promise<void> {
  const isPending = (await loadJournalEntries(kv, signal))
    .filter((entry) => entry.requestId !== requestId)
    .flatMap(({ steps }) => steps)
    .some(
      ({ action }) =>
        action.kind === 'rename-secrets' && [action.from, action.to].map(projectOf).includes(projectOf(app)),
    );
  if (!isPending) return;
  throw new CoveyError('unavailable', `A rename that involves the name ${app} is not finished yet.`, {
    hint: 'covey finishes or undoes the rename automatically. If a node is down, start it or remove it from the cluster. Then run the command again.',
  });
}

/** The undos of these steps remove what a rename has created under the new name, and start nothing. */
const NEW_NAME_STEPS: readonly Action['kind'][] = [
  'rename-secrets',
  'fetch',
  'rename-prepare',
  'rename-volumes',
  'start',
];

/**
 * Stores the undos that a lost master still owes for a rename as a journal of the new name, so that
 * they run when the node returns. Nothing else removes its containers and volumes of the new name,
 * because no record has that name. Does nothing for other operations.
 * @param skipped the started steps that recovery does not undo, because their nodes are down
 * @throws CoveyError `conflict` if the lock is lost
 */
export async function deferRenameUndo(
  { kv, logger }: { kv: Pick<Kv, 'get' | 'transaction'>; logger: Pick<Logger, 'warn'> },
  { app, lock, entry }: { app: string; lock: Pick<Lock, 'guard' | 'signal'>; entry: JournalEntry },
  skipped: readonly Step[],
): Promise<void> {
  // The first step of a rename copies the secrets, on the master.
  const first = skipped.find(({ action }) => action.kind === 'rename-secrets');
  if (first?.action.kind !== 'rename-secrets' || first.action.to === app) return;
  const { node: master } = first;
  const { to } = first.action;
  const isOfNewName = ({ action }: Step) =>
    action.kind === 'register' ? action.name === to : NEW_NAME_STEPS.includes(action.kind);
  const steps = skipped.filter((step) => step.node === master && isOfNewName(step));
  const { requestId, coordinator } = entry;
  const existing = await readJournal(kv, to, lock.signal);
  if (existing) {
    // The same request ID means that an earlier recovery was interrupted after the write below.
    if (existing.entry.requestId !== requestId)
      logger.warn(`Remove the containers and volumes of ${to} from ${master} manually when the node returns`);
    return;
  }
  const deferred: JournalEntry = {
    ...newJournalEntry({ requestId, coordinator, plan: { operation: 'rename', steps } }),
    begun: steps.map(({ id }) => id),
  };
  const key = `${JOURNAL_PREFIX}${to}`;
  const { ok } = await kv.transaction([
    lock.guard,
    { op: 'cas', key, value: JSON.stringify(deferred), index: 0 },
  ]);
  if (!ok) throw lockLostError(app);
}
