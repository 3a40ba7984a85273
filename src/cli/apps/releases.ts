import { Command } from 'commander';
import type { PastRelease__Output as PastRelease } from '../../generated/covey/v1/PastRelease.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { ask } from '../ask.ts';
import { APP } from '../options.ts';
import { plain, table, time } from '../output.ts';

const help = `
The oldest release is listed first. Times are in UTC.

Example:
  covey releases shop`;

export function releases(): Command {
  return new Command('releases')
    .description('list the releases that an app can roll back to')
    .argument('<app>', APP)
    .addHelpText('after', help)
    .action(async (app: string, _options: object, command: Command) => {
      await ask(command, clusterMethods.Releases, { app }, ({ releases, problem }) =>
        releasesText(releases, problem),
      );
    });
}

/** The table, then why it is not known what is there. */
export function releasesText(rows: readonly PastRelease[], problem: string): string {
  const text = releasesTable(rows, problem === '');
  return problem === '' ? text : `${text}\nCannot check the images and data: ${plain(problem)}`;
}

/** Times are UTC, to the second; `isKnown` is whether the master has said what is there. */
export function releasesTable(rows: readonly PastRelease[], isKnown: boolean): string {
  const cells = rows.map((row) => [
    row.deployId,
    time(row.deployedAt),
    row.commit.slice(0, 10),
    endOf(row),
    isKnown ? imagesOf(row) : '?',
    isKnown ? dataOf(row) : '?',
  ]);
  return table(['DEPLOY', 'DEPLOYED', 'COMMIT', 'ENDED', 'IMAGES', 'DATA'], cells, 'No releases yet.');
}

/** One that was moved has not ended: `covey rollback` passes over it. */
function endOf({ endedAt, movedTo }: PastRelease): string {
  if (endedAt === 0) return 'runs';
  return movedTo ? `${time(endedAt)}, moved to ${plain(movedTo)}` : time(endedAt);
}

function imagesOf({ hasImages, imagesFrom }: PastRelease): string {
  if (hasImages) return 'there';
  return imagesFrom ? `on ${plain(imagesFrom)}` : 'needs build';
}

function dataOf({ snapshots, missing, endedAt }: PastRelease): string {
  if (endedAt === 0) return 'live';
  if (snapshots.length === 0) return 'none';
  return missing.length === 0 ? 'there' : `missing ${missing.join(', ')}`;
}
