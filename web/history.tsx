import type { HistoryReply__Output as HistoryReply } from '../src/generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../src/generated/covey/v1/PastOperation.ts';
import { ask } from './api.ts';
import { InlineCode } from './inline-code.tsx';
import { t, word } from './say.ts';
import { useFollowed } from './state.ts';
import { Trouble } from './trouble.tsx';
import { length, moment, pageOf, stepsOf } from './words.ts';

/** Shows the recent operations on all apps, newest first. */
export function HistoryPage() {
  const { data, error } = useFollowed((signal) => ask<HistoryReply>('History', { limit: 200 }, signal));
  return (
    <>
      <h1>{t('History')}</h1>
      <Trouble error={error} isNested />
      {data && (
        <section class="sheet">
          {data.operations.length === 0 && <p class="soft">{t('No operations yet.')}</p>}
          <Operations operations={data.operations} />
        </section>
      )}
    </>
  );
}

/** Lists operations, newest first. */
export const Operations = ({ operations }: { operations: readonly PastOperation[] }) => (
  <ol class="history">
    {operations.toReversed().map((operation) => (
      <li
        key={`${operation.app} ${operation.id} ${operation.ended}`}
        class={operation.outcome === 'done' ? '' : 'sick'}
      >
        <time dateTime={new Date(operation.ended).toISOString()}>{moment(operation.ended)}</time>
        <span>
          <a href={pageOf(operation.app)}>{operation.app}</a>: <Sentence operation={operation} />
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
export const Sentence = ({ operation }: { operation: PastOperation }) => (
  <a href={stepsOf(operation.app, operation.id)}>{describeOperation(operation)}</a>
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
  const title = isMoved ? t('{} from {} to {}', word(operation), fromMaster, toMaster) : word(operation);
  return t('{} {} after {}', title, word(outcome), length(ended - begun));
}
