import { Command } from 'commander';
import type { HeldSnapshot__Output as HeldSnapshot } from '../../generated/covey/v1/HeldSnapshot.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { appsInHistory } from '../names/resolve.ts';
import { formatTable, formatUtcTime, sanitizeLine } from '../output.ts';

const help = `
The oldest snapshot is listed first. Times are in UTC.

Example:
  covey snapshot list shop`;

/**
 * `covey snapshot list`: lists the snapshots to restore from. Exits with 1 if a node is unreachable.
 */
export function snapshotsCommand(): Command {
  return new Command('list')
    .description("list an app's snapshots on all nodes")
    .argument('[app]', `${OPTIONAL_APP_HELP}; it may be a destroyed app`)
    .option('--node <node>', 'list only the snapshots on this node')
    .addHelpText('after', help)
    .action(async (typed: string | undefined, { node = '' }: { node?: string }, command: Command) => {
      await callAndPrint(
        command,
        clusterMethods.Snapshots,
        { app: await appOrDefault(typed, command), node },
        (reply) => snapshotsText(reply.snapshots, reply.problems),
        { lookup: { fallback: appsInHistory } },
      );
    });
}

/** Returns the table, then a warning for each unreachable node. Times are in UTC, to the second. */
export function snapshotsText(
  rows: readonly HeldSnapshot[],
  problems: readonly string[],
  empty = 'No snapshots.',
): string {
  const cells = rows.map((row) => [row.node, row.volume, row.name, formatUtcTime(row.at), kindCell(row)]);
  return [
    formatTable(['NODE', 'VOLUME', 'SNAPSHOT', 'DATE', 'KIND'], cells, empty),
    ...problems.map((line) => `warning: ${sanitizeLine(line)}`),
  ].join('\n');
}

function kindCell({ kind, mark, newest }: HeldSnapshot): string {
  if (kind === 'aside') return `safety snapshot: ${mark}`;
  if (kind === 'sent') return `sent to ${mark}`;
  if (kind === 'unfinished') return 'partially received';
  if (kind === 'undated') return 'no date';
  return newest ? 'plain, newest' : 'plain';
}
