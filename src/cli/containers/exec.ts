import { Command, Option } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { APP_HELP } from '../options.ts';
import { withPositionalService } from './exec-service.ts';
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
    .addOption(new Option('--service <name>', 'the same as the argument `service`').hideHelp())
    .option('--container <name>', 'use this container')
    .option(
      '--node <node>',
      "use this node, for a service that runs on several nodes (default: the app's master)",
    );
  return addRemoteCommandOptions(exec)
    .addHelpText('after', help)
    .action(async (app: string) => {
      const { service = '', container = '', node = '' } = exec.opts<ExecCommandOptions>();
      const argv = exec.args.slice(1);
      if (argv.length === 0) exec.error("error: missing required argument 'command'");
      // The parser drops `--`, so its position comes from the original arguments.
      const dashes = process.argv.indexOf('--');
      const wordsBeforeDashes =
        dashes < 0 ? undefined : Math.max(0, argv.length - process.argv.slice(dashes + 1).length);
      await runRemoteCommand(
        exec,
        clusterMethods.Exec,
        { app, argv, service, container, node },
        (start, session) => withPositionalService(start, wordsBeforeDashes, session),
      );
    });
}
