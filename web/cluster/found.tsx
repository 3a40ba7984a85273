import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { HistoryReply__Output as HistoryReply } from '../../src/generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import type { PastRelease__Output as PastRelease } from '../../src/generated/covey/v1/PastRelease.ts';
import type { ReleasesReply__Output as ReleasesReply } from '../../src/generated/covey/v1/ReleasesReply.ts';
import { ask } from '../api.ts';
import { Operations } from '../history.tsx';
import { t, word } from '../say.ts';
import { useFollowed } from '../state.ts';
import { Trouble } from '../trouble.tsx';
import { moment, pageOf } from '../words.ts';
import { FoundInLogs } from './found-in-logs.tsx';

/** So many are shown of each: who sees more goes on typing. */
const MOST = 20;

/** So many texts are made at once: those of all releases together would hold up who types. */
const AT_ONCE = 300;

/** What is searched, with all that is known of it as one text. */
async function withTexts<T>(all: readonly T[], textsOf: (each: T) => readonly string[]) {
  const found: { each: T; text: string }[] = [];
  for (const [at, each] of all.entries()) {
    if (at % AT_ONCE === AT_ONCE - 1) await new Promise((resolve) => setTimeout(resolve));
    found.push({ each, text: textsOf(each).join(' ').toLowerCase() });
  }
  return found;
}

const ofRelease = ({ app, commit, master, deployedAt }: PastRelease) => [
  ...[app, commit, master],
  moment(deployedAt),
];

const ofOperation = (each: PastOperation) => [
  ...[each.app, each.operation, word(each.operation), each.by, each.outcome, word(each.outcome)],
  ...[each.commit, each.id, each.errorMessage, each.fromMaster, each.toMaster, moment(each.ended)],
];

/**
 * Releases and what was done, as far as they have all words; asked for while somebody searches.
 * Logs are looked through once he says so: each app has its own.
 */
export function Found({ words, apps }: { words: readonly string[]; apps: readonly App[] }) {
  const { now, error } = useFollowed(async (signal) => {
    const [{ releases }, { operations }] = await Promise.all([
      ask<ReleasesReply>('Releases', {}, signal),
      ask<HistoryReply>('History', { limit: 1_000 }, signal),
    ]);
    return {
      releases: await withTexts(
        releases.toSorted((a, b) => b.deployedAt - a.deployedAt),
        ofRelease,
      ),
      operations: await withTexts(operations, ofOperation),
    };
  });
  if (!now) return <Trouble error={error} isBelow />;
  const matching = <T,>(all: readonly { each: T; text: string }[]) =>
    all.flatMap(({ each, text }) => (words.every((word) => text.includes(word)) ? [each] : []));
  const releases = matching(now.releases);
  const operations = matching(now.operations);
  return (
    <>
      {releases.length > 0 && (
        <section class="sheet">
          <h2>{t('Releases')}</h2>
          <ol class="states">
            {releases.slice(0, MOST).map((each) => (
              <Release key={`${each.app} ${each.deployId}`} release={each} />
            ))}
          </ol>
          {releases.length > MOST && <p class="soft">{t('{} more', releases.length - MOST)}</p>}
        </section>
      )}
      {operations.length > 0 && (
        <section class="sheet">
          <h2>{t('Operations')}</h2>
          <Operations operations={operations.slice(-MOST)} />
          {operations.length > MOST && <p class="soft">{t('{} more', operations.length - MOST)}</p>}
        </section>
      )}
      <FoundInLogs key={words.join(' ')} words={words} apps={apps} />
    </>
  );
}

const Release = ({ release: { app, commit, deployedAt, endedAt } }: { release: PastRelease }) => (
  <li>
    <time dateTime={new Date(deployedAt).toISOString()}>{moment(deployedAt)}</time>
    <span>
      <a href={pageOf(app)}>{app}</a>: {commit.slice(0, 10)}
    </span>
    <span class="soft">{endedAt === 0 && t('running')}</span>
  </li>
);
