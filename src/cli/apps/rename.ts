import { Command } from 'commander';
import type { RenameRequest } from '../../generated/covey/v1/RenameRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, PLAN_HELP, REQUEST_ID_HELP, WAIT_HELP } from '../options.ts';

const help = `
Restarts the app under its new name, with the same commit and images. Requests
are held meanwhile. The volumes, snapshots, secrets, releases, backups and
history stay with the app, and the old name becomes free.

The app keeps its domains, including the default domain OLD-NAME.BASE.

Examples:
  covey app rename shop store
  covey app rename shop store --new-domain
  covey app rename shop_master.1a2b3 shop --plan`;

export function renameCommand(): Command {
  return new Command('rename')
    .description('give an app another name, and keep its data and history')
    .argument('<app>', APP_HELP)
    .argument('<new-name>', 'at most 40 lower-case letters, digits and hyphens')
    .option('--new-domain', 'replace the default domain OLD-NAME.BASE with NEW-NAME.BASE')
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--yes', 'rename the app even if it continues without unprotected writes')
    .option('--request-id <id>', REQUEST_ID_HELP)
    .addHelpText('after', help)
    .action((app: string, newName: string, options: RenameRequest & ConfirmationOptions, command: Command) =>
      runOperationCommand(command, clusterMethods.Rename, { ...options, app, newName }, options),
    );
}
