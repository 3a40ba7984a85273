import type { View } from '../cluster/view.ts';
import type { Member } from '../consul/members.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../lib/problem.ts';
import type { Occurrence } from './occurrence.ts';

/** How the replica of a volume is; `unknown` while its master does not tell. */
export interface Replica {
  app: string;
  volume: string;
  master: string;
  slave: string;
  state: 'well' | 'failed' | 'late' | 'unknown';
  /** What is wrong; empty where nothing is. */
  text: string;
}

/** The cluster as one node sees it at one moment. */
export interface Seen {
  at: number;
  self: string;
  consulAnswers: boolean;
  /** Undefined: not known yet. */
  members: readonly Member[] | undefined;
  view: Pick<View, 'apps' | 'maintenance'> | undefined;
  nodes: readonly NodeStatus[];
  replicas: readonly Replica[];
  /** The problems of `covey status` that are not transient. */
  problems?: readonly Problem[];
}

/** It has told what it has: of one that has just started, nothing can be said to be gone. */
export const hasTold = ({ generation }: NodeStatus): boolean => generation !== undefined;

/** What is not known at the moment is as it was before. */
export function carriedOver(before: Seen, now: Seen): Seen {
  const states = new Map(before.replicas.map((each) => [replicaKey(each), each]));
  return {
    ...now,
    members: now.members ?? before.members,
    view: now.view ?? before.view,
    nodes: now.nodes.map((node) => {
      if (hasTold(node)) return node;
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

/** The same volume with another master or slave is another replica. */
export const replicaKey = ({ app, volume, master, slave }: Replica): string =>
  [app, volume, master, slave].join(' ');

export type Lost = 'consul' | 'peer';

/**
 * So long, in ms, nobody reaches a peer until its node counts as lost: one that boots or is busy
 * leaves some conversations without an answer. Consul has a patience of its own.
 */
const PATIENCE = 5_000;

/**
 * The members that are lost, and who says so. What Consul said last is old while it does not
 * answer.
 * @param patience by default what is told; 0: also who may turn out to be lost
 */
export function lostNodes(seen: Seen, patience = PATIENCE): ReadonlyMap<string, Lost> {
  const failed = present(seen).filter(({ state }) => state === 'failed' && seen.consulAnswers);
  const lost = new Map<string, Lost>(failed.map(({ name }) => [name, 'consul']));
  // Of one that has never told anything it is not known whether it has a peer.
  for (const { name = '', version } of seen.nodes) {
    if (lost.has(name) || !version || name === seen.self) continue;
    const witnesses = seen.nodes
      .filter((other) => other.name === seen.self || (other.reachable && !lost.has(other.name ?? '')))
      .flatMap(({ reach = [] }) => reach.filter(({ node }) => node === name));
    // With whom nobody has talked yet nobody has failed to.
    if (witnesses.length === 0) continue;
    // By the clock of who says it; one that is ahead by more than that is wrong.
    const hasBeen = (since: number) => Math.abs(seen.at - since) >= patience;
    if (witnesses.every(({ reached, since = 0 }) => !reached && hasBeen(Number(since))))
      lost.set(name, 'peer');
  }
  return lost;
}

export const present = ({ members = [] }: Pick<Seen, 'members'>): Member[] =>
  members.filter(({ state }) => state !== 'left');

/** What a node hears of first, since it is about itself. Of `node.…` the others know. */
const OWN = ['container.', 'replication.', 'data.', 'reach.', 'consul.', 'quarantine.'];

/**
 * Whether this node passes on to webhooks what all nodes see: the node that it is about where that
 * one tells it, else the first by name of those that are reached.
 */
export function isSender(seen: Seen, { kind, node }: Occurrence): boolean {
  if (node !== undefined && OWN.some((group) => kind.startsWith(group))) return node === seen.self;
  // One that only may be lost does not count: what it does not send nobody would.
  const lost = lostNodes(seen, 0);
  const [first] = present(seen)
    .map(({ name }) => name)
    .filter((name) => !lost.has(name) && !(kind.startsWith('node.') && name === node))
    .toSorted();
  return first === undefined || first === seen.self;
}
