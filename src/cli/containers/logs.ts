import type { WriteStream } from 'node:tty';
import { styleText } from 'node:util';
import { Command, InvalidArgumentError, Option } from 'commander';
import type { LogsEvent__Output as LogsEvent } from '../../generated/covey/v1/LogsEvent.ts';
import type { LogsRequest } from '../../generated/covey/v1/LogsRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { exitCodes } from '../exit.ts';
import { resolveAppName } from '../names/resolve.ts';
import { APP_HELP } from '../options.ts';
import { printJson, sanitizeText } from '../output.ts';
import { withPeer } from '../session.ts';

const help = `
Each line starts with the name of its service. To preserve their order, lines
from the containers' standard output and standard error are both printed to
standard output. With \`--json\`, each line names its stream.

On a terminal, covey removes control sequences. In a pipe, lines are unchanged.

Examples:
  covey logs shop --service web --since 10m
  covey logs shop --follow --tail 0`;

/** `covey logs`. With `--follow`, Ctrl-C is the normal way to stop it. */
export function logsCommand(): Command {
  return new Command('logs')
    .description("show the logs of an app's containers")
    .argument('<app>', APP_HELP)
    .option('--service <name>', 'show only this service')
    .option('--container <name>', 'show only this container')
    .option(
      '--node <node>',
      "use this node, for a service that runs on several nodes (default: the app's master)",
    )
    .addOption(
      new Option(
        '-n, --tail <lines>',
        "show this many of each container's last lines, at most 10000 (default: 100, or 10000 with `--since`)",
      ).argParser(parseLineCount),
    )
    .option(
      '--since <time>',
      'show only lines since this time or age, such as 2026-03-01T10:00:00Z, 10m, 2h or 1d',
    )
    .option('-f, --follow', 'stream new lines until you press Ctrl-C')
    .option('-t, --timestamps', 'print the time before each line')
    .addHelpText('after', help)
    .action(async (typed: string, options: LogsRequest & { timestamps?: boolean }, command: Command) => {
      const { follow, timestamps = false } = options;
      await withPeer(command, async (session) => {
        const { connection, signal, json } = session;
        const app = await resolveAppName(typed, session, { prefix: 'any' });
        const show = json ? showJson : logWriter(process.stdout, timestamps);
        const limits = { signal, ...(follow && { idle: 'never' as const }) };
        try {
          for await (const event of connection.stream(clusterMethods.Logs, { ...options, app }, limits))
            show(event);
        } catch (thrown) {
          if (!follow || !signal.aborted) throw thrown;
          // Ctrl-C is the normal way to stop following, so no error is printed.
          process.exitCode = exitCodes.cancelled;
        }
      });
    });
}

function parseLineCount(text: string): number {
  if (/^\d{1,6}$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Expected a number of lines.');
}

/** Invalid UTF-8 is printed as replacement characters. */
function showJson({ line, ...event }: LogsEvent): void {
  printJson({ ...event, line: line.toString('utf8') });
}

/** Assigned to the services in the order in which they first appear. */
const COLOURS = ['cyan', 'yellow', 'green', 'magenta', 'blue', 'red'] as const;

/** Prefixes each line with its service, padded to the longest service name so far. */
function logWriter(out: WriteStream, timestamps: boolean): (event: LogsEvent) => void {
  const services: string[] = [];
  let width = 0;
  /** The container and stream whose last chunk was an unfinished line, or an empty string. */
  let unfinishedSource = '';
  return ({ service, container, stream, time, line, partial }) => {
    if (!services.includes(service)) services.push(service);
    width = Math.max(width, service.length);
    const source = `${container} ${stream}`;
    const colour = COLOURS[services.indexOf(service) % COLOURS.length] ?? 'cyan';
    const prefix = `${styleText(colour, `${service.padEnd(width)} |`, { stream: out })} ${timestamps ? `${time} ` : ''}`;
    // A chunk from another source ends the unfinished line. Its remainder starts a new line.
    if (unfinishedSource !== '' && unfinishedSource !== source) out.write('\n');
    if (unfinishedSource !== source) out.write(prefix);
    out.write(out.isTTY ? sanitizeText(line.toString('utf8')) : line);
    if (!partial) out.write('\n');
    unfinishedSource = partial ? source : '';
  };
}
