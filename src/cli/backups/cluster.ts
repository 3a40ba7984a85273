import type { Command } from 'commander';
import type { RestoreClusterReply__Output as RestoreClusterReply } from '../../generated/covey/v1/RestoreClusterReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { ask } from '../ask.ts';
import { assertAnswerable, confirmed } from '../operate.ts';
import { listed, print, printJson, table, time } from '../output.ts';
import { withPeer } from '../session.ts';
import { BACKUP_STORE_TIMEOUT_MS } from './timeout.ts';

export async function backupCluster(command: Command): Promise<void> {
  await ask(
    command,
    clusterMethods.BackupCluster,
    {},
    ({ id, at, warnings }) =>
      [`Saved the cluster data in Consul as of ${time(at)} to backup ${id.slice(0, 8)}.`, ...warnings].join(
        '\n',
      ),
    { deadline: BACKUP_STORE_TIMEOUT_MS },
  );
}

interface Options {
  at?: string;
  overwrite?: boolean;
  plan?: boolean;
  yes?: boolean;
}

/** Shows what would come, asks, and has just that backup come back. */
export async function restoreCluster(command: Command, options: Options): Promise<void> {
  const { at = '', overwrite = false, plan = false, yes = false } = options;
  assertAnswerable({ plan, yes });
  await withPeer(command, async (session) => {
    const { connection, signal, json } = session;
    const call = (request: { at: string; id: string; planOnly: boolean }) =>
      connection.call(
        clusterMethods.RestoreCluster,
        { ...request, overwrite },
        { signal, deadline: BACKUP_STORE_TIMEOUT_MS },
      );
    const shown = await call({ at, id: '', planOnly: true });
    if (json && plan) return printJson(shown);
    if (!json) print(planText(shown, overwrite));
    const isNothing = !shown.parts.some((part) => comes(part, overwrite));
    if (plan || (!json && isNothing) || (!yes && !(await confirmed('Restore the cluster data?', session))))
      return;
    const done = await call({ at: '', id: shown.id, planOnly: false });
    if (json) printJson(done);
    else print(['Restored the cluster data.', ...done.warnings].join('\n'));
  });
}

type Part = RestoreClusterReply['parts'][number];

const comes = ({ kind, differs }: Part, overwrite: boolean): boolean =>
  kind !== 'app' && (!differs || overwrite);

function planText({ at, node, parts }: RestoreClusterReply, overwrite: boolean): string {
  const stays = (part: Part) => part.kind !== 'app' && !comes(part, overwrite);
  const rows = parts
    .filter(({ kind }) => kind !== 'app')
    .map((part) => {
      const { kind, name, differs, about } = part;
      return [
        kind,
        name,
        stays(part) ? 'stays' : differs ? 'will be overwritten' : 'will be restored',
        about,
      ];
    });
  const apps = parts.filter(({ kind }) => kind === 'app').map(({ name }) => name);
  return [
    `Backup from ${time(at)}, uploaded by ${node}`,
    table(['WHAT', 'NAME', '', ''], rows, 'Nothing to restore: the cluster already has this data.'),
    ...(parts.some(stays)
      ? ['Entries that differ from the backup are not changed. Pass `--overwrite` to replace them.']
      : []),
    ...(apps.length > 0
      ? [listed('These apps are missing. Restore them with `covey restore --all --from-backup`:', apps)]
      : []),
  ].join('\n');
}
