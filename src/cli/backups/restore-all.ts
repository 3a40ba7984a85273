import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { formatSize } from '../../access/sizes.ts';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { Backup__Output as Backup } from '../../generated/covey/v1/Backup.ts';
import type { Node__Output as Node } from '../../generated/covey/v1/Node.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { problems } from '../exit.ts';
import { assertAnswerable, confirmed, operate } from '../operate.ts';
import { harmless, plain, print, printJson, table, time } from '../output.ts';
import { type Session, withPeer } from '../session.ts';
import { BACKUP_STORE_TIMEOUT_MS } from './timeout.ts';

interface Options {
  at?: string;
  master?: string;
  wait?: boolean;
  plan?: boolean;
  yes?: boolean;
}

/** An app that is to come back; with `--json` as it is. */
interface Coming {
  app: string;
  /** Of the backup that it takes, in unix milliseconds. */
  at: number;
  bytes: number;
  /** Where it is to run. */
  node: string;
}

/**
 * The apps that have a backup and that the cluster lacks: each where its backup came from, if that
 * node is there, else where the fewest are. Errors: `refused` where no node is.
 */
function comingOf(
  { backups, apps, nodes }: { backups: readonly Backup[]; apps: readonly App[]; nodes: readonly Node[] },
  master = '',
): Coming[] {
  const live = nodes.filter(({ state }) => state === 'alive').map(({ name }) => name);
  const load = new Map(live.map((name) => [name, apps.filter((each) => each.master === name).length]));
  const missing = backups.filter(({ app }) => !apps.some(({ name }) => name === app));
  return missing.map(({ app, at, bytes, node: sender }) => {
    const [least] = [...load].toSorted(([, a], [, b]) => a - b)[0] ?? [];
    const node = master || (load.has(sender) ? sender : least);
    if (node === undefined)
      throw new CoveyError('refused', 'Cannot restore the apps: no node is alive.', {
        hint: 'Run `covey nodes` to see the state of the nodes.',
      });
    load.set(node, (load.get(node) ?? 0) + 1);
    return { app, at, bytes, node };
  });
}

/** Brings them back one after the other. Where one fails, the others come all the same. */
export async function restoreAll(command: Command, options: Options): Promise<void> {
  const { at = '', master, wait = false, plan = false, yes = false } = options;
  assertAnswerable({ plan, yes });
  await withPeer(command, async (session) => {
    const { connection, signal, json } = session;
    const [{ backups }, { apps }, { nodes }] = await Promise.all([
      connection.call(clusterMethods.Backups, { app: '', at }, { signal, deadline: BACKUP_STORE_TIMEOUT_MS }),
      connection.call(clusterMethods.Apps, {}, { signal }),
      connection.call(clusterMethods.Nodes, {}, { signal }),
    ]);
    const coming = comingOf({ backups, apps, nodes }, master);
    if (json) printJson({ coming });
    else
      print(
        `${textOf(coming)}\nTo restore users, tokens and secrets, run \`covey restore --consul --from-backup\`.`,
      );
    if (plan || coming.length === 0 || (!yes && !(await confirmed('Restore these apps?', session)))) return;
    const failed: { app: string; code: string; message: string }[] = [];
    for (const { app, node } of coming) {
      const request = { app, at, master: node, wait, fromBackup: true, requestId: randomUUID() };
      const failure = await bringBack(request, session);
      if (failure) failed.push({ app, ...failure });
    }
    if (failed.length > 0) process.exitCode = problems;
    if (json) printJson({ failed });
    else print(`\nRestored ${coming.length - failed.length} of ${coming.length} apps.`);
  });
}

async function bringBack(
  request: { app: string; requestId: string },
  session: Session,
): Promise<{ code: string; message: string } | undefined> {
  const { signal, json, shorten } = session;
  if (!json) print(`\n${await shorten(request.app)}`);
  try {
    await operate(session, clusterMethods.Restore, request);
    return undefined;
  } catch (thrown) {
    // It says what became of the one that was under way.
    if (signal.aborted) throw thrown;
    const { code, message, hint } = asCoveyError(thrown);
    if (!json) print(harmless(await shorten(`${request.app}: ${message}`)));
    if (!json && hint) print(plain(await shorten(hint)));
    return { code, message };
  }
}

function textOf(coming: readonly Coming[]): string {
  const rows = coming.map(({ app, at, bytes, node }) => [
    ...[app, time(at), bytes === 0 ? '-' : formatSize(bytes), node],
  ]);
  return table(
    ['APP', 'BACKUP OF', 'SIZE', 'TO'],
    rows,
    'Nothing to restore: no backed-up app is missing from the cluster.',
  );
}
