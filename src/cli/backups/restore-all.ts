import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { Backup__Output as Backup } from '../../generated/covey/v1/Backup.ts';
import type { Node__Output as Node } from '../../generated/covey/v1/Node.ts';
import { formatSize } from '../../lib/bytes.ts';
import { formatDuration } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { readProgressWarning } from '../../lib/warnings.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { assertCanConfirm, type ConfirmationOptions, runOperationOnPeer, shouldProceed } from '../operate.ts';
import { formatTable, formatUtcTime, print, printJson, sanitizeLine, sanitizeText } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import { BACKUP_STORE_TIMEOUT_MS } from './timeout.ts';

interface Options extends ConfirmationOptions {
  at?: string;
  master?: string;
  wait?: boolean;
}

/** An app to restore. With `--json`, it is printed unchanged. */
export interface PlannedRestore {
  app: string;
  /** The time of the backup to restore, in Unix milliseconds. */
  at: number;
  bytes: number;
  /** The node that will run the app. */
  node: string;
}

/**
 * Returns the apps that have a backup but are missing from the cluster. Unless `master` is set,
 * each is placed on the node that uploaded its backup if that node is alive, and otherwise on the
 * node with the fewest apps.
 * Errors: `refused` if no node is alive.
 */
function planRestores(
  { backups, apps, nodes }: { backups: readonly Backup[]; apps: readonly App[]; nodes: readonly Node[] },
  master = '',
): PlannedRestore[] {
  const aliveNodes = nodes.filter(({ state }) => state === 'alive').map(({ name }) => name);
  const appCounts = new Map(
    aliveNodes.map((name) => [name, apps.filter((each) => each.master === name).length]),
  );
  const missing = backups.filter(({ app }) => !apps.some(({ name }) => name === app));
  return missing.map(({ app, at, bytes, node: uploader }) => {
    const [leastLoaded] = [...appCounts].toSorted(([, a], [, b]) => a - b)[0] ?? [];
    const node = master || (appCounts.has(uploader) ? uploader : leastLoaded);
    if (node === undefined)
      throw new CoveyError('refused', 'Cannot restore the apps: no node is alive.', {
        hint: 'Run `covey node list` to see the state of the nodes.',
      });
    appCounts.set(node, (appCounts.get(node) ?? 0) + 1);
    return { app, at, bytes, node };
  });
}

/** `covey backup restore --all`. */
export async function restoreAllApps(command: Command, options: Options): Promise<void> {
  assertCanConfirm(options);
  await withPeer(command, async (session) => {
    const restores = await listMissingApps(session, options);
    if (session.json) printJson({ coming: restores });
    else
      print(
        `${restoresText(restores)}\nTo restore users, tokens and secrets, run \`covey backup restore --consul\`.`,
      );
    if (restores.length === 0 || !(await shouldProceed(options, 'Restore these apps?', session))) return;
    await restoreApps(session, restores, options);
  });
}

/** @param isWanted omits backups before their apps are spread over the nodes */
export async function listMissingApps(
  { connection, signal }: CliSession,
  { at = '', master }: Options,
  isWanted: (backup: Backup) => boolean = () => true,
): Promise<PlannedRestore[]> {
  const [{ backups }, { apps }, { nodes }] = await Promise.all([
    connection.call(clusterMethods.Backups, { app: '', at }, { signal, deadline: BACKUP_STORE_TIMEOUT_MS }),
    connection.call(clusterMethods.Apps, {}, { signal }),
    connection.call(clusterMethods.Nodes, {}, { signal }),
  ]);
  return planRestores({ backups: backups.filter(isWanted), apps, nodes }, master);
}

/** Restores the apps one at a time, and returns those that have failed. The others are still restored. */
export async function restoreApps(
  session: CliSession,
  restores: readonly PlannedRestore[],
  { at = '', wait = false }: Options,
): Promise<string[]> {
  const failed: { app: string; code: string; message: string }[] = [];
  const requests = restores.map(({ app, node }) => ({ app, at, master: node, wait, fromBackup: true }));
  for (const { app, ...fields } of await withLinkTargetsFirst(requests, session)) {
    const request = { app, ...fields, requestId: randomUUID() };
    const failure = await restoreApp(request, session);
    if (failure) failed.push({ app, ...failure });
  }
  if (failed.length > 0) process.exitCode = EXIT_PROBLEMS;
  if (session.json) printJson({ failed });
  else print(`\nRestored ${restores.length - failed.length} of ${restores.length} apps.`);
  return failed.map(({ app }) => app);
}

/** Orders the restores so that each app follows the targets of its links, which its plan names. */
async function withLinkTargetsFirst<Request extends { app: string }>(
  requests: readonly Request[],
  { connection, signal }: CliSession,
): Promise<Request[]> {
  async function missingTargetsOf(request: Request): Promise<string[]> {
    const stream = connection.stream(clusterMethods.Restore, { ...request, planOnly: true }, { signal });
    // The restore itself reports why it cannot be planned.
    const messages = await Array.fromAsync(stream).catch(() => []);
    signal.throwIfAborted();
    return messages
      .flatMap((progress) => readProgressWarning(progress) ?? [])
      .flatMap(({ reason, subject = '' }) => (reason === 'link-target-missing' ? subject : []));
  }
  if (requests.length < 2) return [...requests];
  const [visited, ordered] = [new Set<Request>(), [] as Request[]];
  async function visit(request: Request): Promise<void> {
    if (visited.has(request)) return;
    visited.add(request);
    const targets = await missingTargetsOf(request);
    for (const target of requests.filter(({ app }) => targets.includes(app))) await visit(target);
    ordered.push(request);
  }
  for (const request of requests) await visit(request);
  return ordered;
}

async function restoreApp(
  request: { app: string; requestId: string },
  session: CliSession,
): Promise<{ code: string; message: string } | undefined> {
  const { signal, json, shorten } = session;
  if (!json) print(`\n${await shorten(request.app)}`);
  try {
    await runOperationOnPeer(session, clusterMethods.Restore, request);
    return undefined;
  } catch (thrown) {
    // After Ctrl-C, the error reports the outcome of the restore that was in progress.
    if (signal.aborted) throw thrown;
    const { code, message, hint } = asCoveyError(thrown);
    if (!json) print(sanitizeText(await shorten(`${request.app}: ${message}`)));
    if (!json && hint) print(sanitizeLine(await shorten(hint)));
    return { code, message };
  }
}

export function restoresText(restores: readonly PlannedRestore[]): string {
  const rows = restores.map(({ app, at, bytes, node }) => [
    ...[app, formatUtcTime(at), formatDuration(Date.now() - at), bytes === 0 ? '-' : formatSize(bytes), node],
  ]);
  return formatTable(
    ['APP', 'BACKUP OF', 'AGE', 'SIZE', 'TO'],
    rows,
    'Nothing to restore: no backed-up app is missing from the cluster.',
  );
}
