import type { Member } from '../consul/members.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import type { ObservedLease } from '../lease/observer.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Fact } from '../observed/facts.ts';
import type { AppOperationState } from './app-operations.ts';
import type { ClusterView } from './view.ts';

/** This peer's cached state of the cluster, from gossip and from Consul. Reading it never waits. */
export interface Memory {
  /**
   * The last report of every member that has not left, by name. Until Consul lists the members, the
   * stored ones are used. Errors: `unavailable` if none are stored either.
   */
  nodes(): NodeStatus[];
  /** The members in Consul's last response. Errors: `unavailable` before the first response. */
  members(): readonly Member[];
  /** The newest records. Errors: `unavailable` before any were read. */
  view(): ClusterView;
  /** Another node's lease for automatic failover, as this node has observed it. */
  lease(node: string): ObservedLease | undefined;
  /** The app's running or unfinished operation, if it has one. */
  operation(app: string): AppOperationState | undefined;
  /** The site certificates that a node has last reported as missing or overdue. */
  faultyCertificates(node: string): readonly Fact<'certificate'>[];
  /** The hosts for which a node is waiting to order a first certificate. */
  waitingOrders(node: string): readonly Fact<'order'>[];
  /** The apps whose sites a node has last reported as failing. */
  failingSites(node: string): readonly Fact<'site'>[];
  /** The apps that a node has last reported as paused or stopped by its lease. */
  pausedApps(node: string): readonly Fact<'paused'>[];
  /** Whether Consul is reachable. If not, members and records are as old as its last response. */
  isConsulReachable(): boolean;
  /** Returns undefined if the local Consul agent cannot be queried. */
  consulHasLeader(): boolean | undefined;
  /**
   * Yields immediately, and then whenever anything has changed since the previous value was
   * consumed. Finishes when the signal aborts.
   */
  changes(signal: AbortSignal): AsyncIterable<void>;
}

/**
 * Returns undefined if `read` throws `unavailable`, as it does on a peer that has just started and
 * has not received the data yet.
 */
export function ifAvailable<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'unavailable') return undefined;
    throw thrown;
  }
}

/**
 * Returns a memory whose node reports are computed once. Use it in a loop over apps, because each
 * call of `nodes` processes every container and volume in the cluster.
 */
export function withFixedNodes(memory: Memory): Memory {
  const nodes = memory.nodes();
  return { ...memory, nodes: () => nodes };
}
