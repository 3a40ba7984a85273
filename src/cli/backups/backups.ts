import { Command } from 'commander';
import type { BackupsReply__Output as BackupsReply } from '../../generated/covey/v1/BackupsReply.ts';
import { formatSize } from '../../lib/bytes.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { appsInBackups } from '../names/resolve.ts';
import { APP_HELP } from '../options.ts';
import { formatTable, formatUtcTime } from '../output.ts';
import { BACKUP_STORE_TIMEOUT_MS } from './timeout.ts';
import { verificationsText } from './verification-text.ts';

const help = `
Lists the newest backup of each app. If you name an app, lists all of its
backups, oldest first. "earlier app" marks the backups of a destroyed app whose
name has been reused. They never expire.

Examples:
  covey backup list
  covey backup list shop`;

export function backupsCommand(): Command {
  return new Command('list')
    .description('list backups')
    .argument('[app]', `${APP_HELP}; it may be a removed app`)
    .addHelpText('after', help)
    .action(async (app: string | undefined, _: object, command: Command) => {
      await callAndPrint(command, clusterMethods.Backups, { app: app ?? '', at: '' }, backupsText, {
        deadline: BACKUP_STORE_TIMEOUT_MS,
        lookup: { fallback: appsInBackups },
      });
    });
}

function backupsText({ backups: all, proofs }: BackupsReply): string {
  const hasRenamed = all.some(({ formerName }) => formerName);
  const rows = all.map(({ app, at, bytes, node, id, formerName, earlierApp }) => [
    ...[
      earlierApp ? `${app} (earlier app)` : app,
      formatUtcTime(at),
      bytes === 0 ? '-' : formatSize(bytes),
      node,
      id.slice(0, 8),
    ],
    ...(hasRenamed ? [formerName || '-'] : []),
  ]);
  const titles = ['APP', 'TIME', 'SIZE', 'NODE', 'ID', ...(hasRenamed ? ['FORMER NAME'] : [])];
  const backupTable = formatTable(titles, rows, 'No backups.');
  if (proofs.length === 0) return backupTable;
  return `${backupTable}\n\n${verificationsText(proofs)}`;
}
