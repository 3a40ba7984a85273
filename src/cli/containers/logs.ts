import { Command, Option } from 'commander';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { LogsEvent__Output as LogsEvent } from '../../generated/covey/v1/LogsEvent.ts';
import type { LogsRequest } from '../../generated/covey/v1/LogsRequest.ts';
import type { PreviousLogPart__Output as PreviousLogPart } from '../../generated/covey/v1/PreviousLogPart.ts';
import type { PreviousLogsRequest } from '../../generated/covey/v1/PreviousLogsRequest.ts';
import { asCoveyError, serviceNotFoundError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { exitCodes } from '../exit.ts';
import { appOrDefault, findAppOfService, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { appsInHistory, findDeployedApp, resolveAppName } from '../names/resolve.ts';
import { formatUtcTime, print, printAdvice, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import { logEventJson, logWriter } from './log-output.ts';
import { parseLineCount, searchLogs } from './log-search.ts';

const help = `
Each line starts with the name of its service. To preserve their order, lines
from the containers' standard output and standard error are both printed to
standard output. With \`--json\`, each line names its stream.

In a directory that \`covey up\` deployed, a service may come first, unless its
name refers to an app.

With \`--since\`, \`--until\` or \`--grep\`, covey searches the last 14 days on all
nodes, including the containers that deploys and moves have removed.

On a terminal, covey removes control sequences. In a pipe, lines are unchanged.

\`--previous\` shows the saved logs of the last good release whose containers
were removed, and of the last failed one. \`--failed\`, \`--last-good\` and
\`--release\` imply it. covey saves the last 1000 lines of each container, at most
256 KiB. A node retains 5 such sets per app, at most 10 MiB, for 30 days.

Examples:
  covey logs shop web --since 10m
  covey logs shop --since 2d --until 1d --grep 'error|fatal'
  covey logs shop --follow --tail 0
  covey logs shop --previous
  covey logs shop --failed --tail 1000`;

/** `covey logs`. With `--follow`, Ctrl-C is the normal way to stop it. */
export function logsCommand(): Command {
  return new Command('logs')
    .description("show the logs of an app's containers")
    .argument('[app]', OPTIONAL_APP_HELP)
    .argument('[service...]', 'show only these services')
    .option('--container <name>', 'show only this container')
    .option(
      '--node <node>',
      "use this node, for a service that runs on several nodes (default: the app's master)",
    )
    .addOption(
      new Option(
        '-n, --tail <lines>',
        "show this many of each container's last lines, at most 10000 (default: 100, or 10000 in a search)",
      ).argParser(parseLineCount),
    )
    .option(
      '--since <time>',
      'show only lines since this time or age, such as 2026-03-01T10:00:00Z, 10m, 2h or 1d',
    )
    .addOption(searchOption('--until <time>', 'show only lines until this time or age'))
    .addOption(
      searchOption('--grep <pattern>', 'select lines with an extended regular expression, ignoring case'),
    )
    .option('-f, --follow', 'stream new lines until you press Ctrl-C')
    .option('-t, --timestamps', 'print the time before each line')
    .addOption(savedLogOption('--previous', 'show the saved logs of the last release and of a failed one'))
    .addOption(savedLogOption('--failed', 'show only the saved logs of the last failed release'))
    .addOption(
      savedLogOption('--last-good', 'show only the saved logs of the last good release').conflicts('failed'),
    )
    .addOption(
      savedLogOption('--release <id>', 'show the saved logs of the release whose ID starts with this'),
    )
    .addHelpText('after', help)
    .action(async (typed: string | undefined, services: string[], flags: LogFlags, command: Command) => {
      const name = await appOrDefault(typed, command);
      await withPeer(command, async (session) => {
        try {
          await showLogs(name, services, flags, session);
        } catch (thrown) {
          if (asCoveyError(thrown).code !== 'not-found') throw thrown;
          // If this lookup fails too, the first error is the one to report.
          const app = await findAppOfService(name, session).catch(() => undefined);
          if (app === undefined) throw thrown;
          await showLogs(app, [name, ...services], flags, session);
        }
      });
    });
}

type LogFlags = LogsRequest & PreviousLogOptions & { until?: string; grep?: string };

async function showLogs(
  typed: string,
  named: readonly string[],
  flags: LogFlags,
  session: CliSession,
): Promise<void> {
  const services = [...new Set(named)];
  // A request selects one service or all of them, so several services are filtered here.
  const options = { ...flags, service: services.length === 1 ? services.join() : '' };
  const isShown = ({ service }: LogsEvent) => services.length < 2 || services.includes(service);
  const { follow, timestamps = false, previous, failed, lastGood, release } = options;
  if (previous || failed || lastGood || release !== undefined)
    return showPreviousLogs(typed, { ...options, isShown }, session);
  const { connection, signal, json } = session;
  const app = await resolveAppName(typed, session, { prefix: 'any' });
  const { since, until = '', grep: pattern = '' } = flags;
  const isSearch = !follow && Boolean(since || until || pattern);
  if (services.length > (isSearch ? 0 : 1))
    assertServicesExist(await findDeployedApp(app, session), services);
  const show = json ? showJson : logWriter(process.stdout, timestamps);
  if (isSearch) return searchLogs(session, { ...flags, app, services, until, pattern }, show);
  const limits = { signal, ...(follow && { idle: 'never' as const }) };
  try {
    for await (const event of connection.stream(clusterMethods.Logs, { ...options, app }, limits))
      if (isShown(event)) show(event);
  } catch (thrown) {
    if (!follow || !signal.aborted) throw thrown;
    // Ctrl-C is the normal way to stop following, so no error is printed.
    process.exitCode = exitCodes.cancelled;
  }
}

function assertServicesExist({ name, services }: App, requested: readonly string[]): void {
  const unknown = requested.find((each) => !services.includes(each));
  if (unknown === undefined) return;
  throw serviceNotFoundError(name, unknown, services);
}

const searchOption = (flags: string, description: string): Option =>
  new Option(flags, description).conflicts(['follow', 'previous', 'failed', 'lastGood', 'release']);

const savedLogOption = (flags: string, description: string): Option =>
  new Option(flags, description).conflicts('follow');

const showJson = (event: LogsEvent): void => printJson(logEventJson(event));

interface PreviousLogOptions extends Omit<PreviousLogsRequest, 'app' | 'outcome'> {
  previous?: boolean;
  failed?: boolean;
  lastGood?: boolean;
  timestamps?: boolean;
  /** Filters the received lines. */
  isShown?: (line: LogsEvent) => boolean;
}

/**
 * `covey logs --previous`. The name is first used as typed: after a failed first deploy, the app is
 * in no list, and its name may be the prefix of another.
 */
async function showPreviousLogs(
  typed: string,
  options: PreviousLogOptions,
  session: CliSession,
): Promise<void> {
  try {
    await showLogsOf(typed, options, session);
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'not-found') throw thrown;
    const app = await resolveAppName(typed, session, { prefix: 'any', fallback: appsInHistory });
    if (app === typed) throw thrown;
    await showLogsOf(app, options, session);
  }
}

async function showLogsOf(
  app: string,
  options: PreviousLogOptions,
  { connection, signal, json }: CliSession,
): Promise<void> {
  const { failed, lastGood, timestamps = false, isShown } = options;
  const request: PreviousLogsRequest = { ...options, app };
  if (failed || lastGood) request.outcome = failed ? 'FAILED' : 'GOOD';
  const writeLine = logWriter(process.stdout, timestamps);
  let current: PreviousLogPart | undefined;
  const events = connection.stream(clusterMethods.PreviousLogs, request, { signal });
  for await (const { part, line, warning } of events) {
    if (line && isShown?.(line) === false) continue;
    if (part) {
      current = part;
      if (!json) print(sanitizeLine(headingOf(part)));
    } else if (line && json) printJson({ ...current, ...logEventJson(line) });
    else if (line) writeLine(line);
    else if (warning) printAdvice(`covey: ${sanitizeLine(warning)}`);
  }
}

function headingOf({ release, commit, failed, node, savedAt }: PreviousLogPart): string {
  const source = commit === '' ? '' : `, commit ${commit.slice(0, 7)}`;
  const state = failed ? 'failed' : 'good';
  return `==> release ${release} (${state})${source}, on ${node} until ${formatUtcTime(savedAt)} <==`;
}
