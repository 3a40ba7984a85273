import { findNamesUnderProject, hasProjectPrefix } from '../../../app/claims.ts';
import { projectOf } from '../../../app/identity.ts';
import { BACKUP_PREFIX } from '../../../app/keys.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { NameChange } from '../../../app/rename.ts';
import { reportedPeers } from '../../../cluster/node-support.ts';
import type { AppRecords } from '../../../cluster/records.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import { formerOwnerWrite } from '../../../engine/operations/ownership.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { publishedFactsOf } from '../../../observed/node-facts.ts';
import type { DeployDeps } from '../deploy/stages.ts';
import { newNameTakenError, renameRefusedError } from './refusals.ts';
import { findSecretsUnderNewName } from './secrets.ts';

interface RenamedApp {
  rename: NameChange;
  old: AppRecord;
  records: AppRecords;
}

const MAX_LISTED_LEFTOVERS = 5;

/**
 * Returns the nodes that take part in a rename.
 * @throws CoveyError `refused` if a node is down and has data under either name
 */
export async function findRenameNodes(
  { gossip, members }: Pick<DeployDeps, 'gossip' | 'members'>,
  { rename, old }: RenamedApp,
): Promise<string[]> {
  const peers = reportedPeers(gossip, await members());
  const nodes = peers.flatMap(({ member, isDown }) => (isDown ? [] : member.name));
  const hasData = (node: string) => {
    const state = gossip.states().get(node);
    const volumes = state ? publishedFactsOf(state).volumes : [];
    const projects = [rename.from, rename.to].map(projectOf);
    return volumes.some(({ volume }) => projects.some((project) => hasProjectPrefix(project, volume)));
  };
  const needed = [
    old.master,
    ...(old.slave ? [old.slave] : []),
    ...peers.map(({ member }) => member.name).filter(hasData),
  ];
  const down = needed.find((node) => !nodes.includes(node));
  if (down !== undefined)
    throw renameRefusedError(
      rename.from,
      `${down} is unreachable, and has volumes or snapshots that the rename affects`,
      `Start ${down}. If it is permanently lost, move the app away from it and remove it from the cluster.`,
    );
  return nodes;
}

/**
 * Checks that nothing exists under the new name that the app would inherit or overwrite.
 * @throws CoveyError `conflict`, which lists the leftovers unless the caller is a tenant
 */
export async function assertNewNameVacant(
  { kv, peer, vault, timeouts }: Pick<DeployDeps, 'kv' | 'peer' | 'vault' | 'timeouts'>,
  { rename, old, records, nodes }: RenamedApp & { nodes: readonly string[] },
  { tenant, signal }: Pick<AppOperation, 'tenant' | 'signal'>,
): Promise<void> {
  const { from, to } = rename;
  const owner = old.owner ?? undefined;
  const read = (key: string) => kv.get(key, { signal, consistent: true });
  const formerOwner = await read(formerOwnerWrite(to).key);
  if (owner !== undefined && formerOwner && formerOwner.value !== owner) throw newNameTakenError(to);

  const others = records.readable.filter(({ name }) => name !== from);
  const options = { signal: AbortSignal.any([signal, AbortSignal.timeout(timeouts.examine)]) };
  const onNodes = await Promise.all(
    nodes.map(async (node) => {
      const { names = [] } = await peer(node).ProjectNames({ project: projectOf(to) }, options);
      // The app's own containers may have fixed names that start with the new project.
      return names
        .filter((name) => !Object.values(old.ct).includes(name))
        .map((name) => `${name} on ${node}`);
    }),
  );
  const leftovers = [
    ...findNamesUnderProject({ name: to, record: old }, others).map(
      ({ kind, value, other }) => `${kind} ${value} of ${other.name}`,
    ),
    ...onNodes.flat(),
    ...(await findSecretsUnderNewName(vault, { from, to, owner }, signal)).map((name) => `secret ${name}`),
    ...((await read(`${BACKUP_PREFIX}${to}`)) ? ['backups'] : []),
  ];
  if (leftovers.length === 0) return;
  if (tenant) throw newNameTakenError(to);
  const more = leftovers.length > MAX_LISTED_LEFTOVERS ? ' and others' : '';
  throw new CoveyError(
    'conflict',
    `The app name ${to} is not available, because ${from} would inherit what another app or project has left under it: ${leftovers.slice(0, MAX_LISTED_LEFTOVERS).join(', ')}${more}.`,
    { hint: 'Choose another name, or remove these leftovers if you no longer need them.' },
  );
}
