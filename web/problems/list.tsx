import type { Problem__Output as Problem } from '../../src/generated/covey/v1/Problem.ts';
import type { ProblemTime__Output as ProblemTime } from '../../src/generated/covey/v1/ProblemTime.ts';
import { problemKey, type Severity } from '../../src/lib/problem.ts';
import { useUi } from '../context.ts';
import { DeleteSnapshotsButton } from '../data/delete-snapshots.tsx';
import { appTitleOf, formatCount, formatRecentTime, formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';
import { actionTitleOf } from '../operations/action-texts.ts';
import type { UiAction } from '../operations/actions.ts';
import { Alert } from '../ui/alert.tsx';
import { Button, LinkButton } from '../ui/button.tsx';
import { Collapsible } from '../ui/collapsible.tsx';
import type { Tone } from '../ui/tone.ts';
import { pageOfProblem, pagesAtStartOf, remedyOf, snapshotsOfNotice } from './remedies.ts';
import { ProblemFix, ProblemMessage } from './text.tsx';

/**
 * The number of entries that are shown before the "more" section. A lost node causes one problem
 * for each of its apps.
 */
const VISIBLE_ENTRIES = 4;

/** A problem or notice, with its times if they are known. */
type Entry = { problem: Problem } & Partial<Omit<ProblemTime, 'problem'>>;

/** Returns the entries for the problems or the notices in a reply's `details`. */
export const listProblems = (details: readonly Problem[], severity: Severity): Entry[] =>
  details.filter((problem) => problem.severity === severity).map((problem) => ({ problem }));

const timedEntries = (times: readonly ProblemTime[]): Entry[] =>
  times.flatMap(({ problem, ...time }) => (problem ? { ...time, problem } : []));

/** Shows the cluster's current problems. */
export function ClusterProblems() {
  const { details, times } = useUi().cluster.status;
  const ongoing = timedEntries(times.filter(({ until }) => until === 0));
  const byKey = new Map(ongoing.map((each) => [problemKey(each.problem), each]));
  const current = listProblems(details, 'error').map((each) => ({
    ...byKey.get(problemKey(each.problem)),
    ...each,
  }));
  return <ProblemList label={t('Problems')} tone="bad" entries={current} />;
}

/** Offers the notices and the recently resolved problems, neither of which is urgent. */
export function NoticesAndResolved() {
  const { details, times } = useUi().cluster.status;
  const notices = listProblems(details, 'notice');
  const resolved = timedEntries(times.filter(({ until }) => until > 0));
  if (notices.length + resolved.length === 0) return null;
  return (
    <div class="row notices">
      {notices.length > 0 && (
        <Collapsible title={formatCount(notices.length, 'notice')}>
          {() => <ProblemList label={t('Notices')} tone="neutral" entries={notices} />}
        </Collapsible>
      )}
      {resolved.length > 0 && (
        <Collapsible title={formatCount(resolved.length, 'recently resolved problem')}>
          {() => <ProblemList label={t('Resolved problems')} tone="ok" entries={resolved} />}
        </Collapsible>
      )}
    </div>
  );
}

/** Lists problems, each with its fix and with a button if the web UI can apply the fix. */
export function ProblemList({
  label,
  tone,
  entries,
}: {
  label: string;
  tone: Tone;
  entries: readonly Entry[];
}) {
  if (entries.length === 0) return null;
  const list = (part: readonly Entry[]) => (
    <ul class="stack tight">
      {part.map((entry) => (
        <li key={`${entry.problem.message} ${entry.until}`}>
          <ProblemAlert entry={entry} tone={tone} />
        </li>
      ))}
    </ul>
  );
  return (
    <section aria-label={label}>
      {list(entries.slice(0, VISIBLE_ENTRIES))}
      {entries.length > VISIBLE_ENTRIES && (
        <Collapsible title={t('{} more', entries.length - VISIBLE_ENTRIES)}>
          {() => list(entries.slice(VISIBLE_ENTRIES))}
        </Collapsible>
      )}
    </section>
  );
}

function ProblemAlert({ entry: { problem, ...times }, tone }: { entry: Entry; tone: Tone }) {
  const { cluster, canAct, isTenant } = useUi();
  const hasApp = cluster.apps.some(({ name }) => name === problem.app);
  const title = (
    <>
      <ProblemMessage problem={problem} linksApp={hasApp} /> <small>{describeTimes(times)}</small>
    </>
  );
  const earlier = hasApp ? pagesAtStartOf(problem, times.since ?? 0).map(linkButtonOf) : [];
  if (times.until) return <Alert tone={tone} title={title} actions={earlier.length > 0 && earlier} />;
  const remedy = canAct && remedyOf(problem, cluster);
  const snapshots = canAct && snapshotsOfNotice(problem);
  const page = pageOfProblem({
    ...problem,
    app: hasApp ? problem.app : '',
    node: isTenant ? '' : problem.node,
  });
  const actions = (
    <>
      {page && linkButtonOf(page)}
      {earlier}
      {remedy && <RemedyButton action={remedy} />}
      {snapshots && (
        <DeleteSnapshotsButton
          isSmall
          selection={snapshots}
          title={t('Delete')}
          label={t('{}: {}', t('Delete'), problem.subject)}
        />
      )}
    </>
  );
  return (
    <Alert tone={tone} title={title} actions={(page || remedy || snapshots) && actions}>
      <ProblemFix problem={problem} />
    </Alert>
  );
}

const linkButtonOf = ({ title, href }: { title: string; href: string }) => (
  <LinkButton key={href} isSmall href={href}>
    {title}
  </LinkButton>
);

export function RemedyButton({ action }: { action: UiAction }) {
  const { openAction } = useUi();
  const title = actionTitleOf(action);
  return (
    <Button
      isSmall
      label={t('{}: {}', title, 'app' in action ? appTitleOf(action.app) : action.node)}
      onClick={() => openAction(action)}
    >
      {title}
    </Button>
  );
}

function describeTimes({ since, until, orEarlier = false }: Partial<ProblemTime>): string {
  if (since === undefined) return '';
  if (until) return t('resolved at {} after {}', formatRecentTime(until), formatTimeSpan(until - since));
  return t('since {}', orEarlier ? t('{} or earlier', formatRecentTime(since)) : formatRecentTime(since));
}
