import { Command } from 'commander';
import type { CloneRequest } from '../../generated/covey/v1/CloneRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, PLAN_HELP, WAIT_HELP } from '../options.ts';

const help = `
Creates a writable copy on the app's master. The new volume must not exist yet.

Example:
  covey volume clone shop --volume data --to shop-copy`;

export function cloneCommand(): Command {
  return new Command('clone')
    .description('copy a replicated volume to a new volume')
    .argument('<app>', APP_HELP)
    .requiredOption('--volume <name>', 'copy this volume (short or full name)')
    .requiredOption('--to <volume>', 'create the copy under exactly this Docker volume name')
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .addHelpText('after', help)
    .action(async (app: string, options: CloneRequest & ConfirmationOptions, command: Command) => {
      await runOperationCommand(command, clusterMethods.Clone, { ...options, app }, options);
    });
}
