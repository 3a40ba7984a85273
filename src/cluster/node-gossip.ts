import type { Member } from '../consul/members.ts';
import type { GossipReplyMessage, GossipRequestMessage } from '../gossip/gossip.ts';
import type { NodeState } from '../gossip/node-state.ts';
import type { FactPublisher } from '../observed/node-facts.ts';
import type { ClockComparison } from '../volumes/purge.ts';

export interface NodeContact {
  /**
   * False after two failed exchanges in a row, because a single failure may be transient. Also
   * false if the very first exchange fails.
   */
  reached: boolean;
  /** When `reached` took its current value, in Unix milliseconds. */
  since: number;
  /** The number of consecutive failed exchanges. */
  failures: number;
  error?: unknown;
}

/** This node's part in gossip: it publishes its own facts and holds those of the other nodes. */
export interface NodeGossip {
  states(): ReadonlyMap<string, NodeState>;
  /** Returns the members that Consul last listed, or undefined before its first response. */
  members(): readonly Member[] | undefined;
  isConsulReachable(): boolean;
  /** Returns undefined if the local Consul agent cannot be queried. */
  consulHasLeader(): boolean | undefined;
  contacts(): ReadonlyMap<string, NodeContact>;
  /** Converts another node's timestamp to this node's clock. Returns 0 if that is impossible. */
  toLocalTime(node: string, eventKey: string, at: number): number;
  /** Compares this node's clock with the clocks of the other nodes. */
  clock(): ClockComparison;
  /** Publishes facts. They reach the other nodes asynchronously. */
  publish: FactPublisher['publish'];
  leave(): void;
  handleRequest(request: GossipRequestMessage): GossipReplyMessage;
  run(signal: AbortSignal): Promise<void>;
}
