import { projectOf } from '../../app/identity.ts';
import type { Kv } from '../../consul/kv.ts';
import { CoveyError } from '../../lib/errors.ts';
import { loadJournalEntries } from '../journal.ts';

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
