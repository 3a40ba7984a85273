import { Argument, Command } from 'commander';
import type { EventsReply__Output as EventsReply } from '../../generated/covey/v1/EventsReply.ts';
import type { FiredEvent__Output as FiredEvent } from '../../generated/covey/v1/FiredEvent.ts';
import { CoveyError, type ErrorCode } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { exitCodes } from '../exit.ts';
import { parsePositiveIntegerOption } from '../options.ts';
import { formatTable, formatUtcTime, print, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';

interface Options {
  wait?: boolean;
  list?: boolean;
  limit?: number;
}

const help = `
Validates the event and then fires it, as \`consul event\` does. One peer runs the
operation, after any earlier events for the same app. The printed ID is also the
operation's ID in \`covey app history --json\`.

The payload is limited to about 400 bytes. "Consul keys" in
docs/reference/files.md describes its fields.

Examples:
  covey debug event deploy '{"repo": "ssh://git@git.example.com/shop.git", "branch": "master", "master": "node1"}' --wait
  covey debug event migrate '{"repo": "https://git.example.com/shop", "branch": "master", "target": {"branch": "staging"}}'
  covey debug event --list`;

export function eventCommand(): Command {
  return new Command('event')
    .description('fire a Consul event, or list recent events')
    .addArgument(new Argument('[name]', 'operation to request').choices(['deploy', 'destroy', 'migrate']))
    .argument('[payload]', 'parameters of the operation, as JSON')
    .option('--wait', 'wait until the operation has finished or failed')
    .option('--list', 'list recent events and their results; this is the default without a name')
    .option(
      '--limit <n>',
      'list this many of the newest events, at most 1000 (default: 20)',
      parsePositiveIntegerOption,
    )
    .addHelpText('after', help)
    .action(
      async (name: string | undefined, payload: string | undefined, options: Options, command: Command) => {
        const isList = name === undefined || options.list === true;
        if (isList && name !== undefined) command.error('error: `--list` cannot be used with an event name');
        if (!isList && payload === undefined) command.error("error: missing required argument 'payload'");
        if (isList && options.wait) command.error('error: `--wait` requires an event name');
        await withPeer(command, async (session) => {
          if (name === undefined || payload === undefined) await list(session, options);
          else await fire(session, { name, payload, wait: options.wait ?? false });
        });
      },
    );
}

async function fire(
  { connection, signal, json }: CliSession,
  request: { name: string; payload: string; wait: boolean },
): Promise<void> {
  const changes = connection.stream(clusterMethods.Event, request, { signal, idle: 'never' });
  let last: FiredEvent | undefined;
  for await (const change of changes) {
    if (json) printJson(change);
    else print(change.state === 'fired' ? `Event ID: ${change.id}` : stateText(change));
    last = change;
  }
  if (last?.state === 'failed') throw failureOf(last);
}

async function list({ connection, signal, json }: CliSession, { limit = 0 }: Options): Promise<void> {
  const reply = await connection.call(clusterMethods.Events, { limit }, { signal });
  if (json) printJson(reply);
  else print(eventsText(reply));
}

/** Returns a text such as `running on node2`. */
const stateText = ({ state, node }: FiredEvent): string =>
  state === 'queued' ? state : `${state} on ${node}`;

/** Returns the table, with the error below each failed event. Times are in UTC, to the second. */
function eventsText({ events, enabled }: EventsReply): string {
  const cells = events.map((each) => [
    formatUtcTime(each.since),
    each.name || '?',
    each.apps.join(' -> ') || '?',
    stateText(each),
    each.id,
  ]);
  const empty = 'No recent events.';
  const [titles = '', ...rows] = formatTable(['SINCE', 'EVENT', 'APP', 'STATE', 'ID'], cells, empty).split(
    '\n',
  );
  const lines = rows.flatMap((row, index) => {
    const message = events[index]?.errorMessage ?? '';
    return message === '' ? [row] : [row, `  ${sanitizeLine(message)}`];
  });
  const disabledNote =
    'The peer that responded does not act on events, because its `events` setting is false.';
  return [titles, ...lines, ...(enabled ? [] : [disabledNote])].join('\n');
}

/**
 * Returns the error of the event's operation, or a generic one if the peer reported no known code.
 */
function failureOf({ id, node, errorCode, errorMessage }: FiredEvent): CoveyError {
  const hint = `Search the peer's log on ${node} for the event ID ${id}. The event is not retried, so fire it again after you fix the cause.`;
  if (!isErrorCode(errorCode)) return new CoveyError('failed', `The event failed on ${node}.`, { hint });
  // The error of the event's operation.
  return new CoveyError(errorCode, errorMessage, { hint });
}

function isErrorCode(code: string): code is ErrorCode {
  return Object.hasOwn(exitCodes, code);
}
