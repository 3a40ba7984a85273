// `covey cluster restore`: sets up empty servers, and restores everything from a backup store.

import type { Command } from 'commander';
import { isInPeerImage } from '../../config/cli-environment.ts';
import type { RestoreClusterReply__Output as RestoreClusterReply } from '../../generated/covey/v1/RestoreClusterReply.ts';
import { formatDuration } from '../../lib/durations.ts';
import { CoveyError, ignoreCode } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { type NodeSetupOptions, setUpNodes } from '../cluster/set-up.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { assertCanConfirm, shouldProceed } from '../operate.ts';
import { isJson } from '../options.ts';
import { formatTitledList, formatUtcTime, print, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, interruptible, withPeer } from '../session.ts';
import { clusterDataText } from './cluster.ts';
import { listMissingApps, type PlannedRestore, restoreApps, restoresText } from './restore-all.ts';
import { readStoreSecrets } from './store.ts';
import { BACKUP_STORE_TIMEOUT_MS } from './timeout.ts';

interface Options extends Omit<NodeSetupOptions, 'json'> {
  at?: string;
  yes?: boolean;
}

/** What a restore brings back, and what it leaves out. */
interface ClusterRestorePlan {
  /** Undefined if the store has no backup of the users and settings. */
  data: RestoreClusterReply | undefined;
  restores: PlannedRestore[];
  /** The apps with a backup that no longer existed when `data` was saved. */
  destroyed: string[];
  /** The apps that existed then, but have no backup. */
  withoutBackup: string[];
}

const limitsOf = ({ signal }: CliSession) => ({ signal, deadline: BACKUP_STORE_TIMEOUT_MS });

/** Each phase skips what an earlier run has done, so the command can be repeated. */
export async function restoreCluster(
  url: string,
  machines: readonly string[],
  command: Command,
): Promise<void> {
  const options = command.optsWithGlobals<Options>();
  const json = isJson(command);
  if (machines.length > 0 && isInPeerImage())
    throw new CoveyError('refused', 'A node cannot set up servers, because it must not have the CA key.', {
      hint: 'Run the command on your own machine, or omit the servers to restore into this cluster.',
    });
  assertCanConfirm(options);
  const secrets = await interruptible((signal) => readStoreSecrets(url, signal));
  if (machines.length > 0) {
    // The ACME email is among the restored settings.
    const cluster = await interruptible((signal) =>
      setUpNodes('init', machines, { ...options, acmeEmail: '', json }, signal),
    );
    // This takes precedence over `COVEY_PEERS` and `COVEY_TOKEN`, which may still name the lost cluster.
    command.parent?.parent?.setOptionValue('cluster', cluster);
  }
  await withPeer(command, async (session) => {
    const isAdopted = await openStore(session, { url, ...secrets });
    const plan = await planClusterRestore(session, options);
    if (json) printJson(plan);
    else print(planText(plan));
    const question =
      'Restore all this, and take over the backup store? The old cluster can then no longer write to it.';
    if (!(await shouldProceed(options, question, session))) return;

    const { connection } = session;
    const restored =
      plan.data &&
      (await connection.call(clusterMethods.RestoreCluster, { id: plan.data.id }, limitsOf(session)));
    const failed = await restoreApps(session, plan.restores, options);
    // Until now nothing was written, so a repeated run finds the old cluster's last backup of its settings.
    const adopted = isAdopted
      ? undefined
      : await connection.call(clusterMethods.SetBackupStore, { adopt: true }, limitsOf(session));
    const warnings = [...(restored?.warnings ?? []), ...(adopted?.warnings ?? [])];
    if (plan.withoutBackup.length > 0) process.exitCode = EXIT_PROBLEMS;
    if (json) printJson({ warnings });
    else
      print(
        [...warnings.map((each) => `warning: ${sanitizeLine(each)}`), ...summaryLines(plan, failed)].join(
          '\n',
        ),
      );
  });
}

/**
 * Lets the cluster read the store. Returns true if the store is its own already.
 * @throws CoveyError `refused` if the cluster writes to another store
 */
async function openStore(session: CliSession, store: { url: string }): Promise<boolean> {
  const { connection, signal } = session;
  const current = await connection.call(clusterMethods.BackupStore, {}, { signal });
  if (current.url === '' || current.readOnly) {
    await connection.call(clusterMethods.SetBackupStore, { ...store, readOnly: true }, limitsOf(session));
    return false;
  }
  if (current.url === store.url) return true;
  throw new CoveyError('refused', `This cluster is backed up to ${current.url}, so it is not a new one.`, {
    hint: 'Name empty servers after the URL, and a new name with `--cluster`. To move single apps here, see docs/guides/move-cluster.md.',
  });
}

async function planClusterRestore(session: CliSession, { at = '' }: Options): Promise<ClusterRestorePlan> {
  const data = await session.connection
    .call(clusterMethods.RestoreCluster, { at, planOnly: true }, limitsOf(session))
    .catch(ignoreCode('not-found'));
  const expected = data?.parts.flatMap(({ kind, name }) => (kind === 'app' ? name : [])) ?? [];
  // An app with a later backup may have been created since.
  const existed = (backup: { app: string; at: number }) =>
    data === undefined || expected.includes(backup.app) || backup.at >= data.at;
  const all = await listMissingApps(session, { at });
  const restores = all.every(existed) ? all : await listMissingApps(session, { at }, existed);
  return {
    data,
    restores,
    destroyed: all.flatMap((each) => (existed(each) ? [] : each.app)),
    withoutBackup: expected.filter((name) => !all.some(({ app }) => app === name)),
  };
}

const listIfAny = (title: string, apps: readonly string[]): string[] =>
  apps.length > 0 ? [formatTitledList(title, apps)] : [];

function planText({ data, restores, destroyed, withoutBackup }: ClusterRestorePlan): string {
  return [
    data
      ? clusterDataText({ ...data, parts: data.parts.filter(({ kind }) => kind !== 'app') }, false)
      : 'The store has no backup of the users and settings.',
    restoresText(restores),
    ...listIfAny(
      'The cluster no longer had these apps. To restore one, run `covey backup restore APP`:',
      destroyed,
    ),
    ...listIfAny('These apps have no backup, and are not restored:', withoutBackup),
  ].join('\n\n');
}

function summaryLines({ restores }: ClusterRestorePlan, failed: readonly string[]): string[] {
  const [oldest] = restores.filter(({ app }) => !failed.includes(app)).toSorted((a, b) => a.at - b.at);
  return [
    ...(oldest
      ? [
          `The oldest data is that of ${oldest.app}, from ${formatUtcTime(oldest.at)}, ${formatDuration(Date.now() - oldest.at)} ago.`,
        ]
      : []),
    ...listIfAny('These apps have failed. To try one again, run `covey backup restore APP`:', failed),
    'The backup store now belongs to this cluster. Point DNS at its servers, and run `covey status`.',
  ];
}
