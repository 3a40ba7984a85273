import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { DestroyRequest } from '../../generated/covey/v1/DestroyRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { findDeployedApp } from '../names/resolve.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { PLAN_HELP, REQUEST_ID_HELP, WAIT_HELP, YES_HELP } from '../options.ts';
import type { CliSession } from '../session.ts';

const help = `
covey saves the replicated volumes as safety snapshots, which stay until you run
\`covey snapshot remove\`. Backups stay too. The data in all other volumes is
lost, and so is all data of a preview.

Examples:
  covey app destroy shop
  covey app destroy ssh://git@git.example.com/shop.git master --yes`;

export function destroyCommand(): Command {
  return new Command('destroy')
    .description('remove an app and delete its volumes')
    .argument('<app>', 'full or short name of the app, or the repository URL that it was deployed from')
    .argument('[branch]', 'branch or tag; required with a URL')
    .option('--lost', 'remove the app without contacting its master, which is permanently lost')
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--yes', YES_HELP)
    .option('--request-id <id>', REQUEST_ID_HELP)
    .addHelpText('after', help)
    .action(
      async (
        app: string,
        ref: string | undefined,
        options: DestroyRequest & ConfirmationOptions,
        command: Command,
      ) => {
        const request = async (session: CliSession) => {
          const { repo, branch } =
            ref === undefined ? await findDeployedApp(app, session, 'none') : { repo: app, branch: ref };
          return { ...options, repo, branch, requestId: options.requestId || randomUUID() };
        };
        await runOperationCommand(command, clusterMethods.Destroy, request, {
          ...options,
          question: 'Destroy the app, and remove its containers and volumes from every node?',
        });
      },
    );
}
