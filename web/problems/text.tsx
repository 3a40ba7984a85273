import type { Problem__Output as Problem } from '../../src/generated/covey/v1/Problem.ts';
import { appLinkOf } from '../../src/lib/ui-links.ts';
import { InlineCode } from '../ui/inline-code.tsx';

/** A problem's message. With `linksApp`, the name of its app links to the app's page. */
export function ProblemMessage({ problem, linksApp }: { problem: Problem; linksApp: boolean }) {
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
export function ProblemFix({ problem }: { problem: Problem }) {
  if (!problem.fix) return null;
  return (
    <p class="muted">
      <InlineCode text={problem.fix} />
    </p>
  );
}
