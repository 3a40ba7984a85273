import { formatSize } from '../access/sizes.ts';
import type { AppRecord } from '../app/record.ts';
import { CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';

/** covey does not choose a node whose volume store has less free space. */
const MIN_FREE_DISK_BYTES = 256 * 1024 ** 2;

/** A member of the cluster, as far as it matters for placing an app. */
export interface NodeCandidate {
  name: string;
  /** Why covey must not choose the node, such as "is a witness". Undefined if it may. */
  exclusion: string | undefined;
  /** One of the node's periodic checks reports an error. */
  isUnhealthy: boolean;
  architecture: string | undefined;
  freeMemoryBytes: number;
  freeDiskBytes: number;
  /** The number of apps that the node runs, and that it stores replicas of. */
  masters: number;
  slaves: number;
}

/** The nodes that a request names. An empty string leaves the choice to covey. */
export interface RequestedNodes {
  app: string;
  master: string;
  slave: string;
  noSlave: boolean;
}

export interface ChosenNodes {
  master: string;
  /** Empty for no slave. */
  slave: string;
  warnings: Problem[];
}

/**
 * Returns the master and the slave of an app. Named nodes are used as they are. An existing app
 * keeps its nodes, and gets a new slave only if it cannot keep its slave or has lost it.
 * @param current undefined for a new app
 * @throws CoveyError `invalid` for contradicting nodes, `refused` if no node can run a new app
 */
export function chooseNodes(
  request: RequestedNodes,
  current: Pick<AppRecord, 'master' | 'slave' | 'slave_lost'> | undefined,
  nodes: readonly NodeCandidate[],
): ChosenNodes {
  if (request.noSlave && request.slave)
    throw new CoveyError('invalid', '`--slave` and `--no-slave` cannot be used together.', {
      hint: 'Remove one of them.',
    });
  const master = request.master || current?.master || chooseMaster(request, nodes);
  if (request.slave === master)
    throw new CoveyError('invalid', `${master} cannot be both the master and the slave.`, {
      hint: 'Specify two different nodes with `--master` and `--slave`.',
    });
  const withSlave = (slave: string) => ({ master, slave, warnings: [] });
  if (request.slave || request.noSlave) return withSlave(request.slave);
  if (current?.slave) {
    if (master === current.slave) return withSlave(current.master);
    const isCompatible = haveSameArchitecture(nodes, master, current.slave);
    if (master === current.master || isCompatible) return withSlave(current.slave);
  } else if (current && !current.slave_lost) return withSlave('');
  const [slave] = slaveCandidates(master, nodes).toSorted(byRank(slaveRank));
  if (slave) return withSlave(slave.name);
  return { master, slave: '', warnings: [noReplicaWarning(request.app, master, nodes)] };
}

function chooseMaster({ app, slave, noSlave }: RequestedNodes, nodes: readonly NodeCandidate[]): string {
  const obstacleOf = (node: NodeCandidate) => (slave ? pairObstacle(node, slave, nodes) : nodeObstacle(node));
  const rank = (node: NodeCandidate) => {
    const lacksSlave = !slave && !noSlave && slaveCandidates(node.name, nodes).length === 0;
    return [Number(node.isUnhealthy), Number(lacksSlave), ...masterRank(node)];
  };
  const [best] = nodes.filter((node) => obstacleOf(node) === undefined).toSorted(byRank(rank));
  if (best) return best.name;
  const reasons = nodes.map((node) => `${node.name} ${obstacleOf(node)}`).join('; ');
  throw new CoveyError('refused', `No node can run ${app}: ${reasons}.`, {
    hint: `covey chooses among the reachable nodes with at least ${formatSize(MIN_FREE_DISK_BYTES)} free in the volume store. Free some space, add a node, or name one with \`--master NODE\`.`,
  });
}

/** Returns why covey does not choose the node, or undefined if it may. */
function nodeObstacle({ exclusion, freeDiskBytes }: NodeCandidate): string | undefined {
  if (exclusion !== undefined || freeDiskBytes >= MIN_FREE_DISK_BYTES) return exclusion;
  return `has only ${freeDiskBytes < 1024 ? `${freeDiskBytes} bytes` : formatSize(freeDiskBytes)} of free disk space`;
}

/** Returns why covey does not choose the node as the partner of `other`, or undefined if it may. */
function pairObstacle(
  node: NodeCandidate,
  other: string,
  nodes: readonly NodeCandidate[],
): string | undefined {
  if (node.name === other) return "is the app's other node";
  const isCompatible = haveSameArchitecture(nodes, node.name, other);
  return nodeObstacle(node) ?? (isCompatible ? undefined : `has another CPU architecture than ${other}`);
}

const slaveCandidates = (master: string, nodes: readonly NodeCandidate[]): NodeCandidate[] =>
  nodes.filter((node) => pairObstacle(node, master, nodes) === undefined);

/** An unknown architecture matches any other. The deploy checks it again. */
function haveSameArchitecture(nodes: readonly NodeCandidate[], ...names: string[]): boolean {
  const known = nodes.flatMap(({ name, architecture }) => (names.includes(name) ? (architecture ?? []) : []));
  return new Set(known).size < 2;
}

/**
 * Rounds down to a power of two, so that the constant small changes of a node's free memory and
 * disk rarely change the choice between a plan and its deploy.
 */
const magnitude = (bytes: number): number => Math.floor(Math.log2(Math.max(1, bytes)));

/** Prefers the node on which the scarcer resource, per app, is largest. A lower rank is better. */
function masterRank({ freeMemoryBytes, freeDiskBytes, masters, slaves }: NodeCandidate): number[] {
  const share = Math.min(freeMemoryBytes, freeDiskBytes) / (masters + 1);
  return [-magnitude(share), masters, -magnitude(freeDiskBytes), slaves];
}

/** A replica needs disk space, and memory only after a failover. */
function slaveRank(node: NodeCandidate): number[] {
  const apps = node.masters + node.slaves;
  const share = node.freeDiskBytes / (apps + 1);
  return [Number(node.isUnhealthy), -magnitude(share), apps, -magnitude(node.freeMemoryBytes)];
}

/** Compares the ranks number by number, and then the names. */
const byRank =
  (rankOf: (node: NodeCandidate) => number[]) =>
  (one: NodeCandidate, other: NodeCandidate): number => {
    const otherRank = rankOf(other);
    const differences = rankOf(one).map((value, at) => value - (otherRank[at] ?? 0));
    return differences.find((difference) => difference !== 0) ?? (one.name < other.name ? -1 : 1);
  };

function noReplicaWarning(app: string, master: string, nodes: readonly NodeCandidate[]): Problem {
  const others = nodes.filter(({ name }) => name !== master);
  const reasons = others.map((node) => `${node.name} ${pairObstacle(node, master, nodes)}`).join('; ');
  return createWarning('no-replica-node', {
    node: master,
    message: `${app} has no replica, so its data is only on ${master}: ${reasons || 'the cluster has no other node'}.`,
    fix: 'When another node is available, add the replica with `covey up --slave NODE`.',
  });
}
