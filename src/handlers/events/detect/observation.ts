import type { ClusterView } from '../../../cluster/view.ts';
import type { Member } from '../../../consul/members.ts';
import type { NodeStatus } from '../../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../../lib/problem.ts';

/** The state of a volume's replica. It is `unknown` while the master does not report it. */
export interface ObservedReplica {
  app: string;
  volume: string;
  master: string;
  slave: string;
  state: 'well' | 'failed' | 'late' | 'unknown';
  /** A description of the problem, or empty if there is none. */
  text: string;
}

/** The cluster as one node observes it at one moment. */
export interface ClusterObservation {
  at: number;
  self: string;
  isConsulReachable: boolean;
  /** Undefined until the members are first loaded. */
  members: readonly Member[] | undefined;
  view: Pick<ClusterView, 'apps' | 'maintenance'> | undefined;
  nodes: readonly NodeStatus[];
  replicas: readonly ObservedReplica[];
  /** The problems of `covey status` that are not transient. */
  problems?: readonly Problem[];
}

/**
 * Whether the node has reported its state. A peer that has just started has not, so nothing on it
 * can be considered gone.
 */
export const hasReportedState = ({ generation }: NodeStatus): boolean => generation !== undefined;

/** Fills in the information that `now` is missing from the previous observation. */
export function fillFromPrevious(before: ClusterObservation, now: ClusterObservation): ClusterObservation {
  const states = new Map(before.replicas.map((each) => [replicaKey(each), each]));
  return {
    ...now,
    members: now.members ?? before.members,
    view: now.view ?? before.view,
    nodes: now.nodes.map((node) => {
      if (hasReportedState(node)) return node;
      const last = before.nodes.find(({ name }) => name === node.name);
      if (last === undefined) return node;
      const { name, reachable, reach, error, version } = node;
      return { ...last, name, reachable, reach, error, version: version || last.version };
    }),
    replicas: now.replicas.map((each) =>
      each.state === 'unknown' ? (states.get(replicaKey(each)) ?? each) : each,
    ),
  };
}

/** Identifies a replica. The same volume with another master or slave is a different replica. */
export const replicaKey = ({ app, volume, master, slave }: ObservedReplica): string =>
  [app, volume, master, slave].join(' ');

export type NodeLossCause = 'consul' | 'peer';

/**
 * How long a peer must be unreachable from all nodes before its node is considered lost. A node
 * that is booting or busy misses some calls. Consul has its own timeout.
 */
const LOST_AFTER_MS = 5_000;

/**
 * Returns the lost members, each with the source of that verdict. Consul's member states are
 * ignored while Consul is unreachable, because they are stale.
 */
export function lostNodes(observation: ClusterObservation): ReadonlyMap<string, NodeLossCause> {
  const failed = presentMembers(observation).filter(
    ({ state }) => state === 'failed' && observation.isConsulReachable,
  );
  const lost = new Map<string, NodeLossCause>(failed.map(({ name }) => [name, 'consul']));
  // A node that has never reported a version may have no peer at all.
  for (const { name = '', version } of observation.nodes) {
    if (lost.has(name) || !version || name === observation.self) continue;
    const reports = observation.nodes
      .filter((other) => other.name === observation.self || (other.reachable && !lost.has(other.name ?? '')))
      .flatMap(({ reach = [] }) => reach.filter(({ node }) => node === name));
    // No node has tried to contact this one yet.
    if (reports.length === 0) continue;
    // `since` uses the reporting node's clock. If it is further in the future than the timeout,
    // that clock is wrong.
    const hasTimedOut = (since: number) => Math.abs(observation.at - since) >= LOST_AFTER_MS;
    if (reports.every(({ reached, since = 0 }) => !reached && hasTimedOut(Number(since))))
      lost.set(name, 'peer');
  }
  return lost;
}

export const presentMembers = ({ members = [] }: Pick<ClusterObservation, 'members'>): Member[] =>
  members.filter(({ state }) => state !== 'left');
