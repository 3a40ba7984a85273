import { Fragment } from 'preact';
import type { ListedProblem } from './problems.ts';
import { pageOf } from './words.ts';

/** A problem's message. With `linksApp`, the name of its app links to the app's page. */
export function ProblemMessage({ text, problem, linksApp = false }: ListedProblem & { linksApp?: boolean }) {
  if (problem === null) return <>{text}</>;
  const { app, message } = problem;
  const start = linksApp && app !== '' ? message.indexOf(app) : -1;
  if (start < 0) return <>{message}</>;
  return (
    <>
      {message.slice(0, start)}
      <a href={pageOf(app)}>{app}</a>
      {message.slice(start + app.length)}
    </>
  );
}

/** A problem's fix on its own line, with the commands in backticks shown as code. */
export function ProblemFix({ problem }: Pick<ListedProblem, 'problem'>) {
  if (!problem?.fix) return null;
  return (
    <span class="fix">
      {problem.fix.split('`').map((part, index) => (
        <Fragment key={index}>{index % 2 === 1 ? <code>{part}</code> : part}</Fragment>
      ))}
    </span>
  );
}
