import { Command, Option } from 'commander';
import type { RestoreRequest } from '../../generated/covey/v1/RestoreRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { runClusterRestore } from '../backups/cluster.ts';
import { restoreAllApps } from '../backups/restore-all.ts';
import { withFullAppName } from '../call-and-print.ts';
import { matchName } from '../names/match.ts';
import { appsInBackups, appsInHistory, listApps, resolveAppName } from '../names/resolve.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, collectRepeatedOption, openOption, PLAN_HELP, WAIT_HELP, YES_HELP } from '../options.ts';
import { terminalPrompt } from '../prompt.ts';
import type { CliSession } from '../session.ts';
import { askForRestoreTime } from './restore-time.ts';
import { expandSnapshotTitles } from './snapshot-titles.ts';

interface Options extends Omit<RestoreRequest, 'at' | 'master' | 'wait'>, ConfirmationOptions {
  all?: boolean;
  consul?: boolean;
  from?: string;
  online?: boolean;
  overwrite?: boolean;
  at?: string;
  master?: string;
  wait?: boolean;
  volume?: string[];
  snapshot?: string[];
}

const snapshotHelp = `
Stops the app, restores its replicated volumes and starts it again. It saves the
current data as snapshots named VOLUME@TIME@+before-restore.

Choose the snapshots with \`--at\` or \`--snapshot\`, or from the list that the
command offers. covey fetches them from any live node. With \`--yes\`, \`--plan\`,
\`--json\` or \`--from\`, there is no list, and the default is the newest snapshots.
These may be only seconds old, and contain the mistake that you want to undo.

With \`--from\`, the data comes from another app, which may be destroyed. Volumes
are matched by their key or data path.

Examples:
  covey snapshot restore shop
  covey snapshot restore shop --at 2026-03-01T10:00:00Z
  covey snapshot restore shop --volume data --to shop-rescue
  covey snapshot restore shop --from old-shop
  covey snapshot restore shop --from old-shop --volume db=postgres`;

const backupHelp = `
Stops the app, restores its replicated volumes from the backup store and starts
it again. It saves the current data as snapshots named
VOLUME@TIME@+before-restore. A removed app is also deployed again.

With \`--from\`, the data comes from the backup of another app. Volumes are
matched by their key or data path. If the app does not exist yet, covey creates
it from that backup, as a preview without an outbound network. With \`--online\`,
it is an ordinary app that acts with the credentials of the other one.

Examples:
  covey backup restore shop --at 2026-03-01
  covey backup restore shop-copy --from shop
  covey backup restore --all
  covey backup restore --consul`;

export function snapshotRestoreCommand(): Command {
  const command = new Command('restore')
    .description("restore an app's data from snapshots")
    .argument('<app>', APP_HELP);
  return addRestoreOptions(command).addHelpText('after', snapshotHelp).action(restore);
}

export function backupRestoreCommand(): Command {
  const command = new Command('restore')
    .description("restore an app's data, all apps or the cluster data from backups")
    .argument('[app]', `${APP_HELP}; it may be a removed app`)
    .option('--all', 'restore every backed-up app that is missing from the cluster')
    .option('--consul', 'restore the cluster data in Consul, such as users, tokens and secrets')
    .option('--overwrite', 'also replace existing entries that differ from the backup (requires `--consul`)')
    .option('--master <node>', 'run a removed app on this node (default: the node that uploaded the backup)')
    .addOption(openOption())
    .addOption(
      new Option(
        '--download-only',
        'only download the data, so that a later restore needs just the changes',
      ).conflicts(['all', 'consul', 'from', 'to', 'volume', 'snapshot', 'plan']),
    )
    .option('--online', 'with `--from`, create an ordinary app instead of an offline preview');
  return addRestoreOptions(command)
    .addHelpText('after', backupHelp)
    .action((app: string | undefined, options: Options) =>
      restore(app, { ...options, fromBackup: true }, command),
    );
}

function addRestoreOptions(command: Command): Command {
  return command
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
      'restore the snapshots with this name, or one as listed by `covey snapshot list` (repeatable)',
      collectRepeatedOption,
    )
    .option('--to <volume>', 'restore into this Docker volume, which no app may use; the app keeps running')
    .option('--from <app>', 'restore the data of this other app, which may be destroyed')
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--yes', YES_HELP);
}

async function restore(app: string | undefined, options: Options, command: Command): Promise<void> {
  const { all = false, consul = false, overwrite, fromBackup, volume, snapshot, to } = options;
  if ([app !== undefined, all, consul].filter(Boolean).length !== 1)
    command.error('error: specify exactly one of an app, `--all` and `--consul`');
  const hasSingleAppOption = volume || snapshot || to;
  if (all && hasSingleAppOption)
    command.error('error: `--all` cannot be used with `--volume`, `--snapshot` or `--to`');
  if (consul && (hasSingleAppOption || options.master))
    command.error('error: `--consul` cannot be used with `--volume`, `--snapshot`, `--to` or `--master`');
  if (overwrite && !consul) command.error('error: `--overwrite` requires `--consul`');
  const { from } = options;
  if (from !== undefined) {
    if (app === undefined || to)
      return command.error('error: `--from` requires an app and cannot be used with `--to`');
    return await runRestoreInto(command, { app, from }, options);
  }
  if (options.online) command.error('error: `--online` requires `--from`');
  if (consul) return await runClusterRestore(command, options);
  if (all) return await restoreAllApps(command, options);
  // The name of a removed app must not select a deployed app of the same repository.
  const sources = fromBackup ? { include: appsInBackups } : { fallback: appsInHistory };
  const request = async (session: CliSession) => {
    const typed = { ...options, app: app ?? '', volumes: volume ?? [] };
    const named = await withFullAppName(typed, session, sources);
    const resolved = { ...named, snapshots: await expandSnapshotTitles(session, named.app, snapshot) };
    const isChosen = fromBackup || options.at || snapshot;
    const prompt = options.yes || options.plan || session.json ? undefined : terminalPrompt(session.signal);
    if (isChosen || !prompt) return resolved;
    return { ...resolved, at: await askForRestoreTime(session, prompt, resolved) };
  };
  await runOperationCommand(command, clusterMethods.Restore, request, {
    ...options,
    question: options.downloadOnly ? undefined : 'Restore the data?',
    // The plan for a removed app names no snapshots, so there is nothing to pin.
    pinToPlan: ({ snapshots }) => (snapshots.length === 0 ? {} : { volumes: [], at: '', snapshots }),
  });
}

/** `covey snapshot restore APP --from OTHER`. */
async function runRestoreInto(
  command: Command,
  { app, from }: { app: string; from: string },
  flags: Options,
): Promise<void> {
  const {
    fromBackup = false,
    at = '',
    master = '',
    wait = false,
    volume = [],
    snapshot = [],
    open = [],
    online = false,
  } = flags;
  const request = async (session: CliSession) => {
    const lookup = fromBackup ? { include: appsInBackups } : { fallback: appsInHistory };
    const source = await resolveAppName(from, session, lookup);
    const target = await resolveTarget(app, source, session);
    return {
      app: target,
      source,
      volumes: volume,
      snapshots: await expandSnapshotTitles(session, source, snapshot),
      at,
      fromBackup,
      master,
      wait,
      open,
      online,
    };
  };
  await runOperationCommand(command, clusterMethods.RestoreInto, request, {
    ...flags,
    question: `Restore the data of ${from} into ${app}?`,
    // The plan for a new app names no snapshots, so there is nothing to pin.
    pinToPlan: ({ snapshots }) => (snapshots.length === 0 ? {} : { at: '', snapshots }),
  });
}

/** The app may be new, so its name must not select a deployed app that merely resembles it. */
async function resolveTarget(typed: string, source: string, session: CliSession): Promise<string> {
  const others = (await listApps(session)).filter(({ name }) => name !== source);
  return matchName(typed, others).length === 0 ? typed : await resolveAppName(typed, session);
}
