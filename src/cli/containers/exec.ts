import { Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { APP_HELP } from '../options.ts';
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

Examples:
  covey exec shop --service db -- pg_dump -U shop shop > shop.sql
  covey exec shop --service web --tty -- sh`;

/** `covey exec`: passes through the input, output and exit status of the remote command. */
export function execCommand(): Command {
  const exec = new Command('exec')
    .description("run a command in one of an app's containers")
    .argument('<app>', APP_HELP)
    .argument('<command...>', 'program and arguments, after `--`; no shell interprets them')
    .option('--service <name>', 'use a container of this service; optional if the app has only one service')
    .option('--container <name>', 'use this container')
    .option(
      '--node <node>',
      "use this node, for a service that runs on several nodes (default: the app's master)",
    );
  return addRemoteCommandOptions(exec)
    .addHelpText('after', help)
    .action(async (app: string, argv: string[], options: ExecCommandOptions, command: Command) => {
      const { service = '', container = '', node = '' } = options;
      await runRemoteCommand(command, clusterMethods.Exec, { app, argv, service, container, node });
    });
}
