import type { ProblemTime__Output as ProblemTime } from '../../src/generated/covey/v1/ProblemTime.ts';
import { appTitleOf, formatCount, formatRecentTime, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { actionTitleOf } from '../operations/action-texts.ts';
import type { UiAction } from '../operations/actions.ts';
import type { ClusterState } from '../state.ts';
import { Collapsible } from '../ui/collapsible.tsx';
import { type ListedProblem, listProblems } from './listed.ts';
import { remedyOf } from './remedies.ts';
import { ProblemFix, ProblemMessage } from './text.tsx';

/**
 * The number of entries that are shown before the "more" section. A lost node causes one problem
 * for each of its apps.
 */
const VISIBLE_ENTRIES = 5;

interface Props {
  cluster: ClusterState;
  onAction: ((action: UiAction) => void) | undefined;
}

/** A problem or notice, with its times if they are known. */
type Entry = ListedProblem & Partial<ProblemTime>;

/**
 * Shows the current problems with their remedies, or "All is well.", and then the resolved
 * problems.
 */
export function ClusterProblems({ cluster, onAction }: Props) {
  const { problems, details, times } = cluster.status;
  const ongoing = new Map(times.flatMap((each) => (each.until === 0 ? [[each.text, each]] : [])));
  const current = listProblems(problems, details, 'error').map((each) => ({
    ...ongoing.get(each.text),
    ...each,
  }));
  const resolved = times.filter(({ until }) => until > 0);
  return (
    <>
      {current.length === 0 ? (
        <p class="well">{t('All is well.')}</p>
      ) : (
        <section class="needs" aria-label={t('Problems')}>
          <TruncatedEntries entries={current} cluster={cluster} onAction={onAction} />
        </section>
      )}
      {resolved.length > 0 && (
        <section class="gone" aria-label={t('Resolved problems')}>
          <TruncatedEntries entries={resolved} cluster={cluster} onAction={undefined} />
        </section>
      )}
    </>
  );
}

/** Shows the notices, which are worth reading although nothing is wrong. */
export const Notices = ({ cluster, onAction }: Props) => {
  const { notices, details } = cluster.status;
  return notices.length === 0 ? null : (
    <details class="notices">
      <summary>{formatCount(notices.length, 'notice')}</summary>
      <Entries entries={listProblems(notices, details, 'notice')} cluster={cluster} onAction={onAction} />
    </details>
  );
};

const TruncatedEntries = ({ entries, ...props }: Props & { entries: readonly Entry[] }) => (
  <>
    <Entries entries={entries.slice(0, VISIBLE_ENTRIES)} {...props} />
    {entries.length > VISIBLE_ENTRIES && (
      <Collapsible title={t('{} more', entries.length - VISIBLE_ENTRIES)}>
        {() => <Entries entries={entries.slice(VISIBLE_ENTRIES)} {...props} />}
      </Collapsible>
    )}
  </>
);

function Entries({ entries, cluster, onAction }: Props & { entries: readonly Entry[] }) {
  const names = new Set(cluster.apps.map(({ name }) => name));
  return (
    <ul>
      {entries.map(({ text, problem = null, ...times }) => {
        const remedy = onAction && problem && remedyOf(problem, cluster);
        return (
          <li key={`${text} ${times.until}`}>
            <span>
              {resolvedLabel(times)}
              <ProblemMessage text={text} problem={problem} linksApp={names.has(problem?.app ?? '')} />{' '}
              <span class="soft">{sinceLabel(times)}</span>
              {!times.until && <ProblemFix problem={problem} />}
            </span>
            {remedy && (
              <button type="button" onClick={() => onAction(remedy)}>
                {remedyLabel(remedy)}
              </button>
            )}
          </li>
        );
      })}
    </ul>
  );
}

/** Returns the label of a remedy's button: the action and its target. */
function remedyLabel(action: UiAction): string {
  const title = actionTitleOf(action);
  return t(
    '{}: {}',
    title,
    action.kind === 'drain' ? action.node : 'app' in action ? appTitleOf(action.app) : '',
  );
}

/** Returns "since …" for an ongoing problem, and an empty string otherwise. */
function sinceLabel({ since, until, orEarlier = false }: Partial<ProblemTime>): string {
  if (since === undefined || until !== 0) return '';
  return t('since {}', orEarlier ? t('{} or earlier', formatRecentTime(since)) : formatRecentTime(since));
}

/** Renders "Resolved at …" for a resolved problem. */
const resolvedLabel = ({ since = 0, until = 0 }: Partial<ProblemTime>) =>
  until > 0 && (
    <b>{t('Resolved at {} after {}:', formatRecentTime(until), formatTimeSpan(until - since))} </b>
  );
