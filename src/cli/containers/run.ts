import { Command } from 'commander';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { APP_HELP } from '../options.ts';
import { addRemoteCommandOptions, runRemoteCommand } from './remote-command.ts';

const help = `
The container has the image, volumes, networks, variables and secrets of the
service, and receives no traffic. The app may be stopped or crashing. Standard
input, output and error are passed through unchanged.

The container is removed when the command exits or covey disconnects. A deploy,
move, rollback, restore, rename or destroy of the app terminates the command.

Examples:
  covey run shop web -- php bin/migrate
  covey run shop db --tty --entrypoint sh`;

interface RunCommandOptions {
  entrypoint?: string;
  workdir?: string;
}

/** `covey run`: passes through the input, output and exit status of a one-off container. */
export function runOneOffCommand(): Command {
  const run = new Command('run')
    .description('run a command in a new, temporary container of a service')
    .argument('<app>', APP_HELP)
    .argument('<service>', 'service whose image and settings the container gets')
    .argument('[command...]', 'program and arguments, after `--`; no shell interprets them');
  return addRemoteCommandOptions(run)
    .option('--entrypoint <program>', "replace the service's entrypoint; an empty value removes it")
    .option('-w, --workdir <path>', 'run in this directory of the container')
    .addHelpText('after', help)
    .action(
      async (app: string, service: string, argv: string[], options: RunCommandOptions, command: Command) => {
        const { entrypoint, workdir = '' } = options;
        if (argv.length === 0 && !entrypoint) {
          throw new CoveyError('invalid', 'No command was specified.', {
            hint: 'Add it after `--`, as in `covey run APP SERVICE -- ls -l`.',
          });
        }
        const request = {
          app,
          service,
          argv,
          workdir,
          entrypoint: entrypoint === undefined ? [] : [entrypoint],
        };
        await runRemoteCommand(command, clusterMethods.Run, request);
      },
    );
}
