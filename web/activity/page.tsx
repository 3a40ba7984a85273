import { Activity, Download, SearchX } from 'lucide';
import { useState } from 'preact/hooks';
import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { callApi } from '../api.ts';
import { type PageProps, useUi } from '../context.ts';
import { saveFile } from '../data/save-file.ts';
import { formatCount, formatDateTime, formatNumber } from '../format.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Button } from '../ui/button.tsx';
import { InlineCode } from '../ui/inline-code.tsx';
import { PageHeader } from '../ui/layout.tsx';
import { Empty, Loaded } from '../ui/states.tsx';
import { formatActivityCsv } from './csv.ts';
import { filterActivity, NO_ACTIVITY_FILTER } from './filter.ts';
import { ActivityFilterBar } from './filter-bar.tsx';
import { OperationTable } from './table.tsx';

/** The largest limit that the `History` call accepts. */
const MAX_OPERATIONS = 1_000;

/** The page `#/activity[/APP]`: the audit log of all apps or of one app. */
export function ActivityPage({ path: [app = ''] }: PageProps) {
  const { isTenant } = useUi();
  const [filter, setFilter] = useState(NO_ACTIVITY_FILTER);
  const [until, setUntil] = useState('');
  const request = { app, until, limit: MAX_OPERATIONS, withAudit: true };
  const history = useFetched(
    (signal) => callApi<HistoryReply>('History', request, signal),
    `${app} ${until}`,
  );
  const operations = history.data?.operations ?? [];
  const matches = filterActivity(operations, filter);
  const exportCsv = () => saveFile('covey-activity.csv', new Blob([formatActivityCsv(matches)]));
  return (
    <>
      <PageHeader
        title={t('Activity')}
        description={t('Deploys, moves and other changes, with their users and outcomes.')}
        actions={
          <Button icon={Download} isDisabled={matches.length === 0} onClick={exportCsv}>
            {t('Export CSV')}
          </Button>
        }
      />
      <ActivityFilterBar app={app} operations={operations} filter={filter} onChange={setFilter} />
      <Loaded fetched={history}>
        {({ problems }) => (
          <>
            {problems.map((text) => (
              <Alert key={text} tone="warn" title={<InlineCode text={text} />} />
            ))}
            <Results
              operations={operations}
              matches={matches}
              onClear={() => setFilter(NO_ACTIVITY_FILTER)}
              onOlder={setUntil}
            />
            {until && <Button onClick={() => setUntil('')}>{t('Show the newest entries')}</Button>}
          </>
        )}
      </Loaded>
      {/* The peer applies the limit before it removes the operations of other tenants. */}
      {isTenant && !app && (
        <small>{t('On a busy cluster, select an app to see its older operations.')}</small>
      )}
    </>
  );
}

interface ResultsProps {
  operations: readonly PastOperation[];
  matches: readonly PastOperation[];
  onClear: () => void;
  /** Loads the entries up to this time. */
  onOlder: (until: string) => void;
}

function Results({ operations, matches, onClear, onOlder }: ResultsProps) {
  const [oldest] = operations;
  if (!oldest) return <Empty icon={Activity} title={t('No operations yet.')} />;
  return (
    <>
      <small>
        <b role="status">
          {t(
            '{} of {} since {}.',
            formatNumber(matches.length),
            formatCount(operations.length, 'operation'),
            formatDateTime(oldest.ended),
          )}
        </b>{' '}
        {t('covey retains a year of entries. Admins also see the changes to users, nodes and settings.')}
      </small>
      {operations.length >= MAX_OPERATIONS && (
        <Button onClick={() => onOlder(new Date(oldest.ended).toISOString())}>
          {t('Show older entries')}
        </Button>
      )}
      {matches.length > 0 ? (
        <OperationTable operations={matches} />
      ) : (
        <Empty icon={SearchX} title={t('No operation matches these filters.')}>
          <Button onClick={onClear}>{t('Clear the filters')}</Button>
        </Empty>
      )}
    </>
  );
}
