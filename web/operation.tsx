import { useEffect, useState } from 'preact/hooks';
import type { HistoryReply__Output as HistoryReply } from '../src/generated/covey/v1/HistoryReply.ts';
import type { Operation } from '../src/ui/operations.ts';
import { ask, GONE, type Refusal } from './api.ts';
import { Sentence } from './history.tsx';
import { Output, Steps, titleOf, wordOf } from './running.tsx';
import { t } from './say.ts';
import { follow, useFollowed } from './state.ts';
import { Trouble } from './trouble.tsx';
import { Warnings } from './warnings.tsx';
import { moment, pageOf } from './words.ts';

/** It may still be told, by another peer or once there is a plan. */
const PASSING = [GONE, 'unavailable', 'not-found'];

/**
 * One operation, whoever has asked for it: its steps as they go, and how it ended. Its address is
 * for others too.
 */
export function OperationPage({ app, id }: { app: string; id: string }) {
  const [now, setNow] = useState<Operation>();
  const [error, setError] = useState<Refusal>();
  const [isOver, setIsOver] = useState(false);
  const { now: history } = useFollowed(
    (signal) => ask<HistoryReply>('History', { app, limit: 100 }, signal),
    `${app} ${id}`,
  );
  const past = history?.operations.findLast((each) => each.id === id);
  useEffect(() => {
    setNow(undefined);
    setError(undefined);
    setIsOver(false);
    const ended = new AbortController();
    void follow<Operation>(
      { path: 'follow', request: { app, id }, signal: ended.signal },
      {
        reply: setNow,
        end: (refusal) => {
          setError(refusal);
          if (refusal && PASSING.includes(refusal.code)) return;
          setIsOver(true);
          ended.abort();
        },
      },
    );
    return () => ended.abort();
  }, [app, id]);
  // Once it has ended the history knows, and steps that nobody has told by then are lost.
  const isLost = past !== undefined && !now;
  const isRunning = !isOver && past === undefined;
  return (
    <>
      <h1>{now ? titleOf(now) : t('Operation')}</h1>
      <p>
        <a href={pageOf(app)}>{app}</a>
        {past && (
          <>
            : <Sentence operation={past} />
            <span class="soft">
              {' '}
              {moment(past.begun)}, {past.by}
            </span>
          </>
        )}
      </p>
      {past?.errorMessage ? (
        <Trouble error={{ code: past.errorCode, message: past.errorMessage, hint: error?.hint ?? '' }} />
      ) : (
        !isLost && <Trouble error={error} isBelow />
      )}
      {isLost && <p class="soft">{t('The steps of this operation are no longer available.')}</p>}
      {now && (
        <section class="sheet whole">
          {isRunning && <p role="status">{wordOf(now)}</p>}
          <Warnings warnings={now.warnings} />
          <Steps operation={isRunning ? now : { ...now, ended: past?.ended ?? Date.now() }} />
          {now.output.length > 0 && <Output operation={now} />}
        </section>
      )}
    </>
  );
}
