import type { Command } from 'commander';
import type { RestoreClusterReply__Output as RestoreClusterReply } from '../../generated/covey/v1/RestoreClusterReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { assertCanConfirm, type ConfirmationOptions, shouldProceed } from '../operate.ts';
import { formatTable, formatTitledList, formatUtcTime, print, printJson } from '../output.ts';
import { withPeer } from '../session.ts';
import { BACKUP_STORE_TIMEOUT_MS } from './timeout.ts';

export async function runClusterBackup(command: Command): Promise<void> {
  await callAndPrint(
    command,
    clusterMethods.BackupCluster,
    {},
    ({ id, at, warnings }) =>
      [
        `Saved the cluster data in Consul as of ${formatUtcTime(at)} to backup ${id.slice(0, 8)}.`,
        ...warnings,
      ].join('\n'),
    { deadline: BACKUP_STORE_TIMEOUT_MS },
  );
}

interface Options extends ConfirmationOptions {
  at?: string;
  overwrite?: boolean;
}

/** Shows the plan, asks for confirmation, and restores exactly the backup that was shown. */
export async function runClusterRestore(command: Command, options: Options): Promise<void> {
  const { at = '', overwrite = false, plan = false } = options;
  assertCanConfirm(options);
  await withPeer(command, async (session) => {
    const { connection, signal, json } = session;
    const call = (request: { at: string; id: string; planOnly: boolean }) =>
      connection.call(
        clusterMethods.RestoreCluster,
        { ...request, overwrite },
        { signal, deadline: BACKUP_STORE_TIMEOUT_MS },
      );
    const planned = await call({ at, id: '', planOnly: true });
    if (json && plan) return printJson(planned);
    if (!json) print(clusterDataText(planned, overwrite));
    const hasNothingToRestore = !planned.parts.some((part) => willBeRestored(part, overwrite));
    if (!json && hasNothingToRestore) return;
    if (!(await shouldProceed(options, 'Restore the cluster data?', session))) return;
    const result = await call({ at: '', id: planned.id, planOnly: false });
    if (json) printJson(result);
    else print(['Restored the cluster data.', ...result.warnings].join('\n'));
  });
}

type Part = RestoreClusterReply['parts'][number];

const willBeRestored = ({ kind, differs }: Part, overwrite: boolean): boolean =>
  kind !== 'app' && (!differs || overwrite);

export function clusterDataText({ at, node, parts }: RestoreClusterReply, overwrite: boolean): string {
  const isSkipped = (part: Part) => part.kind !== 'app' && !willBeRestored(part, overwrite);
  const rows = parts
    .filter(({ kind }) => kind !== 'app')
    .map((part) => {
      const { kind, name, differs, about: description } = part;
      return [
        kind,
        name,
        isSkipped(part) ? 'stays' : differs ? 'will be overwritten' : 'will be restored',
        description,
      ];
    });
  const apps = parts.filter(({ kind }) => kind === 'app').map(({ name }) => name);
  return [
    `Backup from ${formatUtcTime(at)}, uploaded by ${node}`,
    formatTable(['WHAT', 'NAME', '', ''], rows, 'Nothing to restore: the cluster already has this data.'),
    ...(parts.some(isSkipped)
      ? [
          'Entries that differ from the backup are not changed. To replace them, run `covey backup restore --consul --overwrite`.',
        ]
      : []),
    ...(apps.length > 0
      ? [formatTitledList('These apps are missing. Restore them with `covey backup restore --all`:', apps)]
      : []),
  ].join('\n');
}
