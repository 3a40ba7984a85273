import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { appTitleOf, formatTimeSpan, operationLinkOf } from '../format.ts';
import { t } from '../i18n.ts';
import { Badge } from '../ui/badge.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import { describeOutcome, initiatorOf, operationTitleOf, summarizePastOperation } from './describe.ts';

function OperationCell({ operation }: { operation: PastOperation }) {
  const { app, id, errorMessage } = operation;
  const summary = summarizePastOperation(operation);
  return (
    <>
      <a href={app ? operationLinkOf(app, id) : undefined}>
        {operationTitleOf(operation)}
        <span class="activity-app muted"> {appTitleOf({ name: app })}</span>
      </a>
      <small class="toned" data-tone={errorMessage ? 'bad' : 'neutral'} title={errorMessage || summary}>
        <InlineCode text={summary} />
      </small>
    </>
  );
}

function OutcomeCell({ operation }: { operation: PastOperation }) {
  const { word, tone } = describeOutcome(operation);
  return (
    <>
      <Badge tone={tone}>{word}</Badge>
      <span class="activity-time">
        <small>
          <RelativeTime at={operation.ended} />
        </small>
      </span>
    </>
  );
}

const COLUMNS: readonly Column<PastOperation>[] = [
  {
    title: t('Operation'),
    cell: (operation) => <OperationCell operation={operation} />,
    sortBy: operationTitleOf,
  },
  {
    title: t('App'),
    from: 'wide',
    width: '17%',
    sortBy: ({ app }) => app,
    cell: ({ app }) =>
      app && (
        <a href={appLinkOf(app)} title={app}>
          {appTitleOf({ name: app })}
        </a>
      ),
  },
  {
    title: t('Outcome'),
    width: '9.25rem',
    sortBy: ({ outcome }) => outcome,
    cell: (operation) => <OutcomeCell operation={operation} />,
  },
  {
    title: t('User'),
    from: 'medium',
    width: '9.5rem',
    sortBy: initiatorOf,
    cell: (operation) => <span title={operation.by}>{initiatorOf(operation)}</span>,
  },
  {
    title: t('Duration'),
    from: 'wide',
    kind: 'number',
    width: '6rem',
    sortBy: ({ begun, ended }) => ended - begun,
    cell: ({ begun, ended }) => formatTimeSpan(ended - begun),
  },
  {
    title: t('Finished'),
    from: 'medium',
    kind: 'number',
    width: '9.5rem',
    sortBy: ({ ended }) => ended,
    cell: ({ ended }) => <RelativeTime at={ended} />,
  },
];

/** Lists past operations, newest first, with links to their steps. */
export const OperationTable = ({ operations }: { operations: readonly PastOperation[] }) => (
  <Table
    label={t('Operations')}
    columns={COLUMNS}
    rows={operations.toSorted((a, b) => b.ended - a.ended)}
    keyOf={({ app, id, ended }) => `${app} ${id} ${ended}`}
    rowHeightRem={3.25}
  />
);
