import { Command } from 'commander';
import type { SnapshotRequest } from '../../generated/covey/v1/SnapshotRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, collectRepeatedOption, PLAN_HELP, WAIT_HELP } from '../options.ts';

type Options = SnapshotRequest & ConfirmationOptions & { volume?: string[] };

const help = `
Takes the snapshots on the app's master, in one operation. A snapshot of a
running app is crash-consistent, like a disk after a power failure, and
databases can recover from it. With \`--stop\`, the app is briefly down, and all
snapshots show the same moment. To return to them later, pass the printed names
to \`covey snapshot restore APP --snapshot NAME\`. For an app with settings,
they stay until you delete them.

Examples:
  covey snapshot create shop
  covey snapshot create shop --volume data --stop`;

export function snapshotCommand(): Command {
  return new Command('create')
    .description("snapshot an app's replicated volumes")
    .argument('<app>', APP_HELP)
    .option(
      '--volume <name>',
      'snapshot only this volume (short or full name; repeatable)',
      collectRepeatedOption,
    )
    .option('--stop', 'stop the app while the snapshots are taken')
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .addHelpText('after', help)
    .action(async (app: string, options: Options, command: Command) => {
      const request = { ...options, app, volumes: options.volume };
      await runOperationCommand(command, clusterMethods.Snapshot, request, options);
    });
}
