import { Command } from 'commander';
import type { HeldSnapshot__Output as HeldSnapshot } from '../../generated/covey/v1/HeldSnapshot.ts';
import type { SnapshotsReply__Output as SnapshotsReply } from '../../generated/covey/v1/SnapshotsReply.ts';
import { formatSize } from '../../lib/bytes.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { freeSnapshotSpaceAdvice } from '../../lib/snapshot-space-text.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { appsInHistory } from '../names/resolve.ts';
import { formatTable, formatUtcTime, sanitizeLine } from '../output.ts';

/** Each node scans its snapshots for up to a minute. */
const SPACE_DEADLINE_MS = 120_000;

interface Options {
  node?: string;
  space?: boolean;
}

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
    .option('--space', 'estimate the space that only the snapshots use, which can take a minute')
    .addHelpText('after', help)
    .action(async (typed: string | undefined, { node = '', space = false }: Options, command: Command) => {
      const app = await appOrDefault(typed, command);
      await callAndPrint(
        command,
        clusterMethods.Snapshots,
        { app, node, withSpace: space },
        (reply) => (space ? spaceText(app, reply) : snapshotsText(reply.snapshots, reply.problems)),
        { lookup: { fallback: appsInHistory }, ...(space && { deadline: SPACE_DEADLINE_MS }) },
      );
    });
}

function spaceText(app: string, { space, problems }: SnapshotsReply): string {
  const rows = space.map(({ node, volume, bytes }) => [
    node,
    volume,
    bytes < 0 ? 'unknown' : formatSize(bytes),
  ]);
  const advice = [
    '',
    'On a node without the live volume, such as a replica, the size includes the current data.',
    freeSnapshotSpaceAdvice(app),
    `To delete safety snapshots, or those of a destroyed app, run \`covey snapshot remove ${shellQuote(app)} --all\`.`,
  ];
  return [
    formatTable(['NODE', 'VOLUME', 'ONLY IN SNAPSHOTS'], rows, 'No snapshots.'),
    ...problems.map(warningLine),
    ...(rows.length > 0 ? advice : []),
  ].join('\n');
}

const warningLine = (problem: string): string => `warning: ${sanitizeLine(problem)}`;

/** Returns the table, then a warning for each unreachable node. Times are in UTC, to the second. */
export function snapshotsText(
  rows: readonly HeldSnapshot[],
  problems: readonly string[],
  empty = 'No snapshots.',
): string {
  const cells = rows.map((row) => [row.node, row.volume, row.name, formatUtcTime(row.at), kindCell(row)]);
  return [
    formatTable(['NODE', 'VOLUME', 'SNAPSHOT', 'DATE', 'KIND'], cells, empty),
    ...problems.map(warningLine),
  ].join('\n');
}

function kindCell({ kind, mark, newest, manual, title, until }: HeldSnapshot): string {
  if (title || until)
    return `manual${title && `: ${title}`}${until ? `, until ${formatUtcTime(until)}` : ''}`;
  if (kind === 'aside') return `safety snapshot: ${mark}`;
  if (kind === 'sent') return `sent to ${mark}`;
  if (kind === 'unfinished') return 'partially received';
  if (kind === 'undated') return 'no date';
  return `${manual ? 'manual' : 'plain'}${newest ? ', newest' : ''}`;
}
