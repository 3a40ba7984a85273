import { Command } from 'commander';
import type { AppRef } from '../../generated/covey/v1/AppRef.ts';
import type { MigrateRequest } from '../../generated/covey/v1/MigrateRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { PLAN_HELP, REQUEST_ID_HELP, YES_HELP } from '../options.ts';
import type { CliSession } from '../session.ts';

const help = `
Copies each replicated volume that both apps declare under the same name. The
source keeps running. The target is stopped and in maintenance mode while its
volumes are replaced. covey saves the target's previous data as snapshots named
VOLUME@TIME@+before-migrate.

Before the target starts, covey runs its post_migrate.sh and then its update.sh.

Examples:
  covey app migrate shop_master shop_staging --plan
  covey app migrate https://git.example.com/shop#master shop_staging`;

export function migrateCommand(): Command {
  return new Command('migrate')
    .description("replace an app's data with a copy of another app's data")
    .argument('<source>', 'app to copy from: its full or short name, or REPO#BRANCH')
    .argument('<target>', 'app whose data is replaced: its full or short name, or REPO#BRANCH')
    .option('--no-update', "skip the target's update.sh")
    .option('--wait', 'wait if another operation has locked either app, instead of failing')
    .option('--plan', PLAN_HELP)
    .option('--yes', YES_HELP)
    .option('--request-id <id>', REQUEST_ID_HELP)
    .addHelpText('after', help)
    .action(
      async (
        source: string,
        target: string,
        options: MigrateRequest & ConfirmationOptions & { update: boolean },
        command: Command,
      ) => {
        const request = async (session: CliSession) => ({
          ...options,
          source: await parseAppRef(source, session),
          target: await parseAppRef(target, session),
          noUpdate: !options.update,
        });
        await runOperationCommand(command, clusterMethods.Migrate, request, {
          ...options,
          question: "Replace the target app's data?",
        });
      },
    );
}

/** Parses an app name or REPO#BRANCH. App names are slugs, so they never contain a "#". */
async function parseAppRef(text: string, session: CliSession): Promise<AppRef> {
  const hashIndex = text.indexOf('#');
  if (hashIndex < 0) return { name: await resolveAppName(text, session) };
  return { repo: text.slice(0, hashIndex), branch: text.slice(hashIndex + 1) };
}
