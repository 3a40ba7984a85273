import { lookup } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { parseSize } from '../../access/sizes.ts';
import { CoveyError } from '../../lib/errors.ts';
import { DEFAULT_PEER_PORT } from '../../rpc/dial.ts';
import { listSavedClusters, selectedClusterName } from '../clusters.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { type ClusterCa, clusterCaDir, createClusterCa, openClusterCa } from './cluster-ca.ts';
import { type MachineFacts, parseMachineFacts } from './facts.ts';
import { archiveNodeFiles } from './files.ts';
import { fetchClusterNodes, findReachableAddress } from './join.ts';
import { type PreflightResult, runPreflightChecks, WITNESS_STORE_BYTES } from './preflight.ts';
import { createSetupReporter } from './reporter.ts';
import { createSshMachine, resolveSshHost, sshHostOf } from './ssh.ts';
import { isRunningNode, planNodeSetup } from './steps.ts';

/** Options of `covey cluster init` and `add`. */
export interface NodeSetupOptions {
  name?: string;
  address?: string;
  storeSize?: string;
  zone?: string;
  witness?: boolean;
  certificates?: 'acme' | 'internal';
  cluster?: string;
  dryRun?: boolean;
  json: boolean;
}

const nowSeconds = () => Date.now() / 1000;

/** `init` creates a cluster, `add` adds a node, and `upgrade` installs this version on a node. */
export type NodeSetupAction = 'init' | 'add' | 'upgrade';

/**
 * Sets up a machine as a node, or upgrades a node. All checks run before anything changes. An
 * interrupted run resumes when it is repeated.
 */
export async function setUpNode(
  action: NodeSetupAction,
  target: string,
  options: NodeSetupOptions,
  signal: AbortSignal,
): Promise<void> {
  const machine = createSshMachine(target);
  const reporter = createSetupReporter(options.json);
  const storeSize =
    options.storeSize === undefined ? undefined : parseStoreSize(options.storeSize, options.witness);
  const cluster = (await selectedClusterName(options.cluster)) ?? 'default';
  const dir = clusterCaDir(cluster);
  const existingCa = await openClusterCa(dir);
  const peers = (await listSavedClusters()).find(({ name }) => name === cluster)?.peers ?? [];
  const nodes = action === 'init' ? [] : await existingNodes(action, cluster, peers, existingCa, signal);
  const files = await archiveNodeFiles();

  const inspectionStartedAt = nowSeconds();
  const input = await readFile(new URL('../../../node/inspect.sh', import.meta.url));
  const alive = nodes.flatMap(({ isAlive, address }) => (isAlive ? [address] : []));
  const argv = ['sh', '-s', '--', ...alive];
  const facts = parseMachineFacts(
    target,
    await machine.run(argv, { label: 'The inspection script', signal, input }),
  );
  const preflight = runPreflightChecks(facts, {
    name: options.name,
    address: options.address,
    storeSize,
    zone: options.zone,
    isWitness: options.witness,
    nodes,
    caDigest: existingCa?.digest,
    inspectionStartedAt,
    inspectionFinishedAt: nowSeconds(),
  });
  const node = { name: preflight.name, address: preflight.address };
  const addresses = action === 'add' ? nodes.map(({ address }) => address) : peers.map(sshHostOf);
  const candidateAddresses = await listCandidateAddresses(node.address, await resolveSshHost(target, signal));
  // The preflight checks already report an address that does not belong to the machine.
  const isMachineAddress = facts.addresses.includes(node.address);
  const reachable = isMachineAddress ? await findReachableAddress(candidateAddresses) : node.address;
  const cliAddress = reachable ?? node.address;
  const otherAddresses = addresses.filter((address) => address !== node.address && address !== cliAddress);
  const problems = [
    ...preflight.problems,
    ...findClusterConflicts(action, facts, { ...preflight, cliAddress }, { cluster, existingCa, peers }),
    // An upgrade can do its work without reaching the API port.
    ...(reachable === undefined && action !== 'upgrade' ? [unreachableApiProblem(candidateAddresses)] : []),
  ];
  reporter.machine(facts, preflight);

  const createCaStep = {
    name: 'authority',
    about: `create the cluster's CA and gossip key in ${dir}`,
    isDone: existingCa !== undefined,
  };
  // If the CLI reaches the new node at a different address than the nodes do, assume the same for
  // the existing nodes, and keep their saved addresses.
  const usesNodeAddresses = action === 'add' && cliAddress === node.address;
  const existingPeers = usesNodeAddresses
    ? otherAddresses.map((address) => `${address}:${DEFAULT_PEER_PORT}`)
    : peers;
  const steps = planNodeSetup({
    cluster,
    machine,
    facts,
    node,
    cliAddress,
    otherAddresses,
    files,
    signal,
    peers: [...new Set([...existingPeers, `${cliAddress}:${DEFAULT_PEER_PORT}`])],
    isUpgrade: action === 'upgrade',
    storeSize: options.storeSize,
    zone: options.zone,
    isWitness: options.witness,
  });
  if (options.dryRun) {
    if (problems.length > 0) process.exitCode = EXIT_PROBLEMS;
    const planned = [createCaStep, ...steps].map(({ name, about, isDone }) => ({ name, about, isDone }));
    return reporter.plan(planned, problems);
  }
  if (problems.length > 0) {
    const description = action === 'upgrade' ? `upgrade ${target}` : `set up ${target} as a node`;
    throw new CoveyError('refused', `Cannot ${description}:\n  ${problems.join('\n  ')}`, {
      hint: 'Nothing was changed. Fix these problems, then run the command again.',
    });
  }
  if (existingCa) reporter.alreadyDone(createCaStep);
  const ca =
    existingCa ??
    (await reporter.step(createCaStep, () => createClusterCa(dir, node.address, options.certificates ?? '')));
  for (const step of steps) {
    if (step.isDone) reporter.alreadyDone(step);
    else await reporter.step(step, (onProgress) => step.run(ca, onProgress));
  }
  reporter.finished(cluster, node, (await selectedClusterName()) === cluster);
}

/**
 * Returns the addresses at which the CLI may reach a node: its own, and the one that SSH connects
 * to. They differ behind a NAT or with `--address`.
 */
export async function listCandidateAddresses(address: string, destination: string): Promise<string[]> {
  // A failed lookup is ignored: the name may resolve only on an SSH proxy.
  const resolved = await lookup(destination, { family: 4 }).catch(() => undefined);
  return [...new Set([address, resolved?.address ?? address])];
}

export const unreachableApiProblem = (candidateAddresses: readonly string[]): string =>
  `The CLI cannot reach the API port ${DEFAULT_PEER_PORT} at ${candidateAddresses.join(' or ')}. ` +
  'Open the port in the firewalls, connect through a VPN, or run the command from a machine in the same network that will not be a node.';

/** `covey doctor` always reports a smaller store as too full, except on a witness. */
const MIN_STORE_BYTES = 2 * 1024 ** 3;

/** Parses a size such as `200G` into bytes, as `truncate` does. Errors: `invalid`. */
export function parseStoreSize(text: string, isWitness = false): number {
  const bytes = /^[1-9]\d{0,5}[MGT]$/.test(text) ? parseSize(text) : 0;
  if (bytes >= (isWitness ? WITNESS_STORE_BYTES : MIN_STORE_BYTES)) return bytes;
  throw new CoveyError('invalid', `"${text}" is not a valid size for the volume store.`, {
    hint: 'Set `--store-size` to a whole number with M, G or T, such as 200G. The minimum is 2G, or 256M for a witness.',
  });
}

/** Returns the problems that arise from the action and the cluster, not from the machine alone. */
export function findClusterConflicts(
  action: NodeSetupAction,
  facts: Pick<MachineFacts, 'files' | 'caDigest' | 'containers'>,
  {
    address,
    isNode,
    cliAddress = address,
  }: Pick<PreflightResult, 'address' | 'isNode'> & { cliAddress?: string },
  context: {
    cluster: string;
    existingCa: Pick<ClusterCa, 'firstNodeAddress' | 'dir'> | undefined;
    peers: readonly string[];
  },
): string[] {
  const { cluster, existingCa, peers } = context;
  const problems: string[] = [];
  const hasOthers = peers.some((peer) => ![address, cliAddress].includes(sshHostOf(peer)));
  if (action === 'init' && existingCa === undefined && peers.length > 0)
    problems.push(
      `The cluster ${cluster} already exists and was created elsewhere. To create another cluster, pass \`--cluster NAME\`.`,
    );
  // A first node that lost its disk would create a second cluster next to the other nodes. To
  // rejoin them, it needs the addresses that they use among themselves, which only `add` fetches.
  const cannotRejoin = !isNode || (cliAddress !== address && !isRunningNode(facts));
  if (
    action === 'init' &&
    existingCa &&
    (existingCa.firstNodeAddress !== address || (hasOthers && cannotRejoin))
  )
    problems.push(clusterExistsProblem(cluster, existingCa));
  if (action === 'upgrade' && !isNode)
    problems.push(`The machine is not a node of the cluster ${cluster}. Add it with \`covey cluster add\`.`);
  // The package would overwrite the clone.
  if (isNode && facts.files === 'other' && (action === 'upgrade' || !isRunningNode(facts)))
    problems.push(
      'The node was installed from a clone of covey. Upgrade it manually (docs/guides/nodes.md, "Upgrade").',
    );
  return problems;
}

async function existingNodes(
  action: NodeSetupAction,
  cluster: string,
  peers: readonly string[],
  existingCa: ClusterCa | undefined,
  signal: AbortSignal,
): ReturnType<typeof fetchClusterNodes> {
  if (existingCa !== undefined && peers.length > 0)
    // An upgrade queries no peer, because it may be needed to repair the only one.
    return action === 'upgrade' ? [] : fetchClusterNodes(peers, await existingCa.operator(), signal);
  throw new CoveyError(
    'not-found',
    `The cluster ${cluster} was not created from this machine, or its setup did not finish.`,
    {
      hint: 'Run `covey cluster init` to create the cluster or finish its setup. To add a node to a manually installed cluster, use `covey ca bundle` (docs/guides/nodes.md).',
    },
  );
}

const clusterExistsProblem = (
  cluster: string,
  { firstNodeAddress, dir }: Pick<ClusterCa, 'firstNodeAddress' | 'dir'>,
) =>
  `The cluster ${cluster} already exists, with ${firstNodeAddress} as its first node. Add the machine with \`covey cluster add\`, or create another cluster with \`--cluster NAME\`. ` +
  `If the node at ${firstNodeAddress} was never used, move ${dir} to another path. Do not delete it: it contains the only copy of the CA key.`;
