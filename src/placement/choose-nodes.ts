import type { AppRecord } from '../app/record.ts';
import { formatSize } from '../lib/bytes.ts';
import { CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import { type AppNeeds, MIN_FREE_DISK_BYTES, NO_NEEDS, type NodeCandidate } from './candidates.ts';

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
  needs: AppNeeds = NO_NEEDS,
): ChosenNodes {
  if (request.noSlave && request.slave)
    throw new CoveyError('invalid', '`--replica` and `--no-replica` cannot be used together.', {
      hint: 'Remove one of them.',
    });
  const master = request.master || current?.master || chooseFirstMaster(request, nodes, needs);
  if (request.slave === master)
    throw new CoveyError('invalid', `${master} cannot be both the master and the replica.`, {
      hint: 'Specify two different nodes with `--master` and `--replica`.',
    });
  const withSlave = (slave: string) => ({ master, slave, warnings: [] });
  if (request.slave || request.noSlave) return withSlave(request.slave);
  if (current?.slave) {
    if (master === current.slave) return withSlave(current.master);
    const isCompatible = haveSameArchitecture(nodes, master, current.slave);
    if (master === current.master || isCompatible) return withSlave(current.slave);
  } else if (current && !current.slave_lost) return withSlave('');
  const { node, reason } = chooseSlave(master, nodes, needs);
  if (node !== undefined) return withSlave(node);
  return { master, slave: '', warnings: [noReplicaWarning(request.app, master, reason)] };
}

/** A chosen node, or a clause that states why each node is unsuitable. */
export type NodeChoice = { node: string; reason?: undefined } | { node?: undefined; reason: string };

/**
 * Chooses the node for a new replica. It must have the disk space. Among such nodes, the slave of
 * the app's companions comes first, then one that could start the app, then a healthy one, then one
 * with the memory for a failover, then one in another zone, and then the one that would
 * start the fewest apps after the loss of this master.
 */
export function chooseSlave(master: string, nodes: readonly NodeCandidate[], needs: AppNeeds): NodeChoice {
  const pairing = pairingWith(master, nodes);
  return chooseBest(
    nodes.filter(({ name }) => name !== master),
    (node) => replicaObstacle(node, needs) ?? pairing.obstacle(node),
    (node) => {
      const failoverBytes = (node.standbyMemoryBytes?.get(master) ?? 0) + needs.memoryBytes;
      const isShortOfMemory = failoverBytes > node.freeMemoryBytes;
      const together = needs.companions?.filter((each) => each.master === master && each.slave === node.name);
      return [
        -(together?.length ?? 0),
        Number(isUnprepared(node, needs) || needs.blockedSlaves?.includes(node.name) === true),
        Number(node.isUnhealthy),
        Number(isShortOfMemory),
        pairing.rank(node),
        node.standbyApps?.get(master) ?? 0,
        ...slaveRank(node),
      ];
    },
  );
}

/**
 * Chooses the node that runs an app. It must have the memory and the disk space.
 * @param slave the app's slave, if that is already decided
 * @param needsSlave a slave is chosen next, so a node that can have one is preferred
 */
export function chooseMaster(
  { slave, needsSlave }: { slave: string; needsSlave: boolean },
  nodes: readonly NodeCandidate[],
  needs: AppNeeds,
): NodeChoice {
  const pairing = pairingWith(slave, nodes);
  return chooseBest(
    nodes,
    (node) => masterObstacle(node, needs) ?? pairing.obstacle(node),
    (node) => {
      const hasNoSlave = needsSlave && chooseSlave(node.name, nodes, needs).node === undefined;
      const together = needs.companions?.filter(({ master }) => master === node.name);
      return [
        Number(isUnprepared(node, needs)),
        -(together?.length ?? 0),
        Number(node.isUnhealthy),
        Number(hasNoSlave),
        pairing.rank(node),
        ...masterRank(node),
      ];
    },
  );
}

const isUnprepared = ({ name }: NodeCandidate, { unpreparedNodes = [] }: AppNeeds): boolean =>
  unpreparedNodes.includes(name);

function chooseFirstMaster(
  { app, slave, noSlave }: RequestedNodes,
  nodes: readonly NodeCandidate[],
  needs: AppNeeds,
): string {
  const { node, reason } = chooseMaster({ slave, needsSlave: !slave && !noSlave }, nodes, needs);
  if (node !== undefined) return node;
  throw new CoveyError('refused', `No node can run ${app}: ${reason}.`, {
    hint: `covey chooses among the reachable nodes that are not cordoned and have at least ${formatSize(MIN_FREE_DISK_BYTES)} free in the volume store. Free some space, add or uncordon a node, or name one with \`--master NODE\`.`,
  });
}

function chooseBest(
  nodes: readonly NodeCandidate[],
  obstacleOf: (node: NodeCandidate) => string | undefined,
  rankOf: (node: NodeCandidate) => number[],
): NodeChoice {
  const [best] = nodes
    .filter((node) => obstacleOf(node) === undefined)
    .map((node) => ({ name: node.name, rank: rankOf(node) }))
    .toSorted(byRank);
  if (best) return { node: best.name };
  const reasons = nodes.map((node) => `${node.name} ${obstacleOf(node)}`).join('; ');
  return { reason: reasons || 'the cluster has no other node' };
}

/** The reasons for a tenant's app reach that tenant, who may not see the load of a node. */
const shortageText = (freeBytes: number, owner: string): string =>
  owner ? 'too little' : `only ${formatSize(freeBytes)} of`;

/** Returns why covey does not store the app's data on the node, or undefined if it may. */
function replicaObstacle(
  { name, exclusion, cordon, freeDiskBytes }: NodeCandidate,
  { dataBytes, owner, allowedNodes }: AppNeeds,
): string | undefined {
  if (allowedNodes.length > 0 && !allowedNodes.includes(name))
    return `is not among the nodes that ${owner} may use`;
  if (exclusion !== undefined) return exclusion;
  if (cordon) return `is ${cordon}`;
  if (freeDiskBytes >= dataBytes + MIN_FREE_DISK_BYTES) return undefined;
  const data = dataBytes > 0 ? ` for ${formatSize(dataBytes)} of data` : '';
  return `has ${shortageText(freeDiskBytes, owner)} free disk space${data}`;
}

/** Returns why covey does not run the app on the node, or undefined if it may. */
export function masterObstacle(node: NodeCandidate, needs: AppNeeds): string | undefined {
  const obstacle = replicaObstacle(node, needs);
  if (obstacle !== undefined || needs.memoryBytes <= Math.max(0, node.freeMemoryBytes)) return obstacle;
  return `has ${shortageText(node.freeMemoryBytes, needs.owner)} free memory for an app that uses ${formatSize(needs.memoryBytes)}`;
}

/** Returns the rules for the node that shares an app with `other`. An empty name imposes none. */
function pairingWith(other: string, nodes: readonly NodeCandidate[]) {
  const { architecture, zone } = nodes.find(({ name }) => name === other) ?? {};
  return {
    obstacle: (node: NodeCandidate): string | undefined => {
      if (node.name === other) return "is the app's other node";
      const differs = architecture && node.architecture && architecture !== node.architecture;
      return differs ? `has another CPU architecture than ${other}` : undefined;
    },
    /** A node without a zone may be in any zone, so it ranks between the other two cases. */
    rank: (node: NodeCandidate): number => {
      if (!zone) return 0;
      if (!node.zone) return 1;
      return node.zone === zone ? 2 : 0;
    },
  };
}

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
  return [-magnitude(share), apps, -magnitude(node.freeMemoryBytes)];
}

type RankedNode = { name: string; rank: number[] };

/** Compares the ranks number by number, and then the names. */
function byRank(one: RankedNode, other: RankedNode): number {
  const differences = one.rank.map((value, at) => value - (other.rank[at] ?? 0));
  return differences.find((difference) => difference !== 0) ?? (one.name < other.name ? -1 : 1);
}

function noReplicaWarning(app: string, master: string, reason: string): Problem {
  return createWarning('no-replica-node', {
    node: master,
    message: `${app} has no replica, so its data is only on ${master}: ${reason}.`,
    fix: `When another node is available, covey adds the replica. If automatic rebuilds are off, run \`covey move ${app} --to ${master} --replica NODE\`.`,
  });
}
