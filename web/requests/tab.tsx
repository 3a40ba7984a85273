import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { LoggedRequest__Output as LoggedRequest } from '../../src/generated/covey/v1/LoggedRequest.ts';
import type { RequestsReply__Output as RequestsReply } from '../../src/generated/covey/v1/RequestsReply.ts';
import type { RequestTotal__Output as RequestTotal } from '../../src/generated/covey/v1/RequestTotal.ts';
import { type Block, splitBlock } from '../../src/lib/blocks.ts';
import { callApi } from '../api.ts';
import type { AppTabProps } from '../app/tab-props.ts';
import { useDialogSlot } from '../app-settings/dialog-slot.tsx';
import { useUi } from '../context.ts';
import { formatDateTime, formatNumber, formatRecentTime } from '../format.ts';
import { t } from '../i18n.ts';
import { type LogSearch, LogSearchForm, searchAround } from '../logs/search-form.tsx';
import { useFetchedOnce } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { Card } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import { BlockDialog, useBlocks } from './block-dialog.tsx';

const SHOWN_TOTALS = 10;

/** The tab `#/app/APP/requests[/TIME]`. It starts with the minutes around the time, or else with the last hour. */
export function RequestsTab({ app, path: [time = ''] }: AppTabProps) {
  const { canAct } = useUi();
  const [dialog, open] = useDialogSlot();
  const [search, setSearch] = useState(searchAround(time));
  const request = { app: app.name, ...search, ...(!search.since && !search.until && { since: '1h' }) };
  const fetched = useFetchedOnce(
    (signal) => callApi<RequestsReply>('Requests', request, signal),
    JSON.stringify(request),
  );
  const blocks = (useBlocks(app.name).data ?? []).map(splitBlock).filter(({ until }) => until > Date.now());
  const blockButton = (client: string) => {
    const isRemoval = blocks.some((block) => block.client === client);
    const label = isRemoval ? t('Unblock {}', client) : t('Block {}', client);
    return (
      <Button isSmall label={label} onClick={() => open(BlockDialog, { app, client, isRemoval })}>
        {isRemoval ? t('Unblock') : t('Block')}
      </Button>
    );
  };
  const onSearch = (next: LogSearch) => {
    setSearch(next);
    fetched.reload();
  };
  return (
    <>
      <LogSearchForm initial={search} onSearch={onSearch} />
      {request.since === '1h' && <small>{t('Without a period, the last hour is shown.')}</small>}
      <Loaded fetched={fetched}>
        {(reply) => (
          <>
            {reply.warnings.map((warning) => (
              <Alert key={warning} tone="warn" title={warning} />
            ))}
            <Totals
              title={t('Top clients')}
              name={t('Client')}
              totals={reply.clients}
              action={canAct && blockButton}
            />
            <Totals title={t('Top paths')} name={t('Path')} totals={reply.paths} action={false} />
            <LatestRequests reply={reply} />
          </>
        )}
      </Loaded>
      {blocks.length > 0 && <BlockedClients blocks={blocks} action={canAct && blockButton} />}
      {dialog}
    </>
  );
}

type RowAction = false | ((name: string) => ComponentChildren);

const formatMs = (ms: number): string => `${formatNumber(Math.round(ms))} ms`;

interface TotalsProps {
  title: string;
  name: string;
  totals: readonly RequestTotal[];
  action: RowAction;
}

const Totals = ({ title, name, totals, action }: TotalsProps) =>
  totals.length > 0 && (
    <Card title={title}>
      <Table<RequestTotal>
        label={title}
        rows={totals.slice(0, SHOWN_TOTALS)}
        keyOf={(total) => total.name}
        columns={[
          { title: name, cell: (total) => <code>{total.name}</code> },
          { title: t('Requests'), kind: 'number', cell: ({ requests }) => formatNumber(requests) },
          {
            title: t('Status 400 or above'),
            kind: 'number',
            from: 'medium',
            cell: ({ errors }) => formatNumber(errors),
          },
          {
            title: t('Average duration'),
            kind: 'number',
            from: 'medium',
            cell: ({ durationMs, requests }) => formatMs(durationMs / requests),
          },
          action && { title: t('Actions'), kind: 'actions', cell: (total) => action(total.name) },
        ]}
      />
    </Card>
  );

const LatestRequests = ({ reply: { requests, total } }: { reply: RequestsReply }) => (
  <Card title={t('Latest requests')}>
    <Table<LoggedRequest & { key: string }>
      label={t('Latest requests')}
      rows={requests.map((request, index) => ({ ...request, key: `${index}` })).toReversed()}
      keyOf={({ key }) => key}
      empty={<p>{t('No requests match the search.')}</p>}
      columns={[
        { title: t('Time'), cell: ({ time }) => formatRecentTime(Date.parse(time)) },
        { title: t('Client'), from: 'medium', cell: ({ client }) => <code>{client}</code> },
        { title: t('Path'), cell: ({ method, host, path }) => <code>{`${method} ${host}${path}`}</code> },
        { title: t('Status'), kind: 'number', cell: ({ status }) => status },
        {
          title: t('Duration'),
          kind: 'number',
          from: 'medium',
          cell: ({ durationMs }) => formatMs(durationMs),
        },
      ]}
    />
    {total > requests.length && (
      <small>{t('{} of {}', formatNumber(requests.length), formatNumber(total))}</small>
    )}
  </Card>
);

const BlockedClients = ({ blocks, action }: { blocks: readonly Block[]; action: RowAction }) => (
  <Card title={t('Blocked clients')}>
    <Table<Block>
      label={t('Blocked clients')}
      rows={blocks}
      keyOf={({ client }) => client}
      columns={[
        { title: t('Client'), cell: ({ client }) => <code>{client}</code> },
        { title: t('Blocked until'), cell: ({ until }) => Number.isFinite(until) && formatDateTime(until) },
        action && { title: t('Actions'), kind: 'actions', cell: ({ client }) => action(client) },
      ]}
    />
  </Card>
);
