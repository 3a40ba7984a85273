import type { ComponentChildren } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { Backup__Output as Backup } from '../../src/generated/covey/v1/Backup.ts';
import type { BackupsReply__Output as BackupsReply } from '../../src/generated/covey/v1/BackupsReply.ts';
import type { HeldSnapshot__Output as HeldSnapshot } from '../../src/generated/covey/v1/HeldSnapshot.ts';
import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import type { PastRelease__Output as PastRelease } from '../../src/generated/covey/v1/PastRelease.ts';
import { ask, type Refusal } from '../api.ts';
import { More } from '../cluster/more.tsx';
import { shortName } from '../files.tsx';
import { Sentence } from '../history.tsx';
import { InlineCode } from '../inline-code.tsx';
import { t } from '../say.ts';
import { useFollowed } from '../state.ts';
import { Trouble } from '../trouble.tsx';
import { many, moment, size } from '../words.ts';
import { type Moment, type Point, pointsOf } from './points.ts';

/** What the app can be put back to. */
type Back =
  | { kind: 'rollback'; release: PastRelease }
  | { kind: 'restore'; snapshots: HeldSnapshot[] }
  | { kind: 'backup'; at: number };

/** So many points are shown at once. */
const FIRST = 20;

interface Props {
  app: string;
  releases: readonly PastRelease[];
  snapshots: readonly HeldSnapshot[];
  master: string;
  /** Not there for who may only look. */
  onAct: ((act: Back) => void) | undefined;
}

/** All that became of an app, with a way back to each state that is kept. */
export function Timeline({ app, releases, snapshots, master, onAct }: Props) {
  const { now, error } = useFollowed(
    (signal) => ask<HistoryReply>('History', { app, limit: 100 }, signal),
    app,
  );
  const [isOutside, setIsOutside] = useState(false);
  const { backups, proof, isAsking, refusal } = useBackups(app, isOutside);
  const points = useMemo(
    () => pointsOf({ master, releases, snapshots, backups, operations: now?.operations ?? [] }),
    [master, releases, snapshots, backups, now],
  );
  const row = (point: Point) => <Row key={`${point.kind} ${keyOf(point)}`} point={point} onAct={onAct} />;
  return (
    <section class="sheet" aria-label={t('Timeline')}>
      <header class="title">
        <h2>{t('Timeline')}</h2>
        <label class="choice">
          <input
            type="checkbox"
            checked={isOutside}
            onChange={({ currentTarget }) => setIsOutside(currentTarget.checked)}
          />
          {t('Show backups')}
        </label>
      </header>
      <Trouble error={error} isBelow />
      <Trouble error={refusal} />
      <p role="status" class="soft">
        {isAsking && t('Querying the backup store…')}
        {isOutside && !isAsking && !refusal && backups.length === 0 && t('No backups yet.')}
      </p>
      {proof && proof.error !== '' && (
        <p class="warning">
          <InlineCode text={t('The test restore of the newest backup failed: {}', proof.error)} />
        </p>
      )}
      {proof && proof.at > 0 && (
        <p class="soft">{t('The backup of {} passed a test restore.', moment(proof.at))}</p>
      )}
      <ol class="states">{points.slice(0, FIRST).map(row)}</ol>
      {points.length > FIRST && (
        <More title={t('{} more', points.length - FIRST)}>
          {() => <ol class="states">{points.slice(FIRST).map(row)}</ol>}
        </More>
      )}
    </section>
  );
}

const NONE: readonly Backup[] = [];

/** The store is far away, and asked only where somebody wants to know. */
function useBackups(app: string, isWanted: boolean) {
  const [found, setFound] = useState<BackupsReply>();
  const [refusal, setRefusal] = useState<Refusal>();
  useEffect(() => {
    setFound(undefined);
    setRefusal(undefined);
    if (!isWanted) return;
    const ended = new AbortController();
    ask<BackupsReply>('Backups', { app }, ended.signal).then(
      setFound,
      (thrown: Refusal) => !ended.signal.aborted && setRefusal(thrown),
    );
    return () => ended.abort();
  }, [app, isWanted]);
  const isAsking = isWanted && !found && !refusal;
  return { backups: found?.backups ?? NONE, proof: found?.proofs[0], isAsking, refusal };
}

function keyOf(point: Point): string {
  if (point.kind === 'release') return point.release.deployId;
  if (point.kind === 'backup') return point.backup.id;
  if (point.kind === 'operation') return `${point.operation.id} ${point.at}`;
  return String(point.at);
}

function Row({ point, onAct }: { point: Point; onAct: Props['onAct'] }) {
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
            onAct && (
              <button
                type="button"
                aria-label={t('Roll back to the release of {}', moment(point.at))}
                onClick={() => onAct({ kind: 'rollback', release })}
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
      return <Snapshot moment={point} onAct={onAct} />;
    case 'snapshots': {
      const last = point.moments.at(-1)?.at ?? point.at;
      return (
        <li class="row">
          <More title={t('{} since {}', many(point.moments.length, 'snapshot'), moment(last))}>
            {() => (
              <ol class="states">
                {point.moments.map((each) => (
                  <Snapshot key={each.at} moment={each} onAct={onAct} />
                ))}
              </ol>
            )}
          </More>
        </li>
      );
    }
    case 'backup':
      return (
        <Line at={point.at}>
          <span>
            {t('Backup')} <span class="soft">{point.backup.bytes > 0 ? size(point.backup.bytes) : ''}</span>
          </span>
          {onAct && (
            <button
              type="button"
              aria-label={t('Restore the backup of {}', moment(point.at))}
              onClick={() => onAct({ kind: 'backup', at: point.at })}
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
            <Sentence operation={operation} />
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

const Snapshot = ({ moment: { at, held, operation }, onAct }: { moment: Moment; onAct: Props['onAct'] }) => (
  <Line at={at} by={operation}>
    <span>
      {t('Snapshot')} <span class="soft">{held.map(({ volume }) => shortName(volume)).join(', ')}</span>
    </span>
    {onAct && (
      <button
        type="button"
        aria-label={t('Restore the snapshot of {}', moment(at))}
        onClick={() => onAct({ kind: 'restore', snapshots: held })}
      >
        {t('Restore')}
      </button>
    )}
  </Line>
);

/** @param by what it came of: who asked for it, with its steps */
const Line = ({
  at,
  by,
  isBad = false,
  children: [what, act],
}: {
  at: number;
  by?: PastOperation | undefined;
  isBad?: boolean;
  children: ComponentChildren[];
}) => (
  <li class={isBad ? 'sick' : ''}>
    <time dateTime={new Date(at).toISOString()}>{moment(at)}</time>
    <span>
      {what}
      {by && (
        <span class="why soft">
          <Sentence operation={by} />, {by.by}
        </span>
      )}
    </span>
    {act}
  </li>
);
