import { useEffect, useRef } from 'preact/hooks';
import type { BackupsReply__Output as BackupsReply } from '../../src/generated/covey/v1/BackupsReply.ts';
import { callApi } from '../api.ts';
import { useUi } from '../context.ts';
import { useFetchedOnce, useOperations } from '../state.ts';

/**
 * Lists the backups of an app, or the newest of each app if `app` is empty. The store is remote and
 * slow, so it is queried again only on request or after a backup.
 */
export function useBackups(app: string) {
  const fetched = useFetchedOnce((signal) => callApi<BackupsReply>('Backups', { app }, signal), app);
  const ownBackups = useOperations().filter(({ method }) => method === 'Backup');
  const reportedAt = useUi().cluster.status.backedUpAt?.[app] ?? 0;
  const changedAt = Math.max(reportedAt, ...ownBackups.map(({ ended = 0 }) => ended));
  const listedAt = useRef(changedAt);
  useEffect(() => {
    if (changedAt <= listedAt.current) return;
    listedAt.current = changedAt;
    fetched.reload();
  }, [changedAt]);
  return fetched;
}
