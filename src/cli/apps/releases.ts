import { Command } from 'commander';
import type { PastRelease__Output as PastRelease } from '../../generated/covey/v1/PastRelease.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { formatTable, formatUtcTime, sanitizeLine } from '../output.ts';

const help = `
The oldest release is listed first. Times are in UTC.

Example:
  covey app releases shop`;

export function releasesCommand(): Command {
  return new Command('releases')
    .description('list the releases that an app can roll back to')
    .argument('[app]', OPTIONAL_APP_HELP)
    .addHelpText('after', help)
    .action(async (typed: string | undefined, _options: object, command: Command) => {
      const app = await appOrDefault(typed, command);
      await callAndPrint(command, clusterMethods.Releases, { app }, ({ releases, problem }) =>
        releasesText(releases, problem),
      );
    });
}

/** Returns the table, followed by the reason if the images and data could not be checked. */
export function releasesText(rows: readonly PastRelease[], problem: string): string {
  const text = releasesTable(rows, problem === '');
  return problem === '' ? text : `${text}\nCannot check the images and data: ${sanitizeLine(problem)}`;
}

/**
 * Times are in UTC, to the second. `isChecked` is true if the master reported its images and data.
 */
export function releasesTable(rows: readonly PastRelease[], isChecked: boolean): string {
  const cells = rows.map((row) => [
    row.deployId,
    formatUtcTime(row.deployedAt),
    row.commit.slice(0, 10),
    endedCell(row),
    isChecked ? imagesCell(row) : '?',
    isChecked ? dataCell(row) : '?',
  ]);
  return formatTable(['DEPLOY', 'DEPLOYED', 'COMMIT', 'ENDED', 'IMAGES', 'DATA'], cells, 'No releases yet.');
}

/** A release that was moved has not ended, so `covey rollback` skips it. */
function endedCell({ endedAt, movedTo }: PastRelease): string {
  if (endedAt === 0) return 'runs';
  return movedTo ? `${formatUtcTime(endedAt)}, moved to ${sanitizeLine(movedTo)}` : formatUtcTime(endedAt);
}

function imagesCell({ hasImages, imagesFrom }: PastRelease): string {
  if (hasImages) return 'there';
  return imagesFrom ? `on ${sanitizeLine(imagesFrom)}` : 'needs build';
}

function dataCell({ snapshots, missing, snapshotsFrom, endedAt }: PastRelease): string {
  if (endedAt === 0) return 'live';
  if (snapshots.length === 0) return 'none';
  if (snapshotsFrom.length > 0) return `on ${sanitizeLine(snapshotsFrom.join(', '))}`;
  return missing.length === 0 ? 'there' : `missing ${missing.join(', ')}`;
}
