import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { DestroyRequest } from '../../generated/covey/v1/DestroyRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { findDeployedApp } from '../names/resolve.ts';
import { type Asked, operateBy } from '../operate.ts';
import { PLAN, REQUEST_ID, WAIT, YES } from '../options.ts';
import type { Session } from '../session.ts';

const help = `
covey retains snapshots of the replicated volumes. The data in all other volumes
is lost.

Examples:
  covey destroy shop
  covey destroy ssh://git@git.example.com/shop.git master --yes`;

export function destroyCommand(): Command {
  return new Command('destroy')
    .description('remove an app and delete its volumes')
    .argument('<app>', 'full or short name of the app, or the repository URL that it was deployed from')
    .argument('[branch]', 'branch or tag; required with a URL')
    .option('--lost', 'remove the app without contacting its master, which is permanently lost')
    .option('--wait', WAIT)
    .option('--plan', PLAN)
    .option('--yes', YES)
    .option('--request-id <id>', REQUEST_ID)
    .addHelpText('after', help)
    .action(
      async (app: string, ref: string | undefined, options: DestroyRequest & Asked, command: Command) => {
        const request = async (session: Session) => {
          const { repo, branch } =
            ref === undefined ? await findDeployedApp(app, session, 'none') : { repo: app, branch: ref };
          return { ...options, repo, branch, requestId: options.requestId || randomUUID() };
        };
        await operateBy(command, clusterMethods.Destroy, request, {
          ...options,
          question: 'Destroy the app?',
        });
      },
    );
}
