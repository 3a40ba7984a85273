import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { DeployRequest } from '../../generated/covey/v1/DeployRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { findDeployedApp } from '../names/resolve.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, PLAN_HELP, REQUEST_ID_HELP, WAIT_HELP } from '../options.ts';
import type { CliSession } from '../session.ts';

const help = `
Deploys the running commit again. covey pulls the newest images and rebuilds the
app's own images on the newest base images. Images pinned by digest do not
change. If the app fails to start, the update is undone.

Examples:
  covey app outdated shop
  covey app update shop`;

export function updateCommand(): Command {
  return new Command('update')
    .description('redeploy an app with the newest images')
    .argument('<app>', APP_HELP)
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--request-id <id>', REQUEST_ID_HELP)
    .addHelpText('after', help)
    .action(async (name: string, options: DeployRequest & ConfirmationOptions, command: Command) => {
      const request = async (session: CliSession) => {
        const { repo, branch } = await findDeployedApp(name, session);
        const source = { repo, branch, sameCommit: true, newestImages: true };
        return { ...options, ...source, requestId: options.requestId || randomUUID() };
      };
      await runOperationCommand(command, clusterMethods.Deploy, request, options);
    });
}
