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
      [`Consul's data of ${time(at)} is in the backup ${id.slice(0, 8)}.`, ...warnings].join('\n'),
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
    if (plan || (!json && isNothing) || (!yes && !(await confirmed('Bring it back?', session)))) return;
    const done = await call({ at: '', id: shown.id, planOnly: false });
    if (json) printJson(done);
    else print(['It is back.', ...done.warnings].join('\n'));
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
      return [kind, name, stays(part) ? 'stays' : differs ? 'is written over' : 'comes back', about];
    });
  const apps = parts.filter(({ kind }) => kind === 'app').map(({ name }) => name);
  return [
    `Backup of ${time(at)}, by ${node}`,
    table(['WHAT', 'NAME', '', ''], rows, 'The cluster has all that is in it.'),
    ...(parts.some(stays) ? ['What differs stays, unless you say --overwrite.'] : []),
    ...(apps.length > 0 ? [listed('Apps that are gone: covey restore --all --from-backup', apps)] : []),
  ].join('\n');
}
