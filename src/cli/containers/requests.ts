import { Command } from 'commander';
import type { RequestsReply__Output as RequestsReply } from '../../generated/covey/v1/RequestsReply.ts';
import type { RequestTotal__Output as RequestTotal } from '../../generated/covey/v1/RequestTotal.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { APP_HELP } from '../options.ts';
import { formatTable, print, printAdvice, printJson, sanitizeLine } from '../output.ts';
import { withPeer } from '../session.ts';
import { parseLineCount, SEARCH_TIMEOUT_MS } from './log-search.ts';

const SHOWN_TOTALS = 10;

const help = `
covey retains requests for 14 days, without queries, headers or bodies. A
pattern is matched against "CLIENT METHOD STATUS MS HOST PATH". With \`--top\`,
ERRORS counts the statuses from 400 on.

Examples:
  covey app requests shop --top
  covey app requests shop --since 2027-03-01T03:00 --until 2027-03-01T03:00
  covey app requests shop --since 1d --grep ' POST .*/wp-login'`;

interface RequestFlags {
  since: string;
  until?: string;
  grep?: string;
  tail?: number;
  top?: boolean;
}

export function requestsCommand(): Command {
  return new Command('requests')
    .description("list the requests to an app's sites, or their top clients and paths")
    .argument('<app>', APP_HELP)
    .option('--since <time>', 'start at this time or age, such as 2027-03-01T10:00Z or 2h', '1h')
    .option('--until <time>', 'end at this time or age')
    .option('--grep <pattern>', 'select requests with an extended regular expression, ignoring case')
    .option(
      '-n, --tail <count>',
      'list this many of the last requests, at most 2000 (default: 100)',
      parseLineCount,
    )
    .option('--top', 'show the clients and paths with the most requests instead')
    .addHelpText('after', help)
    .action((typed: string, { since, until = '', grep = '', tail, top }: RequestFlags, command: Command) =>
      withPeer(command, async (session) => {
        const { connection, signal, json } = session;
        const app = await resolveAppName(typed, session, { prefix: 'any' });
        const request = { app, since, until, pattern: grep, ...(tail !== undefined && { tail }) };
        const reply = await connection.call(clusterMethods.Requests, request, {
          signal,
          deadline: SEARCH_TIMEOUT_MS,
        });
        if (json) return printJson(reply);
        print(top ? topText(app, reply) : requestsText(reply));
        for (const warning of reply.warnings) printAdvice(`covey: ${sanitizeLine(warning)}`);
      }),
    );
}

function requestsText({ requests, total }: RequestsReply): string {
  const rows = requests.map(({ time, client, method, status, durationMs, host, path }) => [
    `${time.slice(0, 19)}Z`,
    client,
    `${status}`,
    `${durationMs} ms`,
    `${method} ${host}${path}`,
  ]);
  const table = formatTable(['TIME', 'CLIENT', 'STATUS', 'DURATION', 'REQUEST'], rows, 'No requests.');
  return total > rows.length ? `${table}\n\nThese are the last ${rows.length} of ${total} requests.` : table;
}

function topText(app: string, { clients, paths, total }: RequestsReply): string {
  if (total === 0) return 'No requests.';
  const tableOf = (title: string, totals: readonly RequestTotal[]) => {
    const rows = totals
      .slice(0, SHOWN_TOTALS)
      .map(({ name, requests, errors, durationMs }) => [
        name,
        `${requests}`,
        `${errors}`,
        `${Math.round(durationMs / requests)} ms`,
      ]);
    return formatTable([title, 'REQUESTS', 'ERRORS', 'AVERAGE'], rows, '');
  };
  const advice = `To block a client, run \`covey app block ${shellQuote(app)} ADDRESS --for 1d\`.`;
  return [tableOf('CLIENT', clients), tableOf('PATH', paths), `${total} requests. ${advice}`].join('\n\n');
}
