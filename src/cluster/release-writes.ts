import { userSettingsOf } from '../app/model.ts';
import type { NamedRecord } from '../app/record.ts';
import type { ReleaseWrites } from '../app/release-writes.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import { CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { shellQuote } from '../lib/shell-quote.ts';
import { nodeReportOf } from './node-reports.ts';

/**
 * Returns the writes to an app's running release that its master has last reported. The report
 * outlives the master.
 */
export function reportedWritesOf(nodes: readonly NodeStatus[], { name, record }: NamedRecord): ReleaseWrites {
  const { paths = [], replaced = [] } =
    nodeReportOf(nodes, record.master)?.writes?.find(
      ({ app, deployId }) => app === name && deployId === (record.deploy_id ?? ''),
    ) ?? {};
  return { paths, replaced };
}

/**
 * Whether unprotected writes stop the app's operations and its automatic failover. An app without
 * settings only gets warnings, and a preview is disposable.
 */
export const areWritesGuarded = (record: NamedRecord['record']): boolean =>
  Boolean(userSettingsOf(record) && !record.trial);

/** Returns the sentences that explain how to protect the writes, or to mark them as disposable. */
export function unprotectedWritesFix(app: string, { paths, replaced }: ReleaseWrites): string {
  const protectable = paths.filter((path) => !replaced.includes(path));
  return joinSentences([
    ...(protectable.length > 0
      ? [`To protect the data, run \`covey volume add ${app} ${protectable.map(shellQuote).join(' ')}\`.`]
      : []),
    ...(replaced.length > 0
      ? [
          `The app has replaced ${replaced.join(', ')} by a file that covey cannot copy while the app runs. To store it in its volume again, run \`covey snapshot create ${app} --stop\`. If this recurs, configure the app to use a directory that has no code.`,
        ]
      : []),
    `If the files are disposable, run \`covey volume ignore ${app} ${paths.map(shellQuote).join(' ')}\`.`,
  ]);
}

/** The same for an app without settings. */
export const adoptionFix = (app: string, { paths }: ReleaseWrites): string =>
  `To protect the data, run \`covey app adopt ${app} ${paths.map((path) => `--data ${shellQuote(path)}`).join(' ')}\`.`;

export const unprotectedWritesMessage = (app: string, { paths }: ReleaseWrites): string =>
  `${app} has written to ${paths.join(', ')} in its release directory. That data is not protected, and the app would continue without it.`;

export const unprotectedWritesError = (app: string, writes: ReleaseWrites): CoveyError =>
  new CoveyError('refused', unprotectedWritesMessage(app, writes), {
    reason: 'unprotected-writes',
    hint: unprotectedWritesFix(app, writes),
  });
