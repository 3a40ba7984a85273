import { appLinkOf } from '../format.ts';
import { InlineCode } from '../ui/inline-code.tsx';
import type { ListedProblem } from './listed.ts';

/** A problem's message. With `linksApp`, the name of its app links to the app's page. */
export function ProblemMessage({ text, problem, linksApp = false }: ListedProblem & { linksApp?: boolean }) {
  if (problem === null) return <InlineCode text={text} />;
  const { app, message } = problem;
  const start = linksApp && app !== '' ? message.indexOf(app) : -1;
  if (start < 0) return <InlineCode text={message} />;
  return (
    <>
      <InlineCode text={message.slice(0, start)} />
      <a href={appLinkOf(app)}>{app}</a>
      <InlineCode text={message.slice(start + app.length)} />
    </>
  );
}

/** A problem's fix on its own line. */
export function ProblemFix({ problem }: Pick<ListedProblem, 'problem'>) {
  if (!problem?.fix) return null;
  return (
    <p class="muted">
      <InlineCode text={problem.fix} />
    </p>
  );
}
