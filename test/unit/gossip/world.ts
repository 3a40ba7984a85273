import { createGossip, type Gossip, type GossipRequestMessage } from '../../../src/gossip/gossip.ts';
import {
  compareStamps,
  deletionHorizon,
  type GossipEntry,
  type GossipStamp,
  type NodeState,
} from '../../../src/gossip/node-state.ts';
import { createGossipReplica, type GossipReplica } from '../../../src/gossip/replica.ts';

/** An action on a small cluster. Nodes and requests are given by index, modulo their count. */
export type WorldAction =
  | { do: 'write'; node: number; key: string; value: string | undefined }
  | { do: 'wait'; ms: number }
  | { do: 'exchange'; node: number; with: number; legs: number }
  | { do: 'news'; node: number; to: number; legs: number }
  | { do: 'replay'; request: number; to: number }
  | { do: 'restart'; node: number; clock: number }
  | { do: 'leave'; node: number }
  | { do: 'remove'; node: number; by: number };

interface Node {
  replica: GossipReplica;
  gossip: Gossip;
  /** The highest version that this node has ever had of each key in each incarnation. */
  seen: Map<string, number>;
}

/**
 * Creates a few nodes without a network. Each action runs immediately, so the state of all nodes
 * can be checked after it.
 */
export function createWorld(options: { nodes: number; limit: number }) {
  let now = 1_000_000;
  let draws = 0;
  const random = () => (draws++ % 997) / 997;
  const names = Array.from({ length: options.nodes }, (_, index) => `n${index}`);
  /** Every entry that each incarnation of each node has written, in version order. */
  const histories = new Map<string, GossipEntry[]>();
  /** Every request that was sent. */
  const requests: GossipRequestMessage[] = [];
  const nodes = names.map((name) => create(name, now));

  function create(node: string, incarnation: number): Node {
    const clock = () => now;
    const keep = { keepTombstones: 50, keepGone: 1e9 };
    // Incarnations are far apart and never repeat, even if the clock is set back. Two runs that
    // start in the same millisecond are not tested here.
    let first = incarnation * 10_000;
    while (histories.has(`${node}/${first}`)) first += 10_000;
    const replica = createGossipReplica({ node, incarnation: first, now: clock, random, ...keep });
    return { replica, gossip: createGossip({ replica, random, limit: options.limit }), seen: new Map() };
  }

  const at = (index: number) => nodes[index % nodes.length] as Node;

  /** @param legs how many of the three messages arrive */
  function runExchange(from: Node, to: Node, request: GossipRequestMessage, legs: number): void {
    requests.push(request);
    if (legs < 1) return;
    const reply = to.gossip.receive(request);
    if (legs < 2) return;
    const followUp = from.gossip.handleReply(reply);
    if (followUp === undefined) return;
    requests.push(followUp);
    if (legs > 2) to.gossip.receive(followUp);
  }

  function perform(action: WorldAction): void {
    if (action.do === 'write') at(action.node).replica.write(action.key, action.value);
    if (action.do === 'exchange') {
      const from = at(action.node);
      if (from !== at(action.with)) runExchange(from, at(action.with), from.gossip.syn(), action.legs);
    }
    if (action.do === 'news') {
      const request = at(action.node).gossip.news();
      if (request) runExchange(at(action.node), at(action.to), request, action.legs);
    }
    if (action.do === 'replay' && requests.length > 0)
      at(action.to).gossip.receive(requests[action.request % requests.length] as GossipRequestMessage);
    if (action.do === 'leave') at(action.node).replica.leave();
    if (action.do === 'remove') at(action.by).replica.remove(names[action.node % names.length] as string);
    if (action.do === 'restart') {
      now += 1;
      const index = action.node % nodes.length;
      nodes[index] = create(names[index] as string, now + action.clock);
    }
    if (action.do === 'wait') {
      now += action.ms;
      for (const { replica } of nodes) replica.collect();
    }
    for (const { replica } of nodes) remember(replica);
  }

  function remember({ node, states }: GossipReplica): void {
    const { stamp, entries } = states().get(node) as NodeState;
    const name = `${node}/${stamp.incarnation}`;
    const history = histories.get(name) ?? [];
    const last = history.at(-1)?.version ?? 0;
    histories.set(name, [...history, ...entries.filter(({ version }) => version > last)]);
  }
  for (const { replica } of nodes) remember(replica);

  /** Describes the first fault in a copy of a node's state, if it has one. */
  function faultOf({ stamp, entries }: NodeState): string | undefined {
    const dump = JSON.stringify({ stamp, entries });
    const history = histories.get(`${stamp.node}/${stamp.incarnation}`);
    if (!history) return `a run that never was: ${dump}`;
    if (stamp.goneAt > 0) return entries.length > 0 ? `entries of a run that is over: ${dump}` : undefined;
    const versions = entries.map(({ version }) => version);
    if (versions.some((version, index) => version <= (versions[index - 1] ?? 0))) return `disorder: ${dump}`;
    for (const { key, version, value } of entries) {
      const origin = history.find((written) => written.version === version);
      if (origin?.key !== key || origin.value !== value) return `${key} was never written so: ${dump}`;
      // An outdated entry is a fault only if the stamp covers the key's latest change. An
      // intermediate change may have been replaced by one that has not arrived yet.
      const latest = history.findLast((other) => other.key === key);
      if (latest && latest.version > version && latest.version <= deletionHorizon(stamp))
        return `${key} of version ${version} is dead since ${latest.version}: ${dump}`;
    }
    for (const written of history) {
      const isLast = history.findLast(({ key }) => key === written.key) === written;
      const isRequired = written.value !== undefined || written.version > stamp.floor;
      if (isLast && isRequired && written.version <= stamp.version && !versions.includes(written.version))
        return `${written.key} of version ${written.version} is missing: ${dump}`;
    }
    return undefined;
  }

  /**
   * Describes all faults in the nodes' copies: entries that are outdated, missing or have moved
   * backwards.
   */
  function faults(): string[] {
    return nodes.flatMap(({ replica, seen }) =>
      [...replica.states().values()].flatMap((state) => {
        const { node, incarnation } = state.stamp;
        const regressed = state.entries.filter(({ key, version }) => {
          const name = `${node}/${incarnation}/${key}`;
          const before = seen.get(name) ?? 0;
          seen.set(name, Math.max(before, version));
          return version < before;
        });
        const fault = faultOf(state);
        return [
          ...(fault === undefined ? [] : [fault]),
          ...regressed.map(({ key }) => `${replica.node} had a newer ${key} of ${node}`),
        ];
      }),
    );
  }

  function agree(): boolean {
    const live = nodes.filter(({ replica }) => ownStamp(replica).goneAt === 0);
    const allNames = new Set(live.flatMap(({ replica }) => [...replica.states().keys()]));
    return [...allNames].every((name) => {
      const truth = live.find(({ replica }) => replica.node === name) ?? live[0];
      const stamp = truth?.replica.states().get(name)?.stamp;
      return live.every(({ replica }) => {
        const local = replica.states().get(name)?.stamp;
        return local !== undefined && stamp !== undefined && compareStamps(local, stamp) === 0;
      });
    });
  }

  return { nodes, perform, faults, agree };
}

const ownStamp = (replica: GossipReplica) => replica.states().get(replica.node)?.stamp as GossipStamp;
