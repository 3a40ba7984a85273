import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import type { PastRelease__Output as PastRelease } from '../../src/generated/covey/v1/PastRelease.ts';
import type { ReleasesReply__Output as ReleasesReply } from '../../src/generated/covey/v1/ReleasesReply.ts';
import { callApi } from '../api.ts';
import { ErrorAlert } from '../error-alert.tsx';
import { appLinkOf, formatDateTime } from '../format.ts';
import { OperationList } from '../history.tsx';
import { t, translateTerm } from '../i18n.ts';
import { useFetched } from '../state.ts';
import { LogSearch } from './log-search.tsx';

/** The maximum number of results of each kind. The user can keep typing to narrow them. */
const MAX_RESULTS = 20;

/**
 * The number of search texts to build before yielding to the browser. Building all of them at once
 * would delay typing.
 */
const BATCH_SIZE = 300;

/** Pairs each item with its search text, which joins all of its fields in lower case. */
async function indexForSearch<T>(all: readonly T[], textsOf: (each: T) => readonly string[]) {
  const indexed: { each: T; text: string }[] = [];
  for (const [at, each] of all.entries()) {
    if (at % BATCH_SIZE === BATCH_SIZE - 1) await new Promise((resolve) => setTimeout(resolve));
    indexed.push({ each, text: textsOf(each).join(' ').toLowerCase() });
  }
  return indexed;
}

const releaseTexts = ({ app, commit, master, deployedAt }: PastRelease) => [
  ...[app, commit, master],
  formatDateTime(deployedAt),
];

const operationTexts = (each: PastOperation) => [
  ...[
    each.app,
    each.operation,
    translateTerm(each.operation),
    each.by,
    each.outcome,
    translateTerm(each.outcome),
  ],
  ...[each.commit, each.id, each.errorMessage, each.fromMaster, each.toMaster, formatDateTime(each.ended)],
];

/**
 * Shows the releases and operations that match all words. They are fetched only during a search.
 * Logs are searched only on request, because that needs one call per app.
 */
export function SearchResults({ words, apps }: { words: readonly string[]; apps: readonly App[] }) {
  const { data, error } = useFetched(async (signal) => {
    const [{ releases }, { operations }] = await Promise.all([
      callApi<ReleasesReply>('Releases', {}, signal),
      callApi<HistoryReply>('History', { limit: 1_000 }, signal),
    ]);
    return {
      releases: await indexForSearch(
        releases.toSorted((a, b) => b.deployedAt - a.deployedAt),
        releaseTexts,
      ),
      operations: await indexForSearch(operations, operationTexts),
    };
  });
  if (!data) return <ErrorAlert error={error} isNested />;
  const matching = <T,>(all: readonly { each: T; text: string }[]) =>
    all.flatMap(({ each, text }) => (words.every((word) => text.includes(word)) ? [each] : []));
  const releases = matching(data.releases);
  const operations = matching(data.operations);
  return (
    <>
      {releases.length > 0 && (
        <section class="sheet">
          <h2>{t('Releases')}</h2>
          <ol class="states">
            {releases.slice(0, MAX_RESULTS).map((each) => (
              <Release key={`${each.app} ${each.deployId}`} release={each} />
            ))}
          </ol>
          {releases.length > MAX_RESULTS && <p class="soft">{t('{} more', releases.length - MAX_RESULTS)}</p>}
        </section>
      )}
      {operations.length > 0 && (
        <section class="sheet">
          <h2>{t('Operations')}</h2>
          <OperationList operations={operations.slice(-MAX_RESULTS)} />
          {operations.length > MAX_RESULTS && (
            <p class="soft">{t('{} more', operations.length - MAX_RESULTS)}</p>
          )}
        </section>
      )}
      <LogSearch key={words.join(' ')} words={words} apps={apps} />
    </>
  );
}

const Release = ({ release: { app, commit, deployedAt, endedAt } }: { release: PastRelease }) => (
  <li>
    <time dateTime={new Date(deployedAt).toISOString()}>{formatDateTime(deployedAt)}</time>
    <span>
      <a href={appLinkOf(app)}>{app}</a>: {commit.slice(0, 10)}
    </span>
    <span class="soft">{endedAt === 0 && t('running')}</span>
  </li>
);
