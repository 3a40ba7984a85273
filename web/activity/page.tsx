import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { callApi } from '../api.ts';
import { appLinkOf, formatDateTime, formatTimeSpan, operationLinkOf } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { ErrorAlert } from '../ui/alert.tsx';
import { InlineCode } from '../ui/inline-code.tsx';

/** Shows the recent operations on all apps, newest first. */
export function ActivityPage() {
  const { data, error } = useFetched((signal) => callApi<HistoryReply>('History', { limit: 200 }, signal));
  return (
    <>
      <h1>{t('History')}</h1>
      <ErrorAlert error={error} isNested />
      {data && (
        <section class="sheet">
          {data.operations.length === 0 && <p class="soft">{t('No operations yet.')}</p>}
          <OperationList operations={data.operations} />
        </section>
      )}
    </>
  );
}

/** Lists operations, newest first. */
export const OperationList = ({ operations }: { operations: readonly PastOperation[] }) => (
  <ol class="history">
    {operations.toReversed().map((operation) => (
      <li
        key={`${operation.app} ${operation.id} ${operation.ended}`}
        class={operation.outcome === 'done' ? '' : 'sick'}
      >
        <time dateTime={new Date(operation.ended).toISOString()}>{formatDateTime(operation.ended)}</time>
        <span>
          <a href={appLinkOf(operation.app)}>{operation.app}</a>: <OperationLink operation={operation} />
          {operation.errorMessage && (
            <span class="why">
              <InlineCode text={operation.errorMessage} />
            </span>
          )}
        </span>
        <span class="soft">{operation.by}</span>
      </li>
    ))}
  </ol>
);

/** Shows an operation and its outcome as a link to its steps. */
export const OperationLink = ({ operation }: { operation: PastOperation }) => (
  <a href={operationLinkOf(operation.app, operation.id)}>{describeOperation(operation)}</a>
);

function describeOperation({
  operation,
  outcome,
  fromMaster,
  toMaster,
  begun,
  ended,
}: PastOperation): string {
  const isMoved = fromMaster && toMaster && fromMaster !== toMaster;
  const title = isMoved
    ? t('{} from {} to {}', translateTerm(operation), fromMaster, toMaster)
    : translateTerm(operation);
  return t('{} {} after {}', title, translateTerm(outcome), formatTimeSpan(ended - begun));
}
