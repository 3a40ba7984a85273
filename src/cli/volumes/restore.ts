import { Command } from 'commander';
import type { RestoreRequest } from '../../generated/covey/v1/RestoreRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { runClusterRestore } from '../backups/cluster.ts';
import { restoreAllApps } from '../backups/restore-all.ts';
import { withFullAppName } from '../call-and-print.ts';
import { appsInBackups, appsInHistory } from '../names/resolve.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, collectRepeatedOption, PLAN_HELP, WAIT_HELP, YES_HELP } from '../options.ts';
import type { CliSession } from '../session.ts';
import { runRestoreInto } from './restore-into.ts';

interface Options extends Omit<RestoreRequest, 'at' | 'master' | 'wait'>, ConfirmationOptions {
  all?: boolean;
  consul?: boolean;
  from?: string;
  overwrite?: boolean;
  at?: string;
  master?: string;
  wait?: boolean;
  volume?: string[];
  snapshot?: string[];
}

const help = `
Stops the app, restores its replicated volumes and starts it again. By default,
covey uses the newest snapshots on the app's master. With \`--at\` or
\`--snapshot\`, it fetches them from any live node. It saves the current data as
snapshots named VOLUME@TIME@+before-restore.

With \`--from\`, the data comes from another app, which may be destroyed. Volumes
are matched by their key or data path. If the app does not exist yet,
\`--from-backup\` creates it from the other app's backup.

Examples:
  covey restore shop
  covey restore shop --at 2026-03-01T10:00:00Z
  covey restore shop --volume data --to shop-rescue
  covey restore shop --from-backup --at 2026-03-01
  covey restore shop --from old-shop
  covey restore shop --from old-shop --volume db=postgres
  covey restore shop-copy --from shop --from-backup
  covey restore --all --from-backup
  covey restore --consul --from-backup`;

export function restoreCommand(): Command {
  return new Command('restore')
    .description("restore an app's data from snapshots or a backup")
    .argument('[app]', `${APP_HELP}; with \`--from-backup\`, it may be a removed app`)
    .option(
      '--all',
      'restore every backed-up app that is missing from the cluster (requires `--from-backup`)',
    )
    .option(
      '--consul',
      'restore the cluster data in Consul, such as users, tokens and secrets (requires `--from-backup`)',
    )
    .option('--overwrite', 'also replace existing entries that differ from the backup (requires `--consul`)')
    .option(
      '--volume <name>',
      'restore only this volume (short or full name; repeatable); with `--from`, also NAME=TARGET',
      collectRepeatedOption,
    )
    .option(
      '--at <time>',
      'use the newest snapshot or backup at or before this time (UTC by default) or age, such as 10m, 2h or 3d',
    )
    .option(
      '--snapshot <name>',
      'restore this snapshot, as listed by `covey snapshots` (repeatable, once per volume)',
      collectRepeatedOption,
    )
    .option('--to <volume>', 'restore into this Docker volume, which no app may use; the app keeps running')
    .option('--from <app>', 'restore the data of this other app, which may be destroyed')
    .option('--from-backup', 'restore from the backup store; a removed app is also deployed again')
    .option('--master <node>', 'run a removed app on this node (default: the node that uploaded the backup)')
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--yes', YES_HELP)
    .addHelpText('after', help)
    .action(async (app: string | undefined, options: Options, command: Command) => {
      const { all = false, consul = false, overwrite, fromBackup, volume, snapshot, to } = options;
      if ([app !== undefined, all, consul].filter(Boolean).length !== 1)
        command.error('error: specify exactly one of an app, `--all` and `--consul`');
      const hasSingleAppOption = volume || snapshot || to;
      if (all && (!fromBackup || hasSingleAppOption))
        command.error(
          'error: `--all` requires `--from-backup` and cannot be used with `--volume`, `--snapshot` or `--to`',
        );
      if (consul && (!fromBackup || hasSingleAppOption || options.master))
        command.error(
          'error: `--consul` requires `--from-backup` and cannot be used with `--volume`, `--snapshot`, `--to` or `--master`',
        );
      if (overwrite && !consul) command.error('error: `--overwrite` requires `--consul`');
      const { from } = options;
      if (from !== undefined) {
        if (app === undefined || to)
          return command.error('error: `--from` requires an app and cannot be used with `--to`');
        return await runRestoreInto(command, { app, from }, options);
      }
      if (consul) return await runClusterRestore(command, options);
      if (all) return await restoreAllApps(command, options);
      // The name of a removed app must not select a deployed app of the same repository.
      const sources = fromBackup ? { include: appsInBackups } : { fallback: appsInHistory };
      const request = (session: CliSession) =>
        withFullAppName({ ...options, app, volumes: volume, snapshots: snapshot }, session, sources);
      await runOperationCommand(command, clusterMethods.Restore, request, {
        ...options,
        question: 'Restore the data?',
        // The plan for a removed app names no snapshots, so there is nothing to pin.
        pinToPlan: ({ snapshots }) => (snapshots.length === 0 ? {} : { volumes: [], at: '', snapshots }),
      });
    });
}
