import { Command } from 'commander';
import type { Retention__Output as Retention } from '../../generated/covey/v1/Retention.ts';
import type { Volume__Output as Volume } from '../../generated/covey/v1/Volume.ts';
import { formatDuration } from '../../lib/durations.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { APP_HELP } from '../options.ts';
import { formatTable, formatUtcTime, sanitizeLine } from '../output.ts';

const help = `
Examples:
  covey volume list
  covey volume list shop --retention`;

export function volumesCommand(): Command {
  return new Command('list')
    .description('list replicated volumes and their replication status')
    .argument('[app]', `${APP_HELP} (default: all apps)`)
    .option('--retention', 'show which snapshots a purge would delete on each node, without deleting them')
    .addHelpText('after', help)
    .action(async (app = '', { retention = false }: { retention?: boolean }, command: Command) => {
      await callAndPrint(command, clusterMethods.Volumes, { app, retention }, (reply) =>
        retention ? retentionText(reply.retention) : volumesText(reply.volumes),
      );
    });
}

/**
 * Returns the table, then each volume's errors and diverged data. Times are in UTC, to the second.
 */
export function volumesText(rows: readonly Volume[]): string {
  const cells = rows.map((row) => [
    row.volume,
    row.app,
    row.master,
    row.slave || '-',
    formatUtcTime(row.lastSnapshotAt),
    formatUtcTime(row.lastReplicatedAt),
    row.lagMs < 0 ? '-' : formatDuration(row.lagMs),
    row.slave === '' ? '-' : row.intervalMs === 0 ? 'off' : formatDuration(row.intervalMs),
  ]);
  const titles = ['VOLUME', 'APP', 'MASTER', 'SLAVE', 'LAST SNAPSHOT', 'LAST REPLICATED', 'LAG', 'EVERY'];
  const remarks = rows.flatMap(({ volume, slave, error, diverged }) => [
    ...(error === '' ? [] : [slave === '' ? error : `Replication of volume ${volume} to ${slave}: ${error}`]),
    ...diverged.map(
      ({ node, snapshot }) => `${node} has data that the master does not have, in snapshot ${snapshot}`,
    ),
  ]);
  return [formatTable(titles, cells, 'No replicated volumes.'), ...remarks.map(sanitizeLine)].join('\n');
}

/**
 * Returns the table, then why a node would remove nothing, and the snapshots that would be removed.
 */
export function retentionText(rows: readonly Retention[]): string {
  const cells = rows.map(({ volume, node, pattern, snapshots, remove }) => [
    volume,
    node,
    pattern,
    `${snapshots}`,
    `${remove.length}`,
  ]);
  const titles = ['VOLUME', 'NODE', 'RETENTION', 'SNAPSHOTS', 'TO REMOVE'];
  const remarks = rows.flatMap(({ volume, node, remove, held }) => [
    ...(held === '' ? [] : [`${node} would remove no snapshots of volume ${volume}: ${held}`]),
    ...remove.map((snapshot) => `${node} would remove ${snapshot}`),
  ]);
  return [formatTable(titles, cells, 'No replicated volumes.'), ...remarks.map(sanitizeLine)].join('\n');
}
