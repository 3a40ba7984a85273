import type { Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { matchName } from '../names/match.ts';
import { appsInBackups, appsInHistory, listApps, resolveAppName } from '../names/resolve.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import type { CliSession } from '../session.ts';

interface RestoreIntoFlags extends ConfirmationOptions {
  fromBackup?: boolean | undefined;
  at?: string;
  master?: string;
  wait?: boolean;
  volume?: string[];
  snapshot?: string[];
}

/** `covey snapshot restore APP --from OTHER`. */
export async function runRestoreInto(
  command: Command,
  { app, from }: { app: string; from: string },
  flags: RestoreIntoFlags,
): Promise<void> {
  const { fromBackup = false, at = '', master = '', wait = false, volume = [], snapshot = [] } = flags;
  const request = async (session: CliSession) => {
    const lookup = fromBackup ? { include: appsInBackups } : { fallback: appsInHistory };
    const source = await resolveAppName(from, session, lookup);
    const target = await resolveTarget(app, source, session);
    return { app: target, source, volumes: volume, snapshots: snapshot, at, fromBackup, master, wait };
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
