import type { AppResources__Output as AppResources } from '../../src/generated/covey/v1/AppResources.ts';
import type { UsageReply__Output as UsageReply } from '../../src/generated/covey/v1/UsageReply.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { callApi } from '../api.ts';
import { appTitleOf, formatNumber, formatSize } from '../format.ts';
import { t } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { Alert } from '../ui/alert.tsx';
import { Section } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';

type Figure = Exclude<keyof AppResources, 'app' | 'master'>;

const figureColumn = (title: string, field: Figure, format = formatNumber): Column<AppResources> => ({
  title,
  kind: 'number',
  cell: (row) => format(row[field]),
  sortBy: (row) => row[field],
});

const COLUMNS: readonly Column<AppResources>[] = [
  {
    title: t('App'),
    cell: ({ app }) => <a href={appLinkOf(app)}>{appTitleOf({ name: app })}</a>,
    sortBy: ({ app }) => app,
  },
  figureColumn(t('CPU'), 'cpuPercent', (percent) => `${formatNumber(Math.round(percent))}%`),
  figureColumn(t('Memory'), 'memoryBytes', formatSize),
  { ...figureColumn(t('Disk'), 'diskBytes', formatSize), from: 'medium' },
  { ...figureColumn(t('Snapshots'), 'snapshots'), from: 'medium' },
  { ...figureColumn(t('Requests in 1 h'), 'requests'), from: 'medium' },
  { ...figureColumn(t('Errors in 1 h'), 'errors'), from: 'medium' },
];

/** The table of `covey top`. */
export function ResourceTable() {
  const fetched = useFetched((signal) => callApi<UsageReply>('Usage', {}, signal));
  return (
    <Section title={t('Resources')}>
      <Loaded fetched={fetched}>
        {({ resources, problems }) => (
          <>
            {problems.map((problem) => (
              <Alert key={problem} tone="warn" title={problem} />
            ))}
            <Table
              label={t('Resources')}
              rows={resources.toSorted((a, b) => b.memoryBytes - a.memoryBytes)}
              keyOf={({ app }) => app}
              rowHeightRem={3}
              columns={COLUMNS}
            />
          </>
        )}
      </Loaded>
    </Section>
  );
}
