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

/** After these errors the steps may still arrive, from another peer or once the plan exists. */
const RETRYABLE_CODES = [GONE, 'unavailable', 'not-found'];

/**
 * Shows the live steps and the outcome of an operation, whichever user started it. The URL can be
 * shared.
 */
export function OperationPage({ app, id }: { app: string; id: string }) {
  const [operation, setOperation] = useState<Operation>();
  const [error, setError] = useState<Refusal>();
  const [isFinished, setIsFinished] = useState(false);
  const { data: history } = useFollowed(
    (signal) => ask<HistoryReply>('History', { app, limit: 100 }, signal),
    `${app} ${id}`,
  );
  const past = history?.operations.findLast((each) => each.id === id);
  useEffect(() => {
    setOperation(undefined);
    setError(undefined);
    setIsFinished(false);
    const controller = new AbortController();
    void follow<Operation>(
      { path: 'follow', request: { app, id }, signal: controller.signal },
      {
        reply: setOperation,
        end: (streamError) => {
          setError(streamError);
          if (streamError && RETRYABLE_CODES.includes(streamError.code)) return;
          setIsFinished(true);
          controller.abort();
        },
      },
    );
    return () => controller.abort();
  }, [app, id]);
  // The history lists an operation once it has finished. Steps that have not arrived by then are no
  // longer available.
  const areStepsLost = past !== undefined && !operation;
  const isRunning = !isFinished && past === undefined;
  return (
    <>
      <h1>{operation ? titleOf(operation) : t('Operation')}</h1>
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
        !areStepsLost && <Trouble error={error} isNested />
      )}
      {areStepsLost && <p class="soft">{t('The steps of this operation are no longer available.')}</p>}
      {operation && (
        <section class="sheet whole">
          {isRunning && <p role="status">{wordOf(operation)}</p>}
          <Warnings warnings={operation.warnings} />
          <Steps operation={isRunning ? operation : { ...operation, ended: past?.ended ?? Date.now() }} />
          {operation.output.length > 0 && <Output operation={operation} />}
        </section>
      )}
    </>
  );
}
