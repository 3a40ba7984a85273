import { Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { withFullAppName } from '../call-and-print.ts';
import { APP_HELP, WAIT_HELP } from '../options.ts';
import { withPeer } from '../session.ts';
import { showOperationProgress } from '../show-progress.ts';
import { runClusterBackup } from './cluster.ts';

const help = `
A backup contains the app's replicated volumes, record, release, secrets and
certificates. The app keeps running. If you interrupt a backup, the next one
resumes it.

Examples:
  covey backup create shop
  covey backup create --consul`;

interface Options {
  wait?: boolean;
  consul?: boolean;
}

export function backupCommand(): Command {
  return new Command('create')
    .description('back up an app to the backup store now')
    .argument('[app]', APP_HELP)
    .option('--consul', 'back up the cluster data in Consul instead: users, tokens, secrets and records')
    .option('--wait', WAIT_HELP)
    .addHelpText('after', help)
    .action(async (app: string | undefined, options: Options, command: Command) => {
      const { wait = false, consul = false } = options;
      if (app === undefined || consul) {
        if (consul && app === undefined) return await runClusterBackup(command);
        return command.error('error: specify either an app or `--consul`');
      }
      await withPeer(command, async (session) => {
        const { connection, signal } = session;
        const request = await withFullAppName({ app, wait }, session);
        await showOperationProgress(connection.stream(clusterMethods.Backup, request, { signal }), session);
      });
    });
}
