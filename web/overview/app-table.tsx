import { SearchX } from 'lucide';
import { useMemo, useState } from 'preact/hooks';
import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { AppStatusBadge } from '../app/status-badge.tsx';
import { Sparkline, useRequestSummaries } from '../charts/sparkline.tsx';
import { useUi } from '../context.ts';
import { describeAppState } from '../facts.ts';
import { appTitleOf, displayUrlOf, formatCount, parseDeployDate } from '../format.ts';
import { locale, t } from '../i18n.ts';
import { containsWords, searchTextOf, wordsOf } from '../search/match.ts';
import { FilterField, Segmented } from '../ui/fields.tsx';
import { Empty } from '../ui/states.tsx';
import { type Column, Table } from '../ui/table.tsx';
import { RelativeTime } from '../ui/time.tsx';
import { useAppDrag } from './drag.tsx';
import { describeFailover, formatLag, replicaLagOf, survivesNodeFailure } from './protection.ts';

const VIEWS = [
  ['all', t('All')],
  ['unhealthy', t('Unhealthy')],
  ['unprotected', t('At risk')],
] as const;

/** Sorting by status puts the apps that need attention first. */
const TONE_ORDER = ['bad', 'warn', 'busy', 'neutral', 'ok'];

const compactNumber = new Intl.NumberFormat(locale, { notation: 'compact' });

/** Returns the controls that filter the apps, and the apps that they select. */
export function useAppFilter() {
  const { apps, facts } = useUi().cluster;
  const [query, setQuery] = useState('');
  const [view, setView] = useState<(typeof VIEWS)[number][0]>('all');
  const texts = useMemo(() => apps.map(searchTextOf), [apps]);
  const words = wordsOf(query);
  const isInView = {
    all: () => true,
    unhealthy: (app: App) => describeAppState(app, facts).tone === 'bad',
    unprotected: (app: App) => !survivesNodeFailure(facts.risks.get(app.name)),
  }[view];
  const shown = apps.filter((app, at) => containsWords(texts[at] ?? '', words) && isInView(app));
  const total = formatCount(apps.length, 'app');
  const controls = (
    <div class="row app-filter">
      <small role="status">{shown.length < apps.length ? t('{} of {}', shown.length, total) : total}</small>
      <Segmented label={t('Status')} options={VIEWS} value={view} onChange={setView} />
      <FilterField label={t('Filter apps')} value={query} onChange={setQuery} />
    </div>
  );
  return { shown, controls };
}

/** A sortable table of apps. A row can be dragged to a node. */
export function AppTable({ apps }: { apps: readonly App[] }) {
  const { canAct } = useUi();
  const { onDragStart, dropTargets } = useAppDrag();
  return (
    <>
      <Table
        label={t('Apps')}
        columns={useColumns()}
        rows={apps}
        keyOf={({ name }) => name}
        rowHeightRem={3.5}
        onDragStart={canAct ? onDragStart : undefined}
        empty={<Empty icon={SearchX} title={t('No app matches the filter')} />}
      />
      {dropTargets}
    </>
  );
}

function useColumns(): Column<App>[] {
  const { facts, status } = useUi().cluster;
  const traffic = useRequestSummaries();
  const lagOf = (app: App) => replicaLagOf(app, facts.risks.get(app.name));
  const backupOf = ({ name }: App) => status.backedUpAt[name] ?? 0;
  const deployOf = ({ deployDate }: App) => parseDeployDate(deployDate);
  const trafficCell = ({ name }: App) => {
    const summary = traffic.get(name);
    if (!summary) return <span class="muted">–</span>;
    return (
      <span class="app-traffic">
        <Sparkline series={summary.series} />
        <small>{compactNumber.format(summary.total)}</small>
      </span>
    );
  };
  return [
    { title: t('App'), sortBy: ({ name }) => name, cell: (app) => <AppName app={app} /> },
    {
      title: t('Status'),
      width: '9.5rem',
      sortBy: (app) => TONE_ORDER.indexOf(describeAppState(app, facts).tone),
      cell: (app) => <AppStatusBadge app={app} />,
    },
    {
      title: t('Node → replica'),
      from: 'medium',
      sortBy: ({ master }) => master,
      cell: (app) => <Placement app={app} />,
    },
    {
      title: t('Replica lag'),
      from: 'medium',
      width: '7.5rem',
      sortBy: lagOf,
      cell: (app) => formatLag(lagOf(app)),
    },
    {
      title: t('Last backup'),
      from: 'medium',
      width: '8.5rem',
      sortBy: backupOf,
      cell: (app) => <RelativeTime at={backupOf(app)} />,
    },
    {
      title: t('Requests, 24 h'),
      from: 'wide',
      width: '9.5rem',
      sortBy: ({ name }) => traffic.get(name)?.total ?? 0,
      cell: trafficCell,
    },
    {
      title: t('Deployed'),
      from: 'wide',
      width: '8.5rem',
      sortBy: deployOf,
      cell: (app) => <RelativeTime at={deployOf(app)} />,
    },
  ];
}

const AppName = ({ app }: { app: App }) => (
  <>
    <a href={appLinkOf(app.name)} title={app.name} draggable={false}>
      <b>{appTitleOf(app)}</b>
    </a>
    <small>{[displayUrlOf(app.urls[0] ?? ''), app.owner].filter(Boolean).join(' · ')}</small>
  </>
);

function Placement({ app }: { app: App }) {
  const risk = useUi().cluster.facts.risks.get(app.name);
  return (
    <>
      {app.master}
      {app.slave && <span class="muted"> → {app.slave}</span>}
      {!survivesNodeFailure(risk) && (
        <small class="toned" data-tone="warn" title={risk?.reason}>
          {app.slave ? describeFailover(risk) : t('No replica')}
        </small>
      )}
    </>
  );
}
