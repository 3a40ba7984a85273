// Simulates a gossiping cluster in memory, round by round. It runs the code of src/gossip over a
// network with loss, delay and partitions. The same seed produces the same run.
import { setImmediate as settle } from 'node:timers/promises';
import type {
  GossipReplyMessage,
  GossipRequestMessage,
  GossipTransport,
  Random,
} from '../../src/gossip/gossip.ts';
import { createGossip, exchangeRound, type Gossip, newsRound } from '../../src/gossip/gossip.ts';
import { compareStamps } from '../../src/gossip/node-state.ts';
import { createGossipReplica, type GossipReplica } from '../../src/gossip/replica.ts';
import { replyBytes, requestBytes } from './gossip-bytes.ts';

export interface SimulationOptions {
  nodes: number;
  seed: number;
  /** The probability that a message is lost, independently of other messages. */
  loss?: number;
  /** The maximum delay of a message, in rounds. */
  delay?: number;
  /** If false, nodes run only exchange rounds and no news rounds. */
  news?: boolean;
  /** The maximum size of each part of a message, in bytes. */
  limit?: number;
  keepTombstones?: number;
  keepGone?: number;
}

export interface Simulation {
  readonly names: readonly string[];
  /** Returns the replicas of the running nodes. */
  live(): GossipReplica[];
  replica(name: string): GossipReplica;
  /** Copies each running node's state to all others, as many rounds without faults would. */
  acquaint(): void;
  round(): Promise<void>;
  /** Runs rounds until the condition is true and returns their number. Fails after `maxRounds`. */
  until(condition: () => boolean, maxRounds: number): Promise<number>;
  /**
   * Returns true if all running nodes have the same states, including the latest state of each
   * running node.
   */
  agree(): boolean;
  kill(name: string): void;
  /** Starts the node again with an empty state. */
  start(name: string): void;
  /**
   * Marks the node as departed, runs one round to spread that, and stops the node. Other nodes no
   * longer contact it.
   */
  leave(name: string): Promise<void>;
  /**
   * Partitions the network. Nodes for which `group` returns different values cannot reach each
   * other.
   */
  cut(group: (name: string) => unknown): void;
  setLoss(loss: number): void;
  /**
   * Returns the bytes that each node sent in each round so far, and the size of the largest
   * message.
   */
  traffic(): { perNodeAndRound: number[]; longest: number };
}

interface Node {
  replica: GossipReplica;
  gossip: Gossip;
  transport: GossipTransport;
}

const ROUND_MS = 1_000;
const START_TIME_MS = Date.UTC(2026, 0, 1);
/** The timeout of a request, in addition to the delay in both directions. */
const TIMEOUT_ROUNDS = 2;

const COLLECT_ROUNDS = 5;

/** Returns a Mulberry32 random number generator. */
export function seededRandom(seed: number): Random {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

export function simulateGossip(options: SimulationOptions): Simulation {
  const { delay = 0, news = true, limit, keepTombstones = 3_600_000, keepGone = 86_400_000 } = options;
  const random = seededRandom(options.seed);
  const names = Array.from({ length: options.nodes }, (_, index) => `node${index + 1}`);
  const running = new Map<string, Node>();
  const members = new Set(names);
  let loss = options.loss ?? 0;
  let groupOf: (name: string) => unknown = () => 0;
  let now = 0;
  let due: { round: number; run: () => void }[] = [];
  const sent = new Map<string, number>();
  const perNodeAndRound: number[] = [];
  let longest = 0;

  function start(name: string): void {
    const clock = () => START_TIME_MS + now * ROUND_MS;
    const retention = { keepTombstones, keepGone };
    const replica = createGossipReplica({
      node: name,
      incarnation: clock(),
      now: clock,
      random,
      ...retention,
    });
    const gossip = createGossip({ replica, random, ...(limit !== undefined && { limit }) });
    running.set(name, { replica, gossip, transport: { send: (to, request) => send(name, to, request) } });
    members.add(name);
  }
  for (const name of names) start(name);

  function post(from: string, to: string, bytes: number, deliver: () => void): void {
    sent.set(from, (sent.get(from) ?? 0) + bytes);
    longest = Math.max(longest, bytes);
    if (random() < loss || groupOf(from) !== groupOf(to)) return;
    due.push({ round: now + Math.floor(random() * (delay + 1)), run: deliver });
  }

  /**
   * Sends a request. A message is delivered in the next leg of a round, never in the leg that sent
   * it, so the order of the nodes does not affect how far an update spreads.
   */
  function send(from: string, to: string, request: GossipRequestMessage): Promise<GossipReplyMessage> {
    const sender = running.get(from);
    return new Promise((resolve, reject) => {
      due.push({
        round: now + TIMEOUT_ROUNDS + 2 * delay,
        run: () => reject(new Error(`${to} does not answer`)),
      });
      post(from, to, requestBytes(request), () => {
        const reply = running.get(to)?.gossip.receive(request);
        if (reply === undefined) return;
        post(to, from, replyBytes(reply), () => {
          if (running.get(from) === sender) resolve(reply);
        });
      });
    });
  }

  async function deliver(): Promise<void> {
    for (;;) {
      await settle();
      const leg = due.filter(({ round }) => round <= now);
      if (leg.length === 0) return;
      due = due.filter(({ round }) => round > now);
      for (const { run } of leg) run();
    }
  }

  async function round(): Promise<void> {
    now += 1;
    const { signal } = new AbortController();
    for (const [name, { replica, gossip, transport }] of running) {
      if (now % COLLECT_ROUNDS === 0) replica.collect();
      const others = [...members].filter((other) => other !== name);
      const deps = { gossip, transport, random };
      if (news) void newsRound(deps, others, signal);
      void exchangeRound(deps, others, signal);
    }
    await deliver();
    for (const name of running.keys()) perNodeAndRound.push(sent.get(name) ?? 0);
    sent.clear();
  }

  const live = () => [...running.values()].map(({ replica }) => replica);

  function replica(name: string): GossipReplica {
    const node = running.get(name);
    if (!node) throw new Error(`${name} does not run`);
    return node.replica;
  }

  function agree(): boolean {
    const [first, ...rest] = live();
    if (!first) return true;
    const isCurrent = live().every(({ node, states }) => {
      const stamp = states().get(node)?.stamp;
      const cached = first.states().get(node)?.stamp;
      return stamp !== undefined && cached !== undefined && compareStamps(stamp, cached) === 0;
    });
    if (!isCurrent) return false;
    const firstStamps = [...first.states().values()].map(({ stamp }) => stamp);
    return rest.every(({ states }) => {
      if (states().size !== firstStamps.length) return false;
      return firstStamps.every((stamp) => {
        const other = states().get(stamp.node)?.stamp;
        return other === stamp || (other !== undefined && compareStamps(other, stamp) === 0);
      });
    });
  }

  return {
    names,
    live,
    replica,
    acquaint: () => {
      const deltas = live().flatMap(({ node, states }) => {
        const state = states().get(node);
        return state
          ? [{ stamp: state.stamp, from: 0, to: state.stamp.version, entries: state.entries }]
          : [];
      });
      for (const each of live()) {
        each.apply(deltas, { news: false });
        each.drainChanges();
      }
    },
    round,
    until: async (condition, maxRounds) => {
      for (let rounds = 0; rounds <= maxRounds; rounds++) {
        if (condition()) return rounds;
        await round();
      }
      throw new Error(`not within ${maxRounds} rounds`);
    },
    agree,
    kill: (name) => running.delete(name),
    start,
    leave: async (name) => {
      replica(name).leave();
      await round();
      running.delete(name);
      members.delete(name);
    },
    cut: (group) => {
      groupOf = group;
    },
    setLoss: (share) => {
      loss = share;
    },
    traffic: () => ({ perNodeAndRound, longest }),
  };
}
