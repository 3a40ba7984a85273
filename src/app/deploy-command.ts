import { withoutUrlCredentials } from '../access/repositories.ts';
import { shellQuote } from '../lib/shell-quote.ts';

/** Returns the command that deploys an app's branch. It has no credentials, because webhooks get it too. */
export const deployCommandOf = ({ repo_url: repo, branch }: { repo_url: string; branch: string }): string =>
  `covey deploy ${shellQuote(withoutUrlCredentials(repo))} ${shellQuote(branch)}`;
