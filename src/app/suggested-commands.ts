import { withoutUrlCredentials } from '../access/repositories.ts';
import { shellQuote } from '../lib/shell-quote.ts';

/** Returns the command that deploys an app's branch. It has no credentials, because webhooks get it too. */
export const deployCommandOf = ({ repo_url: repo, branch }: { repo_url: string; branch: string }): string =>
  `covey app deploy ${shellQuote(withoutUrlCredentials(repo))} ${shellQuote(branch)}`;

/** Returns one command for all snapshots. Separate ones would start the app with only a part of its data. */
export const restoreCommandOf = (app: string, snapshots: readonly string[]): string =>
  `covey snapshot restore ${shellQuote(app)} ${snapshots.map((name) => `--snapshot ${shellQuote(name)}`).join(' ')}`;

/** Returns how to free the space of files that an app has deleted and its snapshots still have. */
export const freeSnapshotSpaceAdvice = (app: string): string =>
  `To free the space of deleted files, run \`covey snapshot create ${shellQuote(app)}\`, and wait for the next replication if the app has a slave. Then delete the earlier snapshots with \`covey snapshot remove ${shellQuote(app)} --history\`.`;
