import type { NodeDelta } from '../../../src/gossip/delta.ts';
import type { GossipStamp, NodeState } from '../../../src/gossip/node-state.ts';
import { createGossipReplica, type GossipReplica } from '../../../src/gossip/replica.ts';

/** Creates a replica at time 1000 that retains tombstones for 100 ms and departures for 1000 ms. */
export function makeReplica(node: string, { incarnation = 1_000 } = {}) {
  const clock = { now: 1_000 };
  const replica = createGossipReplica({
    node,
    incarnation,
    now: () => clock.now,
    random: () => 0.5,
    keepTombstones: 100,
    keepGone: 1_000,
  });
  return { replica, clock };
}

/** Returns a delta with everything that a replica has of a node. */
export function deltaOf(from: GossipReplica, node: string): NodeDelta {
  const { stamp, entries } = from.states().get(node) as NodeState;
  return { stamp, from: 0, to: stamp.version, entries };
}

/** Copies a node's state from one replica to another. The default is the sender's own state. */
export function sendState(from: GossipReplica, to: GossipReplica, node = from.node): void {
  to.apply([deltaOf(from, node)], { news: false });
}

export const stampOf = (replica: GossipReplica) => replica.states().get(replica.node)?.stamp as GossipStamp;

/** Returns the live entries that a replica has of a node. */
export function entriesOf(replica: GossipReplica, node: string): Record<string, string> {
  const entries = replica.states().get(node)?.entries ?? [];
  return Object.fromEntries(entries.flatMap(({ key, value }) => (value === undefined ? [] : [[key, value]])));
}
