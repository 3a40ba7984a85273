import { Command } from 'commander';
import type { SnapshotRequest } from '../../generated/covey/v1/SnapshotRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, collectRepeatedOption, PLAN_HELP, WAIT_HELP } from '../options.ts';

type Options = SnapshotRequest & ConfirmationOptions & { volume?: string[]; name?: string; for?: string };

const help = `
Takes the snapshots on the app's master, in one operation. A snapshot of a
running app is crash-consistent, like a disk after a power failure, and
databases can recover from it. With \`--stop\`, the app is briefly down, and all
snapshots show the same moment.

With \`--name\`, or for an app with settings, the snapshots stay until you delete
them or \`--for\` ends. To use them, pass the name or the printed full names to
\`--snapshot\` of \`covey snapshot restore\` or \`covey app open\`.

Examples:
  covey snapshot create shop
  covey snapshot create shop --name before-upgrade --for 30d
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
    .option('--name <name>', 'name the snapshots, with up to 30 lower-case letters, digits and hyphens')
    .option('--for <time>', 'delete the snapshots after this time, such as 12h or 30d')
    .option('--stop', 'stop the app while the snapshots are taken')
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .addHelpText('after', help)
    .action(async (app: string, options: Options, command: Command) => {
      const request = {
        ...options,
        app,
        volumes: options.volume,
        title: options.name,
        lifetime: options.for,
      };
      await runOperationCommand(command, clusterMethods.Snapshot, request, options);
    });
}
