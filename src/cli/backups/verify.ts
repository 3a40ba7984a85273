import { Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { withFullAppName } from '../call-and-print.ts';
import { APP_HELP } from '../options.ts';
import { withPeer } from '../session.ts';
import { showOperationProgress } from '../show-progress.ts';

const help = `
A node with enough free space restores the backup into an isolated copy of the
app, waits until the copy responds, and removes it. The live app is not
affected. \`covey status\` and \`covey backup list\` show the result.

Example:
  covey backup verify shop`;

export function verifyCommand(): Command {
  return new Command('verify')
    .description("verify an app's newest backup with a test restore")
    .argument('<app>', APP_HELP)
    .option('--wait', 'wait if another verification is running, instead of failing')
    .addHelpText('after', help)
    .action(async (app: string, { wait = false }: { wait?: boolean }, command: Command) => {
      await withPeer(command, async (session) => {
        const { connection, signal } = session;
        const request = await withFullAppName({ app, wait }, session);
        await showOperationProgress(
          connection.stream(clusterMethods.ProveBackup, request, { signal }),
          session,
        );
      });
    });
}
