import { Command } from 'commander';
import type { HistoryReply__Output as HistoryReply } from '../../generated/covey/v1/HistoryReply.ts';
import type { HistoryRequest } from '../../generated/covey/v1/HistoryRequest.ts';
import type { PastOperation__Output as PastOperation } from '../../generated/covey/v1/PastOperation.ts';
import { formatDuration } from '../../lib/durations.ts';
import { settingChangeText } from '../../lib/setting-changes.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { appsInHistory } from '../names/resolve.ts';
import { APP_HELP, parsePositiveIntegerOption } from '../options.ts';
import { formatTable, formatUtcTime, indentMessage, sanitizeLine } from '../output.ts';

const help = `
The newest entry is listed last. Times are in UTC. Without an app, admins also
see the changes to users, nodes and the cluster's settings.

Examples:
  covey app history
  covey app history shop --limit 5
  covey app history --by anna --since 2026-03-01 --until 2026-03-31`;

export function historyCommand(): Command {
  return new Command('history')
    .description('list who changed or entered the apps, and what changed')
    .argument('[app]', `${APP_HELP}; it may be a destroyed app (default: all apps)`)
    .option(
      '--limit <n>',
      'show this many of the newest entries, at most 1000 (default: 20)',
      parsePositiveIntegerOption,
    )
    .option('--by <user>', "show only this user's entries")
    .option('--since <time>', 'show only entries since this time or age, such as 2026-03-01 or 30d')
    .option('--until <time>', 'show only entries up to this time or age')
    .addHelpText('after', help)
    .action(async (app = '', filter: Omit<HistoryRequest, 'app'>, command: Command) => {
      await callAndPrint(command, clusterMethods.History, { ...filter, app, withAudit: true }, historyText, {
        lookup: { fallback: appsInHistory },
      });
    });
}

const TITLES = ['ENDED', 'APP', 'WHAT', 'NODES', 'COMMIT', 'BY', 'TOOK', 'OUTCOME'];

/**
 * Returns the table. Below each row are its differences, its error, its output, and a note if it removed the slave.
 */
export function historyText({ operations, problems: unreadable }: HistoryReply): string {
  const cells = operations.map((each) => [
    formatUtcTime(each.ended),
    each.app || '-',
    describePastOperation(each),
    nodesCell(each),
    each.gitCommit.slice(0, 10) || '-',
    each.by || '?',
    formatDuration(each.ended - each.begun),
    describePastOutcome(each),
  ]);
  const [titles = '', ...rows] = formatTable(TITLES, cells, 'No operations are recorded.').split('\n');
  const lines = rows.flatMap((row, index) => {
    const each = operations[index];
    const notes = each
      ? [
          ...each.changes.map(settingChangeText),
          each.errorMessage,
          each.output.trim(),
          slaveRemovalNote(each),
        ].filter((note) => note !== '')
      : [];
    return [row, ...notes.map(indentMessage)];
  });
  return [titles, ...lines, ...unreadable.map((line) => `warning: ${sanitizeLine(line)}`)].join('\n');
}

export function describePastOperation({
  operation,
  action,
  takeover,
  source,
  fromMaster,
  toMaster,
}: PastOperation): string {
  if (takeover) return 'takeover';
  if (action) return action;
  if (source !== '') return `${operation} from ${source}`;
  const isMove = fromMaster !== '' && toMaster !== '' && fromMaster !== toMaster;
  return operation === 'deploy' && isMove ? 'move' : operation;
}

/** Returns "master/slave", before and after the operation if they differ. */
function nodesCell({ fromMaster, fromSlave, toMaster, toSlave }: PastOperation): string {
  const from = placementText(fromMaster, fromSlave);
  const to = placementText(toMaster, toSlave);
  if (from === '' || to === '' || from === to) return from || to || '-';
  return `${from} -> ${to}`;
}

function slaveRemovalNote({ outcome, takeover, fromSlave, toMaster, toSlave }: PastOperation): string {
  // The slave became the master, so it was not removed.
  if (takeover && fromSlave === toMaster) return '';
  const isRemoved = outcome === 'done' && fromSlave !== '' && toMaster !== '' && toSlave === '';
  return isRemoved ? `This operation removed ${fromSlave} as the replica, because none was specified.` : '';
}

const placementText = (master: string, slave: string): string =>
  slave === '' ? master : `${master}/${slave}`;

export function describePastOutcome({ outcome, pending, endedBy, coordinator }: PastOperation): string {
  const isDone = outcome === 'done';
  const pendingNote = isDone ? 'cleanup pending' : 'not undone yet';
  const endedByNote =
    endedBy === '' || endedBy === coordinator ? '' : `, ${isDone ? 'finished' : 'undone'} by ${endedBy}`;
  return pending ? `${outcome}, ${pendingNote}` : `${outcome}${endedByNote}`;
}
