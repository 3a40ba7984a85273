import { parseRepositoryUrl } from '../../../access/repositories.ts';
import type { Follow } from '../../../app/follow.ts';
import type { AppRecord } from '../../../app/record.ts';
import { gitSourceOf } from '../../../app/settings/settings.ts';
import { redactUrl } from '../../../git/names.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';

type SourceFields = Pick<AppRecord, 'repo_url' | 'branch' | 'settings'>;

/** Describes a change of source, and the settings of the former git server that need attention. */
export function sourceChangeWarnings(
  app: string,
  { before, after, follow }: { before: SourceFields; after: SourceFields; follow: Follow | undefined },
): Problem[] {
  const [from, to] = [describeSource(before), describeSource(after)];
  if (from === to) return [];
  const warning = (message: string, fix?: string) =>
    createWarning('source-changed', { message, ...(fix && { fix }) });
  const [oldUrl, newUrl] = [before, after].map((each) => parseRepositoryUrl(gitSourceOf(each).repo));
  const warnings = [warning(`The source of ${app} changes from ${from} to ${to}.`)];
  if (follow?.webhook && gitSourceOf(before).repo !== gitSourceOf(after).repo)
    warnings.push(
      warning(
        `The new repository may not have the webhook of ${app}. Without it, covey finds new commits only by polling.`,
        `Add the same webhook there, or create a new one with \`covey app follow on ${app} --webhook\`.`,
      ),
    );
  if (follow?.report && oldUrl?.host !== newUrl?.host)
    warnings.push(
      warning(
        `Commit statuses are still sent to ${follow.report}.`,
        `Run \`covey app follow on ${app} --report URL\`, and replace the secret git-server-token.`,
      ),
    );
  return warnings;
}

function describeSource(record: SourceFields): string {
  const { repo, branch } = gitSourceOf(record);
  const { source, path } = record.settings ?? {};
  const origin = source?.kind === 'upload' ? 'an uploaded directory' : `${redactUrl(repo)} (${branch})`;
  return path ? `./${path} in ${origin}` : origin;
}
