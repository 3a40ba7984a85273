import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';

/**
 * Returns the repository and the branch that an app's code comes from, or undefined if the code was
 * uploaded from a directory.
 */
export function codeSourceOf(
  app: Pick<App, 'repo' | 'branch' | 'source'>,
): { repo: string; branch: string } | undefined {
  if (app.source === 'upload') return undefined;
  const [repo = '', branch = ''] = app.source ? app.source.split(' ') : [app.repo, app.branch];
  return { repo, branch };
}
