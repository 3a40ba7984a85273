import { Command } from 'commander';
import type { ExecStart } from '../../generated/covey/v1/ExecStart.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { listApps } from '../names/resolve.ts';
import { APP_HELP } from '../options.ts';
import type { CliSession } from '../session.ts';
import { addRemoteCommandOptions, type RemoteCommandOptions, runRemoteCommand } from './remote-command.ts';

interface ExecCommandOptions extends RemoteCommandOptions {
  service?: string;
  container?: string;
  node?: string;
}

const help = `
Standard input, output and error are passed through unchanged. If covey exits
before the command does, it closes the command's input. With \`--tty\`, it also
sends Ctrl-C and Ctrl-D. A command that ignores these keeps running.

If the app's only service has the name of a program in its container, such as
\`php\`, the word runs that program unless another program follows \`--\`. A word
after \`--\` is never the service.

Examples:
  covey exec shop db -- pg_dump -U shop shop > shop.sql
  covey exec shop web --tty -- sh`;

/** `covey exec`: passes through the input, output and exit status of the remote command. */
export function execCommand(): Command {
  const exec = new Command('exec')
    .description("run a command in one of an app's containers")
    .argument('<app>', APP_HELP)
    .argument('[service]', 'use a container of this service; optional if the app has only one service')
    .argument('[command...]', 'program and arguments, after `--`; no shell interprets them')
    .option('--container <name>', 'use this container')
    .option(
      '--node <node>',
      "use this node, for a service that runs on several nodes (default: the app's master)",
    );
  return addRemoteCommandOptions(exec)
    .addHelpText('after', help)
    .action(async (app: string) => {
      const { container = '', node = '' } = exec.opts<ExecCommandOptions>();
      const argv = exec.args.slice(1);
      if (argv.length === 0) exec.error("error: missing required argument 'command'");
      // The parser drops `--`, so its position comes from the original arguments.
      const dashes = process.argv.indexOf('--');
      const wordsBeforeDashes =
        dashes < 0 ? undefined : Math.max(0, argv.length - process.argv.slice(dashes + 1).length);
      await runRemoteCommand(exec, clusterMethods.Exec, { app, argv, container, node }, (start, session) =>
        withPositionalService(start, wordsBeforeDashes, session),
      );
    });
}

/** The exit statuses of `PROGRAM_PROBE`. Any other status means that the container has no shell. */
const FOUND = { neither: 40, onlyFirst: 41, both: 42 };

/** Checks whether two words are programs. A path as the second word may be a script of the first. */
const PROGRAM_PROBE = `command -v "$1" || exit ${FOUND.neither}
case $2 in */*) ;; *) command -v "$2" && exit ${FOUND.both} ;; esac
exit ${FOUND.onlyFirst}`;

/**
 * Moves the first word of the command to `service` if it names one. An app with a single service
 * needs no selection, so there `covey exec shop php -- artisan` must still run the program `php`,
 * even if the service has that name too.
 * @param wordsBeforeDashes how many words of the command precede `--`; undefined without `--`
 */
async function withPositionalService(
  start: ExecStart,
  wordsBeforeDashes: number | undefined,
  session: CliSession,
): Promise<ExecStart> {
  const { app, container, node, argv: [first = '', ...rest] = [] } = start;
  const [second] = rest;
  if (container || wordsBeforeDashes === 0 || !second || second.startsWith('-')) return start;
  const { services = [] } = (await listApps(session)).find(({ name }) => name === app) ?? {};
  const selected = { ...start, service: first, argv: rest };
  const isSeparated = wordsBeforeDashes === 1;
  // For a misspelled service, the peer lists the existing ones. Another node may run only one.
  if (services.length > 1 && !node) return isSeparated || services.includes(first) ? selected : start;
  if (!services.includes(first)) return start;
  const probe = { ...selected, tty: false, argv: ['sh', '-c', PROGRAM_PROBE, 'sh', first, second] };
  const status = await exitStatusOf(probe, session);
  return status === FOUND.neither || (isSeparated && status !== FOUND.onlyFirst) ? selected : start;
}

async function exitStatusOf(
  start: ExecStart,
  { connection, signal }: CliSession,
): Promise<number | undefined> {
  const inputs = async function* () {
    yield { start };
  };
  let status: number | undefined;
  for await (const { output, exitCode } of connection.exchange(clusterMethods.Exec, inputs, { signal }))
    if (output === 'exitCode') status = exitCode;
  return status;
}
