import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { DeployRequest } from '../../generated/covey/v1/DeployRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { findDeployedApp } from '../names/resolve.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, PLAN_HELP, REQUEST_ID_HELP, WAIT_HELP } from '../options.ts';
import type { CliSession } from '../session.ts';
import { addRehearsalFlags, type RehearsalFlags, rehearseAndConfirm } from './rehearsal.ts';
import { addUpdateScheduleFlags, changesUpdateSchedule, scheduleUpdates } from './update-schedule.ts';

const help = `
Deploys the running commit again. covey pulls the newest images and rebuilds the
app's own images on the newest base images. Images pinned by digest do not
change. If the app fails to start, the update is undone.

The options from \`--schedule\` on change the scheduled updates, and deploy
nothing. Each takes precedence over \`x-covey.update\` in the compose file.

Examples:
  covey app outdated shop
  covey app update shop
  covey app update shop --rehearse
  covey app update shop --schedule "30 3 * * 1" --min-age 3d
  covey app update shop --schedule off`;

export function updateCommand(): Command {
  const command = new Command('update')
    .description('redeploy an app with the newest images')
    .argument('<app>', APP_HELP);
  addRehearsalFlags(command)
    .option('-y, --yes', 'deploy without asking for confirmation')
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--request-id <id>', REQUEST_ID_HELP);
  return addUpdateScheduleFlags(command)
    .addHelpText('after', help)
    .action(async (name: string, options: DeployRequest & ConfirmationOptions & RehearsalFlags) => {
      if (changesUpdateSchedule(options)) return scheduleUpdates(name, options, command);
      const request = async (session: CliSession) => {
        const { repo, branch } = await findDeployedApp(name, session);
        const source = { repo, branch, sameCommit: true, newestImages: true };
        const update = { ...options, ...source, requestId: options.requestId || randomUUID() };
        if (!options.rehearse) return update;
        const tested = await rehearseAndConfirm(session, clusterMethods.Deploy, update, options);
        return tested && { ...update, ...tested };
      };
      await runOperationCommand(command, clusterMethods.Deploy, request, options);
    });
}
