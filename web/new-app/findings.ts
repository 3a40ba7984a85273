import type { PlanReply__Output as PlanReply } from '../../src/generated/covey/v1/PlanReply.ts';
import type { Summary__Output as Summary } from '../../src/generated/covey/v1/Summary.ts';
import { displayUrlOf } from '../format.ts';
import { t } from '../i18n.ts';
import { warningsIn } from '../operations/warnings.tsx';
import type { SourceKind } from './draft.ts';

/** Splits the findings of a plan into the reasons why the app cannot be deployed, and warnings. */
export function findingsOf(reply: PlanReply | undefined, kind: SourceKind) {
  const summary = reply?.plan?.summary;
  const all = [...warningsIn(reply), ...warningsIn(reply?.plan)];
  // Docker would mount an empty directory in place of a file that a pasted project cannot have.
  const isMissingFile = ({ reason }: { reason: string }) => kind === 'compose' && reason === 'path-missing';
  const missingFiles = (reply?.plan?.warningDetails ?? [])
    .filter(isMissingFile)
    .map(({ subject }) =>
      t(
        '{} is mounted, but only the compose file is uploaded. Put its text in `configs:` with `content:`, or use a git repository.',
        subject,
      ),
    );
  return {
    obstacles: [...(summary ? problemsOf(summary) : []), ...missingFiles],
    warnings: all.filter((warning) => !isMissingFile(warning)),
  };
}

function problemsOf({
  problems,
  missingVariables,
  upstreamChoices,
  paths,
  undecidedLabels,
}: Summary): string[] {
  const questions = [
    ...missingVariables.map((name) => t('Enter or generate a value for {}.', name)),
    ...new Set(upstreamChoices.map(({ url }) => t('Choose the service for {}.', displayUrlOf(url)))),
    ...paths
      .filter(({ protection }) => protection === 'undecided')
      .map(({ path }) => t('Choose where to store {}.', path)),
    ...(undecidedLabels.length > 0 ? [t('Require a sign-in, or ignore the proxy labels.')] : []),
  ];
  // Each question is also a problem, but the peer's text refers to the flags of the CLI.
  return problems.length > questions.length ? problems : questions;
}
