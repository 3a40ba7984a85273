import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { Progress__Output as Progress } from '../../generated/covey/v1/Progress.ts';
import type { StopRequest as LifecycleRequest } from '../../generated/covey/v1/StopRequest.ts';
import { clusterMethods, type RpcMethod } from '../../rpc/proto.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, PLAN_HELP, REQUEST_ID_HELP, WAIT_HELP } from '../options.ts';

const stopHelp = `
Shows the maintenance page, waits for in-flight requests, and stops the
containers. The app stays stopped through reboots, deploys, moves and failovers
until you run \`covey start\`. Replication and backups continue.

Examples:
  covey stop shop
  covey stop shop worker`;

const startHelp = `
Starts the services that are stopped or down, and waits until they are healthy.
If they do not become healthy, they stay stopped. A named service starts without
the services that it depends on.

Examples:
  covey start shop
  covey start shop worker`;

const restartHelp = `
Holds new requests, and restarts the containers with the same images and data
and with the current secrets. It creates no release. If the app does not become
healthy, it is started again with the previous secrets. Stopped services stay
stopped.

Examples:
  covey restart shop
  covey restart shop web`;

export const stopCommand = (): Command =>
  lifecycleCommand('stop', clusterMethods.Stop)
    .description('stop an app or some of its services')
    .addHelpText('after', stopHelp);

export const startCommand = (): Command =>
  lifecycleCommand('start', clusterMethods.Start)
    .description('start a stopped app or some of its services')
    .addHelpText('after', startHelp);

export const restartCommand = (): Command =>
  lifecycleCommand('restart', clusterMethods.Restart)
    .description('restart an app or some of its services without failing requests')
    .addHelpText('after', restartHelp);

type LifecycleFlags = ConfirmationOptions & Pick<LifecycleRequest, 'wait' | 'requestId'>;

function lifecycleCommand(name: string, method: RpcMethod<LifecycleRequest, Progress>): Command {
  return new Command(name)
    .argument('<app>', APP_HELP)
    .argument('[service...]', `services to ${name} (default: the whole app)`)
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--request-id <id>', REQUEST_ID_HELP)
    .action(async (app: string, services: string[], flags: LifecycleFlags, command: Command) => {
      const request = {
        app,
        services,
        wait: flags.wait ?? false,
        requestId: flags.requestId || randomUUID(),
      };
      await runOperationCommand(command, method, request, flags);
    });
}
