import type { Member } from '../../consul/members.ts';
import type { NodeState } from '../../gossip/node-state.ts';
import { publishedFactsOf } from '../../observed/node-facts.ts';

/** How long a node must be absent from Consul's members before it is treated as departed. */
const DEPARTED_AFTER_MS = 60_000;

/** Determines the nodes to gossip with and the nodes that have left, from Consul and gossip. */
export function createGossipPeers(deps: {
  node: string;
  states: () => ReadonlyMap<string, NodeState>;
  now: () => number;
}) {
  const { node, states, now } = deps;
  let members = new Map<string, Member>();
  let lastList: readonly Member[] | undefined;
  let isConsulAvailable = false;
  /** For each absent node, when it disappeared or was last reported as departed. */
  const missing = new Map<string, number>();

  /**
   * Returns the addresses of the other live nodes by name. While Consul is unavailable, adds all
   * nodes that have published an address through gossip.
   */
  function others(): Map<string, string> {
    const addresses = new Map<string, string>();
    for (const state of isConsulAvailable ? [] : states().values()) {
      const address = publishedFactsOf(state).peer?.address;
      if (address !== undefined) addresses.set(state.stamp.node, address);
    }
    for (const { name, address, state } of members.values()) {
      if (state === 'alive') addresses.set(name, address);
      // Without Consul, this node would not learn that a failed node is back.
      else if (isConsulAvailable) addresses.delete(name);
    }
    addresses.delete(node);
    return addresses;
  }

  return {
    /** Stores Consul's current list of members. */
    update: (list: readonly Member[]): void => {
      lastList = list;
      members = new Map(list.map((member) => [member.name, member]));
      isConsulAvailable = true;
    },
    /** Records that Consul is unavailable. */
    lost: (): void => {
      isConsulAvailable = false;
    },
    members: () => lastList,
    isConsulReachable: () => isConsulAvailable,
    /** Returns the address of any node that has not left, even a failed one. */
    addressOf: (name: string): string | undefined => {
      const member = members.get(name);
      return member === undefined || member.state === 'left' ? others().get(name) : member.address;
    },
    failed: () =>
      [...members.values()]
        .filter(({ name, state }) => state === 'failed' && name !== node)
        .map(({ name }) => name),
    others,
    /**
     * Returns the nodes that have gossip state but have left Consul or been absent for a minute.
     */
    departed: (): string[] => {
      if (!isConsulAvailable) return [];
      const departedNodes: string[] = [];
      for (const { stamp } of states().values()) {
        const state = members.get(stamp.node)?.state;
        if (stamp.node === node || stamp.goneAt > 0 || (state !== undefined && state !== 'left')) {
          if (state !== 'left') missing.delete(stamp.node);
          continue;
        }
        const since = missing.get(stamp.node) ?? (state === 'left' ? 0 : now());
        // A peer that keeps running without its Consul agent refutes its departure, so report the
        // departure only once a minute.
        missing.set(stamp.node, since);
        if (since + DEPARTED_AFTER_MS > now()) continue;
        missing.set(stamp.node, now());
        departedNodes.push(stamp.node);
      }
      return departedNodes;
    },
  };
}
