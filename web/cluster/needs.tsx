import type { ProblemTime__Output as ProblemTime } from '../../src/generated/covey/v1/ProblemTime.ts';
import { TITLES } from '../act.tsx';
import { ProblemFix, ProblemMessage } from '../problem-text.tsx';
import { type ListedProblem, listProblems } from '../problems.ts';
import { t } from '../say.ts';
import type { Cluster } from '../state.ts';
import type { Act } from '../wanted.ts';
import { length, many, titleOf, when } from '../words.ts';
import { More } from './more.tsx';
import { remedyOf } from './remedies.ts';

/** So many are shown at once: of a node that is lost there is one for each of its apps. */
const FIRST = 5;

interface Props {
  cluster: Cluster;
  onAct: ((act: Act) => void) | undefined;
}

/** A problem or notice, with its times if they are known. */
type Entry = ListedProblem & Partial<ProblemTime>;

/** Whether all is well; what is wrong, with what can be done; and what was. */
export function Needs({ cluster, onAct }: Props) {
  const { problems, details, times } = cluster.status;
  const dated = new Map(times.flatMap((each) => (each.until === 0 ? [[each.text, each]] : [])));
  const wrong = listProblems(problems, details, 'error').map((each) => ({
    ...dated.get(each.text),
    ...each,
  }));
  const gone = times.filter(({ until }) => until > 0);
  return (
    <>
      {wrong.length === 0 ? (
        <p class="well">{t('All is well.')}</p>
      ) : (
        <section class="needs" aria-label={t('Problems')}>
          <FirstOf entries={wrong} cluster={cluster} onAct={onAct} />
        </section>
      )}
      {gone.length > 0 && (
        <section class="gone" aria-label={t('Resolved problems')}>
          <FirstOf entries={gone} cluster={cluster} onAct={undefined} />
        </section>
      )}
    </>
  );
}

/** What somebody should know though nothing is wrong. */
export const Notices = ({ cluster, onAct }: Props) => {
  const { notices, details } = cluster.status;
  return notices.length === 0 ? null : (
    <details class="notices">
      <summary>{many(notices.length, 'notice')}</summary>
      <Entries entries={listProblems(notices, details, 'notice')} cluster={cluster} onAct={onAct} />
    </details>
  );
};

const FirstOf = ({ entries, ...props }: Props & { entries: readonly Entry[] }) => (
  <>
    <Entries entries={entries.slice(0, FIRST)} {...props} />
    {entries.length > FIRST && (
      <More title={t('{} more', entries.length - FIRST)}>
        {() => <Entries entries={entries.slice(FIRST)} {...props} />}
      </More>
    )}
  </>
);

function Entries({ entries, cluster, onAct }: Props & { entries: readonly Entry[] }) {
  const names = new Set(cluster.apps.map(({ name }) => name));
  return (
    <ul>
      {entries.map(({ text, problem = null, ...times }) => {
        const remedy = onAct && problem && remedyOf(problem, cluster);
        return (
          <li key={`${text} ${times.until}`}>
            <span>
              {wasSo(times)}
              <ProblemMessage text={text} problem={problem} linksApp={names.has(problem?.app ?? '')} />{' '}
              <span class="soft">{begun(times)}</span>
              {!times.until && <ProblemFix problem={problem} />}
            </span>
            {remedy && (
              <button type="button" onClick={() => onAct(remedy)}>
                {nameOf(remedy)}
              </button>
            )}
          </li>
        );
      })}
    </ul>
  );
}

/** What a button does, and to what. */
function nameOf(act: Act): string {
  const title = act.kind === 'move' ? t('Fail over') : TITLES[act.kind];
  return t('{}: {}', title, act.kind === 'drain' ? act.node : 'app' in act ? titleOf(act.app) : '');
}

/** Of what lasts. */
function begun({ since, until, orEarlier = false }: Partial<ProblemTime>): string {
  if (since === undefined || until !== 0) return '';
  return t('since {}', orEarlier ? t('{} or earlier', when(since)) : when(since));
}

/** Of what is gone. */
const wasSo = ({ since = 0, until = 0 }: Partial<ProblemTime>) =>
  until > 0 && <b>{t('Resolved at {} after {}:', when(until), length(until - since))} </b>;
