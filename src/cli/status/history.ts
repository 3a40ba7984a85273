import { Command } from 'commander';
import { formatDuration } from '../../durations.ts';
import type { HistoryReply__Output as HistoryReply } from '../../generated/covey/v1/HistoryReply.ts';
import type { PastOperation__Output as PastOperation } from '../../generated/covey/v1/PastOperation.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { ask } from '../ask.ts';
import { APP, count } from '../options.ts';
import { indented, plain, table, time } from '../output.ts';

export function history(): Command {
  return new Command('history')
    .description('list what was done to an app or to all, by whom, and how it ended, the newest last')
    .argument('[app]', `${APP}; also of one that was destroyed`)
    .option('--limit <n>', 'only the newest so many, 1000 at most (default: 20)', count)
    .addHelpText('after', '\nExamples:\n  covey history\n  covey history shop_master.ddb14 --limit 5')
    .action(async (app = '', { limit = 0 }: { limit?: number }, command: Command) => {
      await ask(command, clusterMethods.History, { app, limit }, historyText);
    });
}

const TITLES = ['ENDED', 'APP', 'WHAT', 'NODES', 'COMMIT', 'BY', 'TOOK', 'OUTCOME'];

/** The table, below each its error, and where the slave went without another one. */
export function historyText({ operations, problems: unread }: HistoryReply): string {
  const cells = operations.map((each) => [
    time(each.ended),
    each.app,
    whatOf(each),
    nodesOf(each),
    each.commit.slice(0, 10) || '-',
    each.by || '?',
    formatDuration(each.ended - each.begun),
    outcomeOf(each),
  ]);
  const [titles = '', ...rows] = table(TITLES, cells, 'Nothing is known to have been done.').split('\n');
  const lines = rows.flatMap((row, index) => {
    const each = operations[index];
    const notes = each
      ? [each.errorMessage, each.output.trim(), withoutSlave(each)].filter((note) => note !== '')
      : [];
    return [row, ...notes.map(indented)];
  });
  return [titles, ...lines, ...unread.map((line) => `not known: ${plain(line)}`)].join('\n');
}

export function whatOf({ operation, takeover, source, fromMaster, toMaster }: PastOperation): string {
  if (takeover) return 'takeover';
  if (source !== '') return `${operation} from ${source}`;
  const isMove = fromMaster !== '' && toMaster !== '' && fromMaster !== toMaster;
  return operation === 'deploy' && isMove ? 'move' : operation;
}

/** "master/slave", before and after where these differ. */
function nodesOf({ fromMaster, fromSlave, toMaster, toSlave }: PastOperation): string {
  const from = placeOf(fromMaster, fromSlave);
  const to = placeOf(toMaster, toSlave);
  if (from === '' || to === '' || from === to) return from || to || '-';
  return `${from} -> ${to}`;
}

function withoutSlave({ outcome, fromSlave, toMaster, toSlave }: PastOperation): string {
  const isGone = outcome === 'done' && fromSlave !== '' && toMaster !== '' && toSlave === '';
  return isGone ? `It has had no slave since: ${fromSlave} was, and none was named.` : '';
}

const placeOf = (master: string, slave: string): string => (slave === '' ? master : `${master}/${slave}`);

export function outcomeOf({ outcome, pending, endedBy, coordinator }: PastOperation): string {
  const isDone = outcome === 'done';
  const left = isDone ? 'not all is cleared up yet' : 'not undone yet';
  const other =
    endedBy === '' || endedBy === coordinator ? '' : `, ${isDone ? 'finished' : 'undone'} by ${endedBy}`;
  return pending ? `${outcome}, ${left}` : `${outcome}${other}`;
}
