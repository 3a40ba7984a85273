import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import type { PastRelease__Output as PastRelease } from '../../src/generated/covey/v1/PastRelease.ts';
import type { ReleasesReply__Output as ReleasesReply } from '../../src/generated/covey/v1/ReleasesReply.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { OperationTable } from '../activity/table.tsx';
import { callApi } from '../api.ts';
import { type PageProps, useUi } from '../context.ts';
import { formatDateTime } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';
import { AppTable } from '../overview/app-table.tsx';
import { useFetched } from '../state.ts';
import { Badge } from '../ui/badge.tsx';
import { PageHeader, Section } from '../ui/layout.tsx';
import { Loaded } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import { LogSearch } from './log-search.tsx';
import { containsWords, searchTextOf, wordsOf } from './match.ts';

/** The maximum number of results of each kind. The user can add words to narrow them. */
const MAX_RESULTS = 20;

const releaseTextOf = ({ app, commit, master, deployedAt }: PastRelease) =>
  [app, commit, master, formatDateTime(deployedAt)].join(' ');

const operationTextOf = (each: PastOperation) =>
  [
    ...[each.operation, each.outcome].flatMap((term) => [term, translateTerm(term)]),
    ...[each.app, each.by, each.commit, each.id, each.errorMessage, each.fromMaster, each.toMaster],
    formatDateTime(each.ended),
  ].join(' ');

async function searchHistory(words: readonly string[], signal: AbortSignal) {
  const [{ releases }, { operations }] = await Promise.all([
    callApi<ReleasesReply>('Releases', {}, signal),
    callApi<HistoryReply>('History', { limit: 1_000 }, signal),
  ]);
  return {
    releases: releases
      .filter((each) => containsWords(releaseTextOf(each), words))
      .sort((a, b) => b.deployedAt - a.deployedAt),
    operations: operations.filter((each) => containsWords(operationTextOf(each), words)),
  };
}

const describeCount = ({ length }: readonly unknown[]) =>
  length === 0 ? t('No matches') : length > MAX_RESULTS && t('{} of {}', MAX_RESULTS, length);

/**
 * The page `#/search/TEXT`, with the apps, releases and operations that match all words. Logs are
 * searched only on request, because that needs one call per app.
 */
export function SearchPage({ path: [query = ''] }: PageProps) {
  const { cluster } = useUi();
  const words = wordsOf(query);
  const apps = cluster.apps.filter((app) => containsWords(searchTextOf(app), words));
  const fetched = useFetched((signal) => searchHistory(words, signal), query);
  return (
    <>
      <PageHeader title={t('Search: {}', query)} />
      <Section title={t('Apps')} description={describeCount(apps)}>
        {apps.length > 0 && <AppTable apps={apps.slice(0, MAX_RESULTS)} />}
      </Section>
      <Loaded fetched={fetched}>
        {({ releases, operations }) => (
          <>
            <Section title={t('Releases')} description={describeCount(releases)}>
              {releases.length > 0 && <ReleaseTable releases={releases.slice(0, MAX_RESULTS)} />}
            </Section>
            <Section title={t('Operations')} description={describeCount(operations)}>
              {operations.length > 0 && <OperationTable operations={operations.slice(-MAX_RESULTS)} />}
            </Section>
          </>
        )}
      </Loaded>
      <LogSearch key={query} words={words} apps={cluster.apps} />
    </>
  );
}

const ReleaseTable = ({ releases }: { releases: readonly PastRelease[] }) => (
  <Table
    label={t('Releases')}
    rows={releases}
    keyOf={({ app, deployId }) => `${app} ${deployId}`}
    columns={[
      {
        title: t('App'),
        cell: ({ app, deployId }) => <a href={appLinkOf(app, 'deployments', deployId)}>{app}</a>,
      },
      {
        title: t('Release'),
        cell: ({ commit, endedAt }) => (
          <>
            <code>{commit.slice(0, 10)}</code> {endedAt === 0 && <Badge tone="ok">{t('Current')}</Badge>}
          </>
        ),
      },
      { title: t('Deployed'), from: 'medium', cell: ({ deployedAt }) => formatDateTime(deployedAt) },
    ]}
  />
);
