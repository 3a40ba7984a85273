import { Command } from 'commander';
import type { DeleteSnapshotsReply__Output as DeleteSnapshotsReply } from '../../generated/covey/v1/DeleteSnapshotsReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { appsInHistory, resolveAppName } from '../names/resolve.ts';
import { askForConfirmation, assertCanConfirm, type ConfirmationOptions } from '../operate.ts';
import { APP_HELP, collectRepeatedOption, WAIT_HELP, YES_HELP } from '../options.ts';
import { countText, print, printJson } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import { expandSnapshotTitles } from './snapshot-titles.ts';
import { snapshotsText } from './snapshots.ts';

/** The call may wait for the app's lock, and then delete hundreds of snapshots. */
const DELETION_TIMEOUT_MS = 60 * 60_000;

interface Options extends ConfirmationOptions {
  all?: boolean;
  history?: boolean;
  volume?: string[];
  wait?: boolean;
}

const help = `
Deletes the snapshots on every node that has them. This cannot be undone. A
snapshot that replication, a rollback or an unfinished operation needs is never
deleted.

\`--all\` selects the snapshots that never expire: safety snapshots, and all
snapshots of volumes that no app uses, such as those of a destroyed app.
\`--history\` selects the others, which frees the space of deleted files. You can
then no longer restore the data of those times. Neither selects an existing
app's snapshots that have a name or a lifetime.

Examples:
  covey snapshot remove shop_data@2026-03-01T09:42:50.589793@+undone
  covey snapshot remove shop before-upgrade
  covey snapshot remove shop --all --plan
  covey snapshot remove --all --volume oldshop_data`;

export function snapshotRemoveCommand(): Command {
  return new Command('remove')
    .description('delete snapshots, such as safety snapshots or those of a destroyed app')
    .argument('[app]', `${APP_HELP}; it may be a destroyed app, and is optional before full snapshot names`)
    .argument('[snapshots...]', 'names of the snapshots, as in `covey snapshot list` or `covey status`')
    .option('--all', 'delete all snapshots of the app or the volume that never expire')
    .option('--history', 'delete all snapshots of the app or the volume that would expire later')
    .option(
      '--volume <name>',
      'limit `--all` or `--history` to this volume (repeatable)',
      collectRepeatedOption,
    )
    .option('--wait', WAIT_HELP)
    .option('--plan', 'list the snapshots without deleting them')
    .option('--yes', YES_HELP)
    .addHelpText('after', help)
    .action(async (first: string | undefined, rest: string[], options: Options, command: Command) => {
      if (first === undefined && !options.all && !options.history)
        throw new CoveyError('invalid', 'No snapshot was specified.', {
          hint: 'Name the snapshots, or use `--all` or `--history` with an app or with `--volume`.',
        });
      const isSnapshot = first !== undefined && /@\d{4}-\d\d-\d\dT/.test(first);
      const selection = isSnapshot
        ? { app: '', snapshots: [first, ...rest] }
        : { app: first ?? '', snapshots: rest };
      assertCanConfirm(options);
      await withPeer(command, (session) => deleteSnapshots(session, selection, options));
    });
}

async function deleteSnapshots(
  session: CliSession,
  selection: { app: string; snapshots: string[] },
  { all = false, history = false, volume: volumes = [], wait = false, plan = false, yes = false }: Options,
): Promise<void> {
  const { connection, signal, json } = session;
  const app = await resolveAppName(selection.app, session, { prefix: 'none', fallback: appsInHistory });
  const named = await expandSnapshotTitles(session, app, selection.snapshots);
  const call = async (fields: object, planOnly: boolean) => {
    const request = { snapshots: named, app, all, history, volumes, wait, ...fields, planOnly };
    const reply = await connection.call(clusterMethods.DeleteSnapshots, request, {
      signal,
      deadline: DELETION_TIMEOUT_MS,
    });
    if (json) printJson(reply);
    else print(deletionText(reply, planOnly));
    if (reply.problems.length > 0) process.exitCode = EXIT_PROBLEMS;
    return reply;
  };
  if (yes && !plan) return void (await call({}, false));
  const snapshots = [...new Set((await call({}, true)).snapshots.map(({ name }) => name))];
  if (plan || snapshots.length === 0) return;
  if (!(await askForConfirmation(`Delete ${countText(snapshots.length, 'snapshot')} permanently?`, session)))
    return;
  // Snapshots that were created during the prompt are not deleted.
  await call({ snapshots, all: false, volumes: [] }, false);
}

function deletionText({ snapshots, warnings, problems }: DeleteSnapshotsReply, isPlan: boolean): string {
  const count = new Set(snapshots.map(({ name }) => name)).size;
  const nodes = [...new Set(snapshots.map(({ node }) => node))].sort().join(', ');
  const notes = [...warnings, ...problems];
  if (isPlan && count > 0) return `Snapshots to delete:\n${snapshotsText(snapshots, notes)}`;
  return snapshotsText(
    [],
    notes,
    count === 0 ? 'No snapshots to delete.' : `Deleted ${countText(count, 'snapshot')} on ${nodes}.`,
  );
}
