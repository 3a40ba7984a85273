import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { readIfExists, writeNewFile } from '../../lib/files.ts';
import { localClusterDir } from '../clusters.ts';
import { assertCanConfirm, type ConfirmationOptions, shouldProceed } from '../operate.ts';
import { isJson } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { caDigestOf } from './cluster-ca.ts';
import { listClusterMembers, openClusterClient } from './cluster-client.ts';
import { installerMessages } from './installer.ts';
import { type ClusterIdentity, type InspectedMachine, inspectAsRoot, inspectNode } from './inventory.ts';
import { localState } from './local-state.ts';
import { onAllMachines } from './parallel.ts';
import { createSetupReporter } from './reporter.ts';
import type { SshMachine } from './ssh.ts';

export interface UninstallOptions extends ConfirmationOptions {
  deleteData?: boolean;
}

interface Removal {
  machines: InspectedMachine[];
  isWholeCluster: boolean;
}

/** The destinations of an unfinished removal of the whole cluster, whose peers may be gone. */
const unfinishedRemoval = (cluster: string) => localState(cluster, 'uninstall.json', z.array(z.string()));

/** Removes covey from all nodes, or from former nodes. An interrupted run resumes when it is repeated. */
export async function uninstall(
  targets: readonly string[],
  { deleteData = false, plan = false, yes = false }: UninstallOptions,
  command: Command,
  signal: AbortSignal,
): Promise<void> {
  assertCanConfirm({ plan, yes });
  const json = isJson(command);
  const client = await openClusterClient(command);
  const { cluster } = client;
  const unfinished = await unfinishedRemoval(cluster).read();
  const removal = unfinished
    ? await resumeRemoval(unfinished, targets, signal)
    : await planRemoval(client, targets, signal);
  const { machines, isWholeCluster } = removal;
  assertSameCluster(client, machines);
  const destinations = machines.map(({ machine }) => machine.target);
  if (json) printJson({ cluster, machines: destinations, wholeCluster: isWholeCluster, deleteData });
  else for (const line of planLines(cluster, removal, deleteData)) print(sanitizeLine(line));
  const session = { signal, shorten: async (text: string) => text };
  if (!(await shouldProceed({ plan, yes }, 'Uninstall covey?', session))) return;

  const reporter = createSetupReporter(json);
  const source = machines.find(({ facts }) => facts.containers.includes('covey-consul'));
  if (isWholeCluster && !unfinished && source) {
    reporter.note(
      `Saved the records and secrets in ${await exportClusterState(cluster, source.machine, signal)}.`,
    );
    await unfinishedRemoval(cluster).write(destinations);
  }
  // The script is sent along, because a node whose setup failed may not have it.
  const script = await readFile(new URL('../../../node/uninstall.sh', import.meta.url), 'utf8');
  // All apps stop while every node is still up, so that none is killed for a lost lease or fails over.
  for (const { flag, ...step } of [
    { name: 'apps', about: 'stop the apps', flag: '--stop-apps' },
    { name: 'uninstall', about: 'remove covey', flag: deleteData ? '--delete-data' : '--keep-data' },
  ]) {
    await onAllMachines(machines, ({ machine, facts }) =>
      createSetupReporter(json, facts.node.name || machine.target).step(
        { ...step, isDone: false },
        (onProgress) =>
          machine.run(['sh', '-c', script, 'uninstall.sh', flag], {
            label: '`node/uninstall.sh`',
            signal,
            onLine: installerMessages(onProgress),
          }),
      ),
    );
  }
  if (isWholeCluster) await deleteLocalKeys(client);
  reporter.note(`Removed covey from ${destinations.join(', ')}.`);
}

async function planRemoval(
  client: Awaited<ReturnType<typeof openClusterClient>>,
  targets: readonly string[],
  signal: AbortSignal,
): Promise<Removal> {
  const members = await listClusterMembers(client, signal);
  if (targets.length === 0) {
    const hint =
      'To use other SSH destinations, list all nodes in the command. Remove a lost node with `covey node remove NODE` first.';
    return {
      machines: await onAllMachines(members, (node) => inspectNode(client, node, hint, signal)),
      isWholeCluster: true,
    };
  }
  const machines = await onAllMachines(targets, (target) => inspectAsRoot(target, signal));
  const listed = members.filter(({ name }) => machines.some(({ facts }) => facts.node.name === name));
  const [member] = listed;
  if (member === undefined || listed.length === members.length)
    return { machines, isWholeCluster: member !== undefined };
  throw new CoveyError('refused', `${member.name} is still a member of the cluster ${client.cluster}.`, {
    hint: `Run \`covey node drain ${member.name} --replicas\` and \`covey node leave ${member.name}\` first. To remove the whole cluster, list all nodes or none.`,
  });
}

async function resumeRemoval(
  unfinished: readonly string[],
  targets: readonly string[],
  signal: AbortSignal,
): Promise<Removal> {
  const selected = targets.length > 0 ? targets : unfinished;
  return {
    machines: await onAllMachines(selected, (target) => inspectAsRoot(target, signal)),
    isWholeCluster: unfinished.every((target) => selected.includes(target)),
  };
}

/** A machine without node settings is accepted: its removal or its installation was interrupted. */
function assertSameCluster(
  { cluster, caDigest }: ClusterIdentity,
  machines: readonly InspectedMachine[],
): void {
  const foreign = machines.find(({ facts }) => facts.node.name !== '' && facts.caDigest !== caDigest);
  if (foreign === undefined) return;
  throw new CoveyError('refused', `${foreign.machine.target} does not belong to the cluster ${cluster}.`, {
    hint: 'Check the destination, or select another cluster with `--cluster`.',
  });
}

const planLines = (cluster: string, { machines, isWholeCluster }: Removal, deleteData: boolean): string[] => [
  `This removes covey, its settings and its keys from ${machines.map(({ machine }) => machine.target).join(', ')}.`,
  ...(isWholeCluster
    ? [
        `All apps of the cluster ${cluster} stop, and its CA key is deleted from this machine. DNS records and backups stay.`,
      ]
    : []),
  deleteData
    ? 'All volumes, snapshots and release directories on these machines are DELETED.'
    : 'Volumes, snapshots and release directories stay on these machines.',
];

/** The retained databases and the backups are useless without their passwords. Returns the directory. */
async function exportClusterState(
  cluster: string,
  machine: SshMachine,
  signal: AbortSignal,
): Promise<string> {
  const directory = join(
    localClusterDir('uninstalled', cluster),
    new Date().toISOString().replaceAll(':', ''),
  );
  const exports = {
    'consul.json': ['docker', 'exec', 'covey-consul', 'consul', 'kv', 'export', '-stale'],
    'secret-keys.json': ['sh', '-c', '[ ! -e "$0" ] || cat "$0"', '/var/lib/covey/secret-keys.json'],
  };
  for (const [name, argv] of Object.entries(exports)) {
    const text = await machine.run(argv, { label: `The export of ${name}`, signal });
    if (text !== '') await writeNewFile(join(directory, name), text, { mode: 0o600, overwrite: false });
  }
  return directory;
}

async function deleteLocalKeys({ cluster, caDigest }: ClusterIdentity): Promise<void> {
  await unfinishedRemoval(cluster).remove();
  for (const kind of ['authorities', 'clusters'] as const) {
    const directory = localClusterDir(kind, cluster);
    // With `--peer` and `--tls-dir`, the saved cluster can be another one.
    if (caDigestOf((await readIfExists(join(directory, 'ca.pem'))) ?? '') !== caDigest) continue;
    await rm(localClusterDir('machines', cluster), { recursive: true, force: true });
    await rm(directory, { recursive: true });
  }
}
