import { CoveyError } from '../../lib/errors.ts';
import { DEFAULT_PEER_PORT } from '../../rpc/dial.ts';
import { listSavedClusters, selectedClusterName } from '../clusters.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { sanitizeLine } from '../output.ts';
import { assertAcmeEmail, promptForAcmeEmail, storeAcmeEmail } from './acme-email.ts';
import {
  type Candidate,
  findClusterConflicts,
  findDuplicates,
  inspectCandidate,
  type NodeSetupAction,
  parseStoreSize,
  valuesPerMachine,
} from './candidates.ts';
import { type ClusterCa, clusterCaDir, createClusterCa, openClusterCa } from './cluster-ca.ts';
import { type ConnectivityOptions, testConnectivity } from './connectivity.ts';
import { archiveNodeFiles, type NodeFiles } from './files.ts';
import { findClusterFirewall } from './firewall/joining.ts';
import { sshDestinationOf } from './inventory.ts';
import { fetchClusterNodes } from './join.ts';
import { onAllMachines } from './parallel.ts';
import { sharePeerImage } from './peer-image.ts';
import { findPullLimitProblems } from './pull-limit.ts';
import { createSetupReporter, type SetupReporter } from './reporter.ts';
import { createSshMachine, sshHostOf } from './ssh.ts';
import { isRunningNode, planNodeSetup } from './steps.ts';
import { findVersionProblems } from './versions.ts';

/** Options of `covey cluster init` and `add`. */
export interface NodeSetupOptions {
  name?: string;
  address?: string;
  identity?: string;
  storeSize?: string;
  zone?: string;
  witness?: boolean;
  certificates?: 'acme' | 'internal';
  acmeEmail?: string;
  cluster?: string;
  plan?: boolean;
  json: boolean;
}

const MAX_MACHINES = 50;
const EMAIL_STEP = { name: 'settings', about: 'store the ACME email in the cluster', isDone: false };

/** The command, and the cluster as it was before the command. */
interface SetupContext {
  action: NodeSetupAction;
  options: NodeSetupOptions;
  cluster: string;
  existingCa: ClusterCa | undefined;
  /** The peers that the CLI has saved. */
  peers: readonly string[];
  nodes: Awaited<ReturnType<typeof fetchClusterNodes>>;
  members: ConnectivityOptions['members'];
  files: NodeFiles;
  signal: AbortSignal;
}

interface PlannedMachine extends Candidate {
  steps: ReturnType<typeof planNodeSetup>;
  reporter: SetupReporter;
}

/**
 * Sets up machines as nodes, or upgrades one node. All checks run on all machines before anything
 * changes. An interrupted run resumes when it is repeated. Returns the name of the cluster.
 */
export async function setUpNodes(
  action: NodeSetupAction,
  targets: readonly string[],
  options: NodeSetupOptions,
  signal: AbortSignal,
): Promise<string> {
  assertAcmeEmail(options.acmeEmail ?? '');
  const requests = parseRequests(targets, options);
  const cluster = (await selectedClusterName(options.cluster)) ?? 'default';
  const dir = clusterCaDir(cluster);
  const existingCa = await openClusterCa(dir);
  const peers = (await listSavedClusters()).find(({ name }) => name === cluster)?.peers ?? [];
  const nodes = action === 'init' ? [] : await existingNodes(action, cluster, peers, existingCa, signal);
  const context = {
    action,
    options,
    cluster,
    existingCa,
    peers,
    nodes,
    members: await liveMembers(cluster, nodes),
    files: await archiveNodeFiles(),
    signal,
  };
  const firewall = await findClusterFirewall(
    context.members.map(({ machine }) => machine),
    // Scripts parse the output of `--plan --json` as one object.
    (message) => process.stderr.write(`warning: ${sanitizeLine(message)}\n`),
    signal,
  );
  const machines = planMachines(
    await inspectAll(requests, context, { skipsNodePorts: firewall !== undefined }),
    context,
  );

  const createCaStep = {
    name: 'authority',
    about: `create the cluster's CA and gossip key in ${dir}`,
    isDone: existingCa !== undefined,
  };
  for (const [index, machine] of machines.entries()) {
    machine.reporter.machine(machine.facts, machine);
    if (!options.plan) continue;
    if (machine.problems.length > 0) process.exitCode = EXIT_PROBLEMS;
    const steps = [...(index === 0 ? [createCaStep] : []), ...machine.steps];
    machine.reporter.plan(
      steps.map(({ name, about, isDone }) => ({ name, about, isDone })),
      machine.problems,
    );
  }
  if (options.plan) return cluster;
  assertNoProblems(action, machines);
  if (firewall) {
    // The machines cannot test the nodes' ports until they are admitted, which expires if they do not join.
    for (const { address } of machines) await firewall.admit(address);
    assertNoProblems(action, await inspectAll(requests, context, { skipsNodePorts: false }));
  }
  // The CLI saves its first peer after the email is stored, so a resumed run asks only if it has to.
  const asksForEmail = peers.length === 0 && options.certificates !== 'internal' && !options.json;
  const email = options.acmeEmail ?? (asksForEmail ? await promptForAcmeEmail(signal) : '');

  const reporter = createSetupReporter(options.json);
  if (existingCa) reporter.alreadyDone(createCaStep);
  const createCa = () => createClusterCa(dir, machines[0]?.address ?? '', options.certificates ?? '');
  const ca = existingCa ?? (await reporter.step(createCaStep, createCa));
  await onAllMachines(machines, (machine) => runSteps(machine, ['files', 'packages', 'image'], ca));
  // The first node of a cluster has to elect itself before the others can join.
  for (const group of action === 'init' ? [machines.slice(0, 1), machines.slice(1)] : [machines]) {
    await onAllMachines(group, (machine) => runSteps(machine, ['node', 'health'], ca));
    for (const machine of group) {
      if (email !== '' && machine === machines[0])
        await reporter.step(EMAIL_STEP, async () =>
          storeAcmeEmail(email, machine.cliAddress, await ca.operator(), signal),
        );
      await runSteps(machine, ['access'], ca);
      await firewall?.extendTo(machine.machine);
    }
  }
  for (const machine of machines)
    reporter.finished(cluster, machine, (await selectedClusterName()) === cluster);
  return cluster;
}

type MachineRequest = Pick<Candidate, 'machine' | 'zone'> & {
  name: string | undefined;
  address: string | undefined;
  storeSize: number | undefined;
};

function parseRequests(targets: readonly string[], options: NodeSetupOptions): MachineRequest[] {
  if (targets.length > MAX_MACHINES)
    throw new CoveyError('invalid', `A cluster can have at most ${MAX_MACHINES} nodes.`, {
      hint: 'Divide the machines among several clusters with `--cluster NAME`.',
    });
  const valuesOf = (option: 'name' | 'address' | 'zone') =>
    valuesPerMachine(option, options[option], targets.length);
  return targets.map((target, index) => ({
    machine: createSshMachine(target),
    name: valuesOf('name')[index],
    address: valuesOf('address')[index],
    zone: valuesOf('zone')[index],
    storeSize:
      options.storeSize === undefined ? undefined : parseStoreSize(options.storeSize, options.witness),
  }));
}

function liveMembers(cluster: string, nodes: SetupContext['nodes']): Promise<SetupContext['members']> {
  return Promise.all(
    nodes
      .filter(({ isAlive }) => isAlive)
      .map(async (node) => ({ ...node, machine: createSshMachine(await sshDestinationOf(cluster, node)) })),
  );
}

/** Returns the machines with all their problems. The cluster's first node comes first. */
async function inspectAll(
  requests: readonly MachineRequest[],
  context: SetupContext,
  { skipsNodePorts }: { skipsNodePorts: boolean },
): Promise<Candidate[]> {
  const { action, options, existingCa, nodes, members, peers, signal } = context;
  const common = {
    nodes,
    isWitness: options.witness,
    caDigest: existingCa?.digest,
    onWait: options.plan ? undefined : createSetupReporter(options.json).note,
  };
  const inspected = await onAllMachines(requests, ({ machine, ...request }) =>
    inspectCandidate(machine, { ...common, ...request }, signal),
  );
  const connectivity = {
    members,
    skipsNodePorts,
    isWitness: options.witness === true,
    needsApi: action !== 'upgrade',
    savedAddresses: peers.map(sshHostOf),
  };
  const [tested, pullProblems, versionProblems] = await Promise.all([
    testConnectivity(inspected, connectivity, signal),
    checkPullLimit(inspected, context),
    findVersionProblems(inspected, context),
  ]);
  const rank = ({ address }: Candidate) => (address === existingCa?.firstNodeAddress ? 0 : 1);
  return tested
    .toSorted((a, b) => rank(a) - rank(b))
    .map((candidate, index, all) => ({
      ...candidate,
      warnings: [...candidate.warnings, ...(action === 'upgrade' ? [proxyRestartWarning(candidate)] : [])],
      problems: [
        ...candidate.problems,
        ...(index === 0 ? versionProblems : []),
        ...(pullProblems.get(candidate.machine.target) ?? []),
        ...findClusterConflicts(index === 0 ? action : 'add', candidate.facts, candidate, context),
        ...findDuplicates(candidate, all.slice(0, index)),
      ],
    }));
}

const proxyRestartWarning = ({ name }: Candidate): string =>
  'If this version changes HAProxy or Caddy, the upgrade cuts off open WebSockets and slow responses. ' +
  `To move the node's apps away first, run \`covey node drain ${name}\`.`;

/** An upgrade is not checked, because Docker's build cache may have the images that seem to be missing. */
function checkPullLimit(
  candidates: readonly Candidate[],
  { action, files, signal }: SetupContext,
): ReturnType<typeof findPullLimitProblems> {
  const toInstall = candidates.filter(
    ({ facts }) => action !== 'upgrade' && facts.isRoot && !isRunningNode(facts),
  );
  const hasPeerImage = (arch: string) =>
    candidates.some(({ facts }) => facts.arch === arch && facts.image === files.digest);
  return findPullLimitProblems(toInstall, hasPeerImage, signal);
}

function planMachines(candidates: readonly Candidate[], context: SetupContext): PlannedMachine[] {
  const { action, options, cluster, peers, nodes, files, signal } = context;
  const areSeveral = candidates.length > 1;
  const sharedImage = areSeveral ? sharePeerImage(candidates, files.digest, signal) : undefined;
  const existingAddresses = action === 'add' ? nodes.map(({ address }) => address) : peers.map(sshHostOf);
  const toPeer = (address: string) => `${address}:${DEFAULT_PEER_PORT}`;
  return candidates.map((candidate, index) => {
    const { machine, facts, name, address, cliAddress, publicAddress, zone } = candidate;
    const earlier = candidates.slice(0, index);
    const isOther = (each: string) => each !== address && each !== cliAddress;
    // If the CLI reaches the new node at a different address than the nodes do, assume the same for
    // the existing nodes, and keep their saved addresses.
    const existingPeers =
      action === 'add' && cliAddress === address ? existingAddresses.filter(isOther).map(toPeer) : peers;
    // Two new nodes must not find each other instead of the cluster, so they join only its first node.
    const toJoin = action === 'init' && earlier[0] ? [earlier[0].address] : existingAddresses;
    const steps = planNodeSetup({
      cluster,
      machine,
      facts,
      node: { name, address },
      cliAddress,
      publicAddress,
      identity: options.identity,
      files,
      sharedImage,
      zone,
      signal,
      otherAddresses: toJoin.filter(isOther),
      peers: [
        ...new Set([...existingPeers, ...[...earlier, candidate].map((each) => toPeer(each.cliAddress))]),
      ],
      isUpgrade: action === 'upgrade',
      storeSize: options.storeSize,
      isWitness: options.witness,
    });
    return {
      ...candidate,
      steps,
      reporter: createSetupReporter(options.json, areSeveral ? name : undefined),
    };
  });
}

function assertNoProblems(action: NodeSetupAction, candidates: readonly Candidate[]): void {
  const failures = candidates
    .filter(({ problems }) => problems.length > 0)
    .map(
      ({ machine: { target }, problems }) =>
        `${action === 'upgrade' ? `upgrade ${target}` : `set up ${target} as a node`}:\n  ${problems.join('\n  ')}`,
    );
  if (failures.length === 0) return;
  throw new CoveyError('refused', `Cannot ${failures.join('\nCannot ')}`, {
    hint: 'Nothing was changed. Fix these problems, then run the command again.',
  });
}

async function runSteps(
  { steps, reporter }: PlannedMachine,
  names: readonly string[],
  ca: ClusterCa,
): Promise<void> {
  for (const step of steps.filter(({ name }) => names.includes(name))) {
    if (step.isDone) reporter.alreadyDone(step);
    else await reporter.step(step, (onProgress) => step.run(ca, onProgress));
  }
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
      hint: 'Run `covey cluster init root@NODE` to create the cluster or finish its setup. To add a node to a manually installed cluster, create a join bundle as described in docs/guides/nodes.md.',
    },
  );
}
