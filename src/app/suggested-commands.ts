import { withoutUrlCredentials } from '../access/repositories.ts';
import { shellQuote } from '../lib/shell-quote.ts';

/** Returns the command that deploys an app's branch. It has no credentials, because webhooks get it too. */
export const deployCommandOf = ({ repo_url: repo, branch }: { repo_url: string; branch: string }): string =>
  `covey app deploy ${shellQuote(withoutUrlCredentials(repo))} ${shellQuote(branch)}`;

/** Returns one command for all snapshots. Separate ones would start the app with only a part of its data. */
export const restoreCommandOf = (app: string, snapshots: readonly string[]): string =>
  `covey snapshot restore ${shellQuote(app)} ${snapshots.map((name) => `--snapshot ${shellQuote(name)}`).join(' ')}`;
