import { useEffect, useState } from 'preact/hooks';
import type { HistoryReply__Output as HistoryReply } from '../src/generated/covey/v1/HistoryReply.ts';
import type { UiOperation } from '../src/ui/operations.ts';
import { type ApiError, CONNECTION_LOST, callApi } from './api.ts';
import { ErrorAlert } from './error-alert.tsx';
import { appLinkOf, formatDateTime } from './format.ts';
import { OperationLink } from './history.tsx';
import { t } from './i18n.ts';
import { describeProgress, OperationOutput, OperationSteps, operationTitleOf } from './running.tsx';
import { followStream, useFetched } from './state.ts';
import { Warnings } from './warnings.tsx';

/** After these errors the steps may still arrive, from another peer or once the plan exists. */
const RETRYABLE_CODES = [CONNECTION_LOST, 'unavailable', 'not-found'];

/**
 * Shows the live steps and the outcome of an operation, whichever user started it. The URL can be
 * shared.
 */
export function OperationPage({ app, id }: { app: string; id: string }) {
  const [operation, setOperation] = useState<UiOperation>();
  const [error, setError] = useState<ApiError>();
  const [isFinished, setIsFinished] = useState(false);
  const { data: history } = useFetched(
    (signal) => callApi<HistoryReply>('History', { app, limit: 100 }, signal),
    `${app} ${id}`,
  );
  const past = history?.operations.findLast((each) => each.id === id);
  useEffect(() => {
    setOperation(undefined);
    setError(undefined);
    setIsFinished(false);
    const controller = new AbortController();
    void followStream<UiOperation>(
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
      <h1>{operation ? operationTitleOf(operation) : t('Operation')}</h1>
      <p>
        <a href={appLinkOf(app)}>{app}</a>
        {past && (
          <>
            : <OperationLink operation={past} />
            <span class="soft">
              {' '}
              {formatDateTime(past.begun)}, {past.by}
            </span>
          </>
        )}
      </p>
      {past?.errorMessage ? (
        <ErrorAlert error={{ code: past.errorCode, message: past.errorMessage, hint: error?.hint ?? '' }} />
      ) : (
        !areStepsLost && <ErrorAlert error={error} isNested />
      )}
      {areStepsLost && <p class="soft">{t('The steps of this operation are no longer available.')}</p>}
      {operation && (
        <section class="sheet whole">
          {isRunning && <p role="status">{describeProgress(operation)}</p>}
          <Warnings warnings={operation.warnings} />
          <OperationSteps
            operation={isRunning ? operation : { ...operation, ended: past?.ended ?? Date.now() }}
          />
          {operation.output.length > 0 && <OperationOutput operation={operation} />}
        </section>
      )}
    </>
  );
}
