import type { NodeGossip } from '../../src/cluster/node-gossip.ts';
import { emptyStamp, type NodeState, withGossipEntry } from '../../src/gossip/node-state.ts';
import { createFactPublisher } from '../../src/observed/node-facts.ts';

/** Returns a function that starts a node's gossip with no facts. All nodes see a new fact at once. */
export function createSharedGossip(): (node: string) => Pick<NodeGossip, 'states' | 'publish'> {
  const states = new Map<string, NodeState>();
  return (node) => {
    let state: NodeState = { stamp: emptyStamp(node), entries: [] };
    states.set(node, state);
    const { publish } = createFactPublisher((key, value) => {
      state = withGossipEntry(state, key, value);
      states.set(node, state);
    });
    return { states: () => states, publish };
  };
}
