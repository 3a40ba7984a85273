import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Backup__Output as Backup } from '../../src/generated/covey/v1/Backup.ts';
import type { BackupsReply__Output as BackupsReply } from '../../src/generated/covey/v1/BackupsReply.ts';
import type { HeldSnapshot__Output as HeldSnapshot } from '../../src/generated/covey/v1/HeldSnapshot.ts';
import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import type { PastRelease__Output as PastRelease } from '../../src/generated/covey/v1/PastRelease.ts';
import { type ApiError, callApi } from '../api.ts';
import { Collapsible } from '../cluster/collapsible.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { shortVolumeName } from '../files.tsx';
import { formatCount, formatDateTime, formatSize } from '../format.ts';
import { OperationLink } from '../history.tsx';
import { t } from '../i18n.ts';
import { InlineCode } from '../inline-code.tsx';
import { useFetched } from '../state.ts';
import { buildTimeline, type SnapshotSet, type TimelinePoint } from './points.ts';

/** An action that returns the app to an earlier state. */
type RestoreAction =
  | { kind: 'rollback'; release: PastRelease }
  | { kind: 'restore'; snapshots: HeldSnapshot[] }
  | { kind: 'backup'; at: number };

/** The number of points that are shown before the "more" section. */
const VISIBLE_POINTS = 20;

interface Props {
  app: string;
  releases: readonly PastRelease[];
  snapshots: readonly HeldSnapshot[];
  master: string;
  /** Undefined for a read-only user. */
  onAction: ((action: RestoreAction) => void) | undefined;
}

/** Shows the history of an app, with a button to return to each state that is still stored. */
export function Timeline({ app, releases, snapshots, master, onAction }: Props) {
  const { data, error } = useFetched(
    (signal) => callApi<HistoryReply>('History', { app, limit: 100 }, signal),
    app,
  );
  const [showsBackups, setShowsBackups] = useState(false);
  const { backups, verification, isLoading, backupsError } = useBackups(app, showsBackups);
  const points = useMemo(
    () => buildTimeline({ master, releases, snapshots, backups, operations: data?.operations ?? [] }),
    [master, releases, snapshots, backups, data],
  );
  const row = (point: TimelinePoint) => (
    <Row key={`${point.kind} ${keyOf(point)}`} point={point} onAction={onAction} />
  );
  return (
    <section class="sheet" aria-label={t('Timeline')}>
      <header class="title">
        <h2>{t('Timeline')}</h2>
        <label class="choice">
          <input
            type="checkbox"
            checked={showsBackups}
            onChange={({ currentTarget }) => setShowsBackups(currentTarget.checked)}
          />
          {t('Show backups')}
        </label>
      </header>
      <ErrorAlert error={error} isNested />
      <ErrorAlert error={backupsError} />
      <p role="status" class="soft">
        {isLoading && t('Querying the backup store…')}
        {showsBackups && !isLoading && !backupsError && backups.length === 0 && t('No backups yet.')}
      </p>
      {verification && verification.error !== '' && (
        <p class="warning">
          <InlineCode text={t('The test restore of the newest backup failed: {}', verification.error)} />
        </p>
      )}
      {verification && verification.at > 0 && (
        <p class="soft">{t('The backup of {} passed a test restore.', formatDateTime(verification.at))}</p>
      )}
      <ol class="states">{points.slice(0, VISIBLE_POINTS).map(row)}</ol>
      {points.length > VISIBLE_POINTS && (
        <Collapsible title={t('{} more', points.length - VISIBLE_POINTS)}>
          {() => <ol class="states">{points.slice(VISIBLE_POINTS).map(row)}</ol>}
        </Collapsible>
      )}
    </section>
  );
}

const NO_BACKUPS: readonly Backup[] = [];

/**
 * Fetches the app's backups, but only if `isEnabled`, because the backup store is remote and slow.
 */
function useBackups(app: string, isEnabled: boolean) {
  const [reply, setReply] = useState<BackupsReply>();
  const [backupsError, setBackupsError] = useState<ApiError>();
  useEffect(() => {
    setReply(undefined);
    setBackupsError(undefined);
    if (!isEnabled) return;
    const controller = new AbortController();
    callApi<BackupsReply>('Backups', { app }, controller.signal).then(
      setReply,
      (thrown: ApiError) => !controller.signal.aborted && setBackupsError(thrown),
    );
    return () => controller.abort();
  }, [app, isEnabled]);
  const isLoading = isEnabled && !reply && !backupsError;
  return {
    backups: reply?.backups ?? NO_BACKUPS,
    verification: reply?.proofs[0],
    isLoading,
    backupsError,
  };
}

function keyOf(point: TimelinePoint): string {
  if (point.kind === 'release') return point.release.deployId;
  if (point.kind === 'backup') return point.backup.id;
  if (point.kind === 'operation') return `${point.operation.id} ${point.at}`;
  return String(point.at);
}

function Row({ point, onAction }: { point: TimelinePoint; onAction: Props['onAction'] }) {
  switch (point.kind) {
    case 'release': {
      const { release, operation } = point;
      const isPast = release.endedAt > 0;
      return (
        <Line at={point.at} by={operation}>
          <b>
            {t('Release {}', release.commit.slice(0, 10))}
            {release.movedTo ? `, ${t('moved to {}', release.movedTo)}` : ''}
          </b>
          {isPast ? (
            onAction && (
              <button
                type="button"
                aria-label={t('Roll back to the release of {}', formatDateTime(point.at))}
                onClick={() => onAction({ kind: 'rollback', release })}
              >
                {t('Roll back')}
              </button>
            )
          ) : (
            <span class="soft">{t('running')}</span>
          )}
        </Line>
      );
    }
    case 'snapshot':
      return <Snapshot moment={point} onAction={onAction} />;
    case 'snapshots': {
      const oldestAt = point.moments.at(-1)?.at ?? point.at;
      return (
        <li class="row">
          <Collapsible
            title={t('{} since {}', formatCount(point.moments.length, 'snapshot'), formatDateTime(oldestAt))}
          >
            {() => (
              <ol class="states">
                {point.moments.map((each) => (
                  <Snapshot key={each.at} moment={each} onAction={onAction} />
                ))}
              </ol>
            )}
          </Collapsible>
        </li>
      );
    }
    case 'backup':
      return (
        <Line at={point.at}>
          <span>
            {t('Backup')}{' '}
            <span class="soft">{point.backup.bytes > 0 ? formatSize(point.backup.bytes) : ''}</span>
          </span>
          {onAction && (
            <button
              type="button"
              aria-label={t('Restore the backup of {}', formatDateTime(point.at))}
              onClick={() => onAction({ kind: 'backup', at: point.at })}
            >
              {t('Restore')}
            </button>
          )}
        </Line>
      );
    case 'operation': {
      const { operation } = point;
      return (
        <Line at={point.at} isBad={operation.outcome !== 'done'}>
          <span>
            <OperationLink operation={operation} />
            {operation.errorMessage && (
              <span class="why">
                <InlineCode text={operation.errorMessage} />
              </span>
            )}
          </span>
          <span class="soft">{operation.by}</span>
        </Line>
      );
    }
  }
}

const Snapshot = ({
  moment: { at, snapshots: held, operation },
  onAction,
}: {
  moment: SnapshotSet;
  onAction: Props['onAction'];
}) => (
  <Line at={at} by={operation}>
    <span>
      {t('Snapshot')} <span class="soft">{held.map(({ volume }) => shortVolumeName(volume)).join(', ')}</span>
    </span>
    {onAction && (
      <button
        type="button"
        aria-label={t('Restore the snapshot of {}', formatDateTime(at))}
        onClick={() => onAction({ kind: 'restore', snapshots: held })}
      >
        {t('Restore')}
      </button>
    )}
  </Line>
);

/**
 * @param by the operation that created this entry, shown with its caller and a link to its steps
 */
const Line = ({
  at,
  by,
  isBad = false,
  children: [content, action],
}: {
  at: number;
  by?: PastOperation | undefined;
  isBad?: boolean;
  children: ComponentChildren[];
}) => (
  <li class={isBad ? 'sick' : ''}>
    <time dateTime={new Date(at).toISOString()}>{formatDateTime(at)}</time>
    <span>
      {content}
      {by && (
        <span class="why soft">
          <OperationLink operation={by} />, {by.by}
        </span>
      )}
    </span>
    {action}
  </li>
);
