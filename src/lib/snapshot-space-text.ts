import { shellQuote } from './shell-quote.ts';

/** Returns how to free the space of files that an app has deleted and its snapshots still have. */
export const freeSnapshotSpaceAdvice = (app: string): string =>
  `To free the space of deleted files, run \`covey snapshot create ${shellQuote(app)}\`, and wait for the next replication if the app has a replica. Then delete the earlier snapshots with \`covey snapshot remove ${shellQuote(app)} --history\`.`;
